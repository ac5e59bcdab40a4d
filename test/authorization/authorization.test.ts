// Checks that the brokers allow and deny exactly the same operations as the reference authorizer.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { handlers } from '../../packages/broker/src/apis/index.ts'
import { readingOf } from './evidence.ts'
import { intrude } from './intruders.ts'

test.each(seeds([1, 3]))(
  'clients get exactly the access that the ACLs allow (seed %d)',
  async seed => {
    const { violations, allowed, refused, apis } = await intrude(seed, 3_000)
    expect(violations.map(({ message }) => message).slice(0, 3)).toEqual([])
    // The test proves nothing unless the run covered many cases.
    expect(allowed).toBeGreaterThan(100)
    expect(refused).toBeGreaterThan(1_000)
    expect(apis.size).toBeGreaterThan(35)
  },
)

test('every client API has a rule for checking its responses, with six known exceptions', () => {
  const asked = handlers
    .filter(({ allowedCallers }) => allowedCallers === 'anyone')
    .map(({ schema }) => schema)
  const unread = asked.filter(schema => readingOf(schema) === undefined).map(({ name }) => name)
  // A client that was allowed to call the last three would shut down the simulated brokers.
  expect(unread).toEqual([
    ...['SaslHandshake', 'ApiVersions', 'SaslAuthenticate'],
    ...['UnregisterBroker', 'AddRaftVoter', 'RemoveRaftVoter'],
  ])
})
