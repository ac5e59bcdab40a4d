// Which brokers the supervisor restarts, and which it does not.

import { seededRandom } from '@klamm/base'
import { ConfigError } from '@klamm/base/env'
import { createLogger } from '@klamm/base/node'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { Supervisor } from './supervisor.ts'

const crash = new Error('the process ended (SIGKILL)')
const refusal = new ConfigError('the directory is in use')

function supervised(...brokerIds: number[]) {
  const clock = new TestClock()
  const log: unknown[] = []
  /** Each start runs the next function in this list, and succeeds if the list is empty. */
  const outcomes: (() => Promise<void>)[] = []
  const supervisor = new Supervisor({
    clock,
    random: seededRandom(1),
    log: createLogger({ destination: { write: line => log.push(JSON.parse(line).message) } }),
    start: async brokerId => {
      log.push(`start ${brokerId}`)
      await outcomes.shift()?.()
      supervisor.started(brokerId)
    },
    onAllLost: error => log.push(error),
  })
  for (const brokerId of brokerIds) supervisor.started(brokerId)
  const settle = () => new Promise(resolve => setImmediate(resolve))
  const passes = async (ms: number): Promise<void> => {
    clock.advance(ms)
    await settle()
  }
  return { supervisor, log, outcomes, clock, passes }
}

const told = 'the broker crashed and will be restarted'
const givenUp = 'the broker will not be restarted: fix the error and start it manually'

test('restarts a crashed broker, and reports the reason for the crash until then', async () => {
  const { supervisor, log, passes } = supervised(1, 2)
  supervisor.recordCrash(2, crash)
  expect(supervisor.crashReason(2)).toBe(
    'it crashed and is restarting: the process ended (SIGKILL)',
  )
  expect(supervisor.crashReason(1)).toBeUndefined()
  const next = supervisor.nextStart(2)
  await passes(1_000)
  await next
  expect(log).toEqual([told, 'start 2'])
  expect(supervisor.crashReason(2)).toBeUndefined()
  expect([1, 2].map(brokerId => supervisor.crashCount(brokerId))).toEqual([0, 1])
})

test('restarts a broker only once if its crash is reported twice', async () => {
  const { supervisor, log, clock, passes } = supervised(1)
  supervisor.recordCrash(1, crash)
  supervisor.recordCrash(1, new Error('it does not answer'))
  await passes(60_000)
  expect(log.filter(line => line === 'start 1')).toHaveLength(1)
  expect(clock.pendingTimers).toBe(0)
})

test('does not restart a deliberately stopped broker, even if it crashed earlier', async () => {
  const { supervisor, log, clock, passes } = supervised(1, 2)
  expect(await supervisor.release(1)).toBe(false)
  supervisor.recordCrash(1, crash)
  supervisor.recordCrash(2, crash)
  const next = expect(supervisor.nextStart(2)).rejects.toThrow('broker 2 was stopped')
  expect(await supervisor.release(2)).toBe(true)
  await next
  expect(clock.pendingTimers).toBe(0)
  await passes(100_000)
  expect(log).toEqual([told])
})

test('release() waits for a restart that is in progress', async () => {
  const { supervisor, log, outcomes, passes } = supervised(1)
  const { promise, resolve } = Promise.withResolvers<void>()
  outcomes.push(() => promise)
  supervisor.recordCrash(1, crash)
  await passes(1_000)
  const released = supervisor.release(1).then(() => log.push('released'))
  await passes(0)
  expect(log).toEqual([told, 'start 1'])
  resolve()
  await released
  expect(log).toEqual([told, 'start 1', 'released'])
})

test('stops restarting after repeated config errors, and reports when all brokers are lost', async () => {
  const { supervisor, log, outcomes, clock, passes } = supervised(1, 2)
  for (const brokerId of [1, 2]) {
    outcomes.push(...Array.from({ length: 5 }, () => () => Promise.reject(refusal)))
    supervisor.recordCrash(brokerId, crash)
    const next = expect(supervisor.nextStart(brokerId)).rejects.toThrow(refusal)
    for (let i = 0; i < 5; i++) await passes(30_000)
    await next
    expect(clock.pendingTimers).toBe(0)
    expect(supervisor.crashReason(brokerId)).toBe(
      'it crashed and will not be restarted: the directory is in use',
    )
    expect(log.slice(-2).includes(givenUp)).toBe(true)
  }
  expect(log.filter(entry => entry instanceof Error)).toEqual([refusal])
  expect(log.at(-1)).toBe(refusal)
})
