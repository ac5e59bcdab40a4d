// Opens the logs of stopped brokers and compares the replicas of every partition.

import { join } from 'node:path'
import { assert } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { openLmdbEngine, openSegmentStore } from '@klamm/broker'
import { readRecords, type StoredRecord, splitBatches } from '@klamm/protocol'

type Store = Awaited<ReturnType<typeof openSegmentStore>>

/**
 * Throws if two replicas differ before the end of the shorter log. Replicas of compacted topics may
 * differ, as long as they have the same last record for each key.
 */
export async function compareReplicas(
  dataDirectory: string,
  brokerIds: readonly number[],
  compactedTopicIds: readonly string[] = [],
): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const stores = new Map<number, Store>()
  for (const brokerId of brokerIds) {
    const engine = openLmdbEngine({
      directory: join(dataDirectory, `broker-${brokerId}`),
      durability: 'fsync',
    })
    stack.defer(() => engine.close())
    const store = await openSegmentStore(engine, {
      log: silentLogger,
      onFailure: error => {
        throw error
      },
    })
    stack.defer(() => store.close())
    stores.set(brokerId, store)
  }
  // Compare one partition at a time, because all of them together may not fit in memory.
  for (const id of new Set([...stores.values()].flatMap(store => store.logIds()))) {
    const holders = [...stores].filter(([, store]) => store.logIds().includes(id))
    const copies = new Map(holders.map(([brokerId, store]) => [brokerId, bytesOf(store, id)]))
    const isCompacted = compactedTopicIds.some(topicId => id.startsWith(topicId))
    if (isCompacted) compareCompacted(id, copies)
    else compareCopies(id, copies)
  }
}

function bytesOf(store: Store, id: string): Uint8Array {
  const log = store.log(id)
  return Buffer.concat(log.read(log.logStartOffset, 1 << 30, log.logEndOffset, true).chunks)
}

function compareCopies(id: string, copies: ReadonlyMap<number, Uint8Array>): void {
  const [first, ...others] = copies
  assert(first !== undefined, 'a log must have a replica')
  const [brokerId, bytes] = first
  for (const [otherId, other] of others) {
    const length = Math.min(bytes.length, other.length)
    const isEqual = Buffer.compare(bytes.subarray(0, length), other.subarray(0, length)) === 0
    assert(isEqual, 'the replicas of a partition must be equal', () => {
      return `${id} on brokers ${brokerId} and ${otherId}`
    })
  }
}

/**
 * Each broker compacts independently. If a replica lacks a record that another replica has, it must
 * have a later record with the same key.
 */
function compareCompacted(id: string, copies: ReadonlyMap<number, Uint8Array>): void {
  const logs = [...copies].map(([brokerId, bytes]) => ({ brokerId, ...keyedRecords(bytes) }))
  const endOffset = Math.min(...logs.map(({ nextOffset }) => nextOffset))
  for (const { brokerId, records } of logs) {
    for (const other of logs) {
      for (const [offset, record] of records) {
        if (offset >= endOffset) break
        const there = other.records.get(offset)
        const isRight =
          there === undefined
            ? (other.lastOffsets.get(`${record.key}`) ?? -1) > offset
            : `${there.key}=${there.value}` === `${record.key}=${record.value}`
        assert(isRight, 'all replicas must have the same last record for a key', () => {
          return `${id} at ${offset}, which broker ${brokerId} has, on broker ${other.brokerId}`
        })
      }
    }
  }
}

function keyedRecords(bytes: Uint8Array) {
  const records = new Map<number, StoredRecord>()
  const lastOffsets = new Map<string, number>()
  let nextOffset = 0
  for (const record of splitBatches(bytes).flatMap(batch => [...readRecords(batch)])) {
    records.set(record.offset, record)
    lastOffsets.set(`${record.key}`, record.offset)
    nextOffset = record.offset + 1
  }
  return { records, lastOffsets, nextOffset }
}
