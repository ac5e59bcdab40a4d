// Nobody is given anything that the reference authorizer does not allow, nor refused what it does.

import { expect, test } from 'vitest'
import { handlers } from '../../packages/broker/src/apis/index.ts'
import { readingOf } from './evidence.ts'
import { intrude } from './intruders.ts'

test.each([1, 3])('clients that may have little get just that (seed %d)', async seed => {
  const { violations, allowed, refused, apis } = await intrude(seed, 3_000)
  expect(violations.map(({ message }) => message).slice(0, 3)).toEqual([])
  // Otherwise it would prove nothing.
  expect(allowed).toBeGreaterThan(100)
  expect(refused).toBeGreaterThan(1_000)
  expect(apis.size).toBeGreaterThan(35)
})

test('of every API it is said what its answers tell, but for those that tell nothing', () => {
  const asked = handlers
    .filter(({ allowedCallers }) => allowedCallers === 'anyone')
    .map(({ schema }) => schema)
  const unread = asked.filter(schema => readingOf(schema) === undefined).map(({ name }) => name)
  // Whoever could ask for the last three would end the brokers of the simulation.
  expect(unread).toEqual([
    ...['SaslHandshake', 'ApiVersions', 'SaslAuthenticate'],
    ...['UnregisterBroker', 'AddRaftVoter', 'RemoveRaftVoter'],
  ])
})
