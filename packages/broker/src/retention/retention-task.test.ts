// The leader periodically deletes expired records.

import { expect, test } from 'vitest'
import {
  appendTo,
  batchOf,
  brokers,
  openReplica,
  partitionImage,
} from '../partition/testing/replica.ts'
import { appendProduced } from '../produce/append.ts'
import { pacerOn } from '../testing/pacer.ts'
import { settled } from '../testing/turns.ts'
import { Retention } from './retention-task.ts'

const intervalMs = 300_000

/** Sets up a partition with a single replica, and one batch of two records for each age, in ms. */
async function aged(configs: Readonly<Record<string, string>>, agesMs: readonly number[]) {
  const replica = await openReplica(configs)
  const { clock, partition } = replica
  partition.lead(partitionImage({ replicas: [1], isr: [1] }), brokers)
  const wallMs = clock.wallMs() + intervalMs
  for (const ageMs of agesMs) {
    const batch = batchOf({ key: 'k', values: ['a', 'b'], timestamp: wallMs - ageMs - 1 })
    const options = { acks: 1, origin: 'client', zstdIsAllowed: true, wallMs } as const
    expect(appendProduced(partition, batch, options).error).toBe('NONE')
  }
  await settled()
  const failures: unknown[] = []
  const retention = Retention.start({
    pacer: pacerOn(clock),
    producerMemory: { relieve() {} },
    neededFrom: async (_, offset) => offset,
    clock,
    partitions: [partition],
    checkIntervalMs: () => intervalMs,
    producerExpirationMs: () => 86_400_000,
    onFailure: error => failures.push(error),
  })
  const pass = async (ms: number) => {
    clock.advance(ms)
    await settled()
    return partition.log.logStartOffset
  }
  return { ...replica, retention, failures, pass }
}

test('deletes expired records at the next check, and the others once they expire', async () => {
  const { clock, retention, failures, partition, pass } = await aged(
    { 'retention.ms': '1000000' },
    [2_000_000, 1_000_001, 800_000],
  )
  expect(await pass(intervalMs - 1)).toBe(0)
  expect(await pass(1)).toBe(4)
  expect(partition.leader?.logStartOffset).toBe(4)
  expect(await pass(intervalMs)).toBe(6)
  expect(partition.log.sizeBytes).toBe(0)
  await retention[Symbol.asyncDispose]()
  expect([failures, clock.pendingTimers]).toEqual([[], 0])
})

test.each([
  ['delete', 6],
  ['compact,delete', 6],
  ['compact', 0],
])('with cleanup.policy %s, the log start offset becomes %i', async (policy, offset) => {
  const configs = { 'retention.ms': '1000', 'cleanup.policy': policy }
  const { retention, pass } = await aged(configs, [2_000, 2_000, 2_000])
  expect(await pass(intervalMs)).toBe(offset)
  await retention[Symbol.asyncDispose]()
})

test('a follower does not apply retention itself', async () => {
  const { partition, retention, pass } = await aged({ 'retention.ms': '1' }, [2_000])
  partition.follow(partitionImage({ leader: 2, leaderEpoch: 2 }))
  expect(await pass(intervalMs)).toBe(0)
  await retention[Symbol.asyncDispose]()
})

test('expires idle producers according to the current value of the expiration config', async () => {
  const { partition, clock } = await openReplica()
  appendTo(partition.log, 1, { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  let producerExpirationMs = 10 * intervalMs
  await using _retention = Retention.start({
    pacer: pacerOn(clock),
    producerMemory: { relieve() {} },
    neededFrom: async (_, offset) => offset,
    clock,
    partitions: [partition],
    checkIntervalMs: () => intervalMs,
    producerExpirationMs: () => producerExpirationMs,
    onFailure: error => expect.fail(String(error)),
  })
  clock.advance(intervalMs)
  await settled()
  expect(partition.log.producers.size).toBe(1)
  producerExpirationMs = intervalMs
  clock.advance(intervalMs)
  await settled()
  expect(partition.log.producers.size).toBe(0)
})
