// Tests the log of a coordinator shard on a partition. It is valid for one leader epoch only.

import { seededRandom } from '@klamm/base'
import { compressionOf, readBatchHeader, readRecords } from '@klamm/protocol'
import { expect, test } from 'vitest'
import {
  brokers,
  followerFetches,
  openReplica,
  partitionImage,
} from '../../partition/testing/replica.ts'
import { settled } from '../../testing/turns.ts'
import { PartitionShardLog } from './partition-shard-log.ts'

async function opened() {
  const replica = await openReplica()
  const { partition } = replica
  partition.lead(partitionImage(), brokers)
  const { leader } = partition
  if (leader === undefined) throw new Error('broker 1 leads')
  return { replica, partition, log: new PartitionShardLog(partition, leader, () => 1_000) }
}

const record = { key: Uint8Array.of(1), value: Uint8Array.of(2) }

test('a coordinator’s records are appended as one batch and read back unchanged', async () => {
  const { log } = await opened()
  expect(log.append([record, { key: Uint8Array.of(3), value: null }])).toBe(2)
  const { batches, nextOffset } = await log.read(0, 1_000)
  expect([batches.length, nextOffset]).toEqual([1, 2])
  expect((await log.read(2, 1_000)).batches).toEqual([])
})

test('a batch larger than max.message.bytes is accepted and stored compressed', async () => {
  const { partition, log } = await opened()
  partition.configChanged({ ...partition.config, maxMessageBytes: 10_000 })
  const alike = new TextEncoder().encode('orders,payments,invoices;'.repeat(1_000))
  const noise = seededRandom(1).bytes(20_000)
  log.append([{ key: Uint8Array.of(1), value: alike }])
  log.append([{ key: Uint8Array.of(2), value: noise }])
  log.append([record])
  const { batches } = await log.read(0, 100_000)
  const headers = batches.map(batch => readBatchHeader(batch))
  expect(headers.map(compressionOf)).toEqual(['zstd', 'zstd', 'none'])
  expect(headers[0]?.sizeInBytes).toBeLessThan(1_000)
  const values = batches.flatMap(batch => [...readRecords(batch)].map(({ value }) => value))
  expect(values.slice(0, 2)).toEqual([alike, noise])
})

test('rejects a batch that would be too large for the next coordinator to read', async () => {
  const { log } = await opened()
  const half = { key: Uint8Array.of(1), value: new Uint8Array(32 * 1024 * 1024) }
  expect(() => log.append([half, half])).toThrow(
    expect.objectContaining({ errorName: 'MESSAGE_TOO_LARGE' }),
  )
  expect(log.logEndOffset).toBe(0)
})

test('an append is committed only after the followers have replicated it', async () => {
  const { replica, log } = await opened()
  const endOffset = log.append([record])
  let isCommitted = false
  void log.whenCommitted(endOffset).then(() => {
    isCommitted = true
  })
  await settled()
  expect([isCommitted, log.highWatermark]).toEqual([false, 0])
  await followerFetches(replica, endOffset)
  expect([isCommitted, log.highWatermark]).toEqual([true, 1])
})

test('when the leader epoch ends, pending commits and further appends fail', async () => {
  const { partition, log } = await opened()
  const committed = log.whenCommitted(log.append([record]))
  partition.lead(partitionImage({ leaderEpoch: 2, partitionEpoch: 2 }), brokers)
  await expect(committed).rejects.toMatchObject({ errorName: 'NOT_LEADER_OR_FOLLOWER' })
  expect(() => log.append([record])).toThrow(
    expect.objectContaining({ errorName: 'NOT_COORDINATOR' }),
  )
  await expect(log.whenCommitted(1)).rejects.toMatchObject({ errorName: 'NOT_COORDINATOR' })
  expect(log.logEndOffset).toBe(1)
})

test('a coordinator is unavailable while its disk is full, and recovers afterwards', async () => {
  const { replica, log } = await opened()
  replica.disk.refusal = 'the disk is full'
  const error = { errorName: 'COORDINATOR_NOT_AVAILABLE', message: 'the disk is full' }
  expect(() => log.append([record])).toThrow(expect.objectContaining(error))
  replica.disk.refusal = undefined
  expect(log.append([record])).toBe(1)
})

test('an append that the partition rejects throws and leaves the log unchanged', async () => {
  const { partition, log } = await opened()
  partition.lead(partitionImage({ isr: [1], partitionEpoch: 2 }), brokers)
  partition.configChanged({ ...partition.config, minInsyncReplicas: 2 })
  expect(() => log.append([record])).toThrow(
    expect.objectContaining({ errorName: 'NOT_ENOUGH_REPLICAS' }),
  )
  expect(log.logEndOffset).toBe(0)
})
