import { expect, test } from 'vitest'
import { dependenciesOf } from './dependencies.ts'
import { connectionGaps, dependencyGaps, type Sightings, setUpGaps } from './gaps.ts'

const local = (port: number) => ({ host: '127.0.0.1', port })
const seen: Sightings = {
  dependencies: dependenciesOf({ MONGO: 'mongodb://localhost/a', API: 'localhost:80' }, {}, []),
  env: { DB: 'postgres://a:secret@localhost/a', CACHE_PORT: '6379' },
  peers: [local(1), local(2)],
  failure: undefined,
  relayPorts: [1],
  registryPorts: [2],
  targets: ['Kafka', 'MONGO'],
}

test.each([
  [local(5432), /127.0.0.1:5432 has no relay.*--dependency DB$/],
  [local(6379), /--dependency CACHE_PORT$/],
  [local(27_017), /directConnection=true to the query of MONGO/],
  [local(80), /around the relay of API.*relayPorts: \{ API: 80 \}/],
  [{ host: '2001:db8::1', port: 1 }, /NAME=\[2001:db8::1\]:1.*allowHosts/],
])('a connection to %j is a gap with its remedy', (peer, text) => {
  const gaps = connectionGaps({ ...seen, peers: [...seen.peers, peer] })
  expect(gaps.map(each => each.text)).toEqual([expect.stringMatching(text)])
})

test.each([{ failure: 'EACCES' }, { peers: [] }])('with %j the system cannot tell', change => {
  expect(connectionGaps({ ...seen, ...change })[0]?.text).toContain('cannot tell')
})

test('a detached process is a gap', () => {
  expect(connectionGaps({ ...seen, detachedPid: 77 })[0]?.text).toMatch(/process 77 .* group/)
})

test('whatever else leaves a part untested is a gap with a name', () => {
  const observed = { startsAtEnd: ['a'], passesWithoutWork: true, watchedOnly: 9 }
  expect(setUpGaps({ ...seen, targets: [] }, observed).map(({ subject }) => subject)).toEqual([
    'starts-at-end',
    'check-without-act',
    'no-kafka',
    'schema-registry',
    'too-many-requests',
  ])
  const fine = { startsAtEnd: [], passesWithoutWork: false, watchedOnly: undefined }
  expect(setUpGaps({ ...seen, peers: [local(1)] }, fine)).toEqual([])
})

test('each dependency without a fault is a gap', () => {
  expect(dependencyGaps(seen, []).map(({ text }) => text)).toEqual([
    expect.stringMatching(/^MONGO got no fault.*directConnection/),
    'the service never connected to the address that it got for API',
  ])
  expect(dependencyGaps(seen, ['MONGO', 'API'])).toEqual([])
})
