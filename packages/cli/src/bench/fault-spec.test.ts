import { expect, test } from 'vitest'
import { checkFaults, type FaultSpec, parseFault } from './fault-spec.ts'

function checked(line: string, brokers = 3): FaultSpec[] {
  const faults = line.split(' ').flatMap(text => parseFault(text))
  checkFaults(faults, brokers, 30_000)
  return faults
}

test('a fault hits the leader and lasts until the end, unless its options say otherwise', () => {
  expect(checked('kill@10s slow-disk@0,delay=50ms,broker=all,for=1.5s')).toMatchObject([
    { kind: 'kill', atMs: 10_000, broker: 'leader', forMs: undefined },
    { kind: 'slow-disk', atMs: 0, broker: 'all', forMs: 1_500, delayMs: 50 },
  ])
})

test.each(['kill@1s,broker=1 kill@1s,broker=2', 'kill@1s,for=5s pause@7s', 'kill@1s hang-disk@1s'])(
  '%s can be combined',
  line => expect(checked(line)).toHaveLength(2),
)

test.each([
  ['kill', 'must begin with KIND@TIME'],
  ['constructor@1s', 'the kinds are kill, stop'],
  ['kill@10', "the time must be a duration from 0ms to 24h, got '10'"],
  ['kill@30s', 'before the end of the run (--duration 30s)'],
  ['kill@1s,broker=4', 'the broker must be from 1 to 3'],
  ['kill@1s,broker=0', 'broker must be a broker id, leader or all'],
  ['kill@1s,for=0', 'for must be a duration from 1ms'],
  ['kill@1s,delay=5ms', "must be broker=, for=, each once; got 'delay=5ms'"],
  ['kill@1s,broker=1,broker=2', 'each once'],
  ['slow-disk@1s', 'needs a delay, such as slow-disk@1s,delay=50ms'],
  ['kill@1s pause@2s,broker=1', 'can hit the same broker while kill@1s lasts'],
])('%s is rejected', (line, message) => {
  expect(() => checked(line)).toThrow(message)
})

test('a single broker cannot be isolated', () => {
  expect(() => checked('isolate@1s', 1)).toThrow('--cluster must be at least 2')
})
