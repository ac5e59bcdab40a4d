// When a crashed broker is restarted, and when it is not.

import { seededRandom } from '@klamm/base'
import { ConfigError } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { backoffResetAfterMs, maxConsecutiveConfigErrors, RestartPolicy } from './restart-policy.ts'

const crash = new Error('the process ended (SIGKILL)')
const refusal = new ConfigError('the port is in use')

/** Maps each backoff to its attempt number, from 1. The backoff doubles each time, with jitter. */
function steps(waits: readonly (number | undefined)[]): number[] {
  return waits.map(waitMs => Math.round(Math.log2((waitMs ?? Number.NaN) / 250)))
}

test('a broker in a crash loop is restarted indefinitely, with backoff of up to 30 s', () => {
  const policy = new RestartPolicy(seededRandom(1))
  const waits = Array.from({ length: 50 }, (_, i) => {
    policy.started(i)
    return policy.recordCrash(crash, i)
  })
  expect(steps(waits.slice(0, 5))).toEqual([1, 2, 3, 4, 5])
  expect(Math.max(...waits.map(waitMs => waitMs ?? Number.POSITIVE_INFINITY))).toBe(30_000)
})

test('the backoff resets after the broker has run for a while, not after a failed start', () => {
  const policy = new RestartPolicy(seededRandom(1))
  policy.started(0)
  const waits = [policy.recordCrash(crash, 10), policy.recordCrash(crash, 10 + backoffResetAfterMs)]
  policy.started(backoffResetAfterMs)
  waits.push(policy.recordCrash(crash, 2 * backoffResetAfterMs))
  expect(steps(waits)).toEqual([1, 2, 1])
})

test('stops restarting a broker after several consecutive config errors', () => {
  const policy = new RestartPolicy(seededRandom(1))
  const refused = () => policy.recordCrash(refusal, 0) !== undefined
  const tries = Array.from({ length: maxConsecutiveConfigErrors }, refused)
  expect(tries).toEqual([...tries.slice(1).map(() => true), false])
  policy.started(0)
  expect(refused()).toBe(true)
})
