// One replica, on an in-memory store by default. The test makes it a leader or a follower.

import { StorageError, silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { BatchBuilder, type BatchOptions, readBatchHeader } from '@klamm/protocol'
import { type RawBatch, rawBatch } from '@klamm/protocol/testing'
import { staticLayers } from '../../config/effective.ts'
import { topicConfig } from '../../config/topic-config.ts'
import { ReplicaLog } from '../../log/replica-log.ts'
import type { PartitionImage } from '../../metadata/index.ts'
import { TopicTraffic } from '../../metrics/topic-traffic.ts'
import { MemoryEngine } from '../../storage/engine/memory-engine.ts'
import { openSegmentStore, type SegmentStore } from '../../storage/segments/segment-store.ts'
import { settled } from '../../testing/turns.ts'
import { Partition, type PartitionOptions } from '../partition.ts'

export const topicId = 'dG9waWMtb3JkZXJzLTAwMA'
/** The id of the replica's log in the store. */
export const logId = `${topicId}-0`

export interface Replica {
  readonly clock: TestClock
  readonly store: SegmentStore
  readonly partition: Partition
  readonly proposals: Parameters<PartitionOptions['propose']>[2][]
  /** The corruption errors that the partition has reported. */
  readonly damages: Error[]
  /** Tests set `refusal` to the reason for which the disk rejects appends. */
  readonly disk: { refusal: string | undefined }
}

function openMemoryStore(): Promise<SegmentStore> {
  return openSegmentStore(new MemoryEngine(), {
    log: silentLogger,
    onFailure(error) {
      throw error
    },
  })
}

/** Broker 1's replica of `orders-0`. */
export async function openReplica(
  configs: Readonly<Record<string, string>> = {},
  openedStore?: SegmentStore,
): Promise<Replica> {
  const clock = new TestClock()
  const store = openedStore ?? (await openMemoryStore())
  const proposals: Replica['proposals'] = []
  const damages: Error[] = []
  const disk: Replica['disk'] = { refusal: undefined }
  const partition = new Partition({
    topicId,
    topicName: 'orders',
    partitionIndex: 0,
    brokerId: 1,
    log: new ReplicaLog(store.log(logId), clock),
    config: topicConfig(new Map(Object.entries(configs)), staticLayers(new Map())),
    clock,
    logger: silentLogger,
    replicaLagTimeMaxMs: 30_000,
    traffic: new TopicTraffic(),
    diskRejection: () => disk.refusal,
    propose: (_partition, _leader, proposal) => proposals.push(proposal),
    onCorruption: (_partition, error) => damages.push(error),
  })
  return { clock, store, partition, proposals, damages, disk }
}

/** By default, the replicas are brokers 1 and 2, and broker 1 is the leader. */
export function partitionImage(changes: Partial<PartitionImage> = {}): PartitionImage {
  return {
    replicas: [1, 2],
    isr: [1, 2],
    elr: [],
    lastKnownElr: [],
    addingReplicas: [],
    removingReplicas: [],
    leader: 1,
    leaderRecoveryState: 'recovered',
    leaderEpoch: 1,
    partitionEpoch: 1,
    ...changes,
  }
}

export const brokers = {
  brokerEpoch: 10,
  eligible: new Map([
    [1, 10],
    [2, 20],
  ]),
}

export interface TestBatch extends BatchOptions {
  readonly values?: readonly (string | null)[]
  readonly key?: string | null
  /** Timestamp of the first record, in ms. Each further record is one millisecond later. */
  readonly timestamp?: number
}

export function batchOf({
  values = ['a'],
  key = null,
  timestamp = 1_000,
  ...options
}: TestBatch = {}) {
  const builder = new BatchBuilder()
  for (const [i, value] of values.entries()) {
    builder.append({ key: bytesOf(key), value: bytesOf(value), timestamp: timestamp + i })
  }
  return new Uint8Array(builder.build(options))
}

/** Appends on the leader without validation, as a broker with record validation off would. */
export function storeUnvalidated(partition: Partition, fields: RawBatch): void {
  const { log, leader } = partition
  if (leader === undefined) throw new Error('the replica must be the leader')
  const bytes = rawBatch({
    ...fields,
    baseOffset: log.logEndOffset,
    leaderEpoch: leader.leaderEpoch,
  })
  log.append(bytes, readBatchHeader(bytes))
  partition.leaderAppended(leader)
}

/** Appends as a follower does, with the offset and leader epoch already set in the batch. */
export function appendTo(log: ReplicaLog, leaderEpoch: number, batch: TestBatch = {}): void {
  const bytes = batchOf({
    ...batch,
    baseOffset: log.logEndOffset,
    partitionLeaderEpoch: leaderEpoch,
  })
  log.append(bytes, readBatchHeader(bytes))
}

/** Makes every later read of the log fail with a corruption error. */
export function damage({ partition }: Pick<Replica, 'partition'>): void {
  const read = (): never => {
    throw new StorageError('corrupt', 'a test says so')
  }
  Object.assign(partition.log, { read, readCached: read })
}

/** Simulates a fetch by follower 2, which confirms that all earlier offsets are durable there. */
export async function followerFetches(
  { partition, clock }: Pick<Replica, 'partition' | 'clock'>,
  fetchOffset: number,
  logStartOffset = 0,
) {
  const { leader } = partition
  const result = leader?.followerFetched({
    replicaId: 2,
    brokerEpoch: 20,
    currentLeaderEpoch: leader.leaderEpoch,
    fetchOffset,
    lastFetchedEpoch: -1,
    logStartOffset,
    nowMs: clock.monotonicMs(),
  })
  if (leader !== undefined) partition.performLeader(leader)
  await settled()
  return result
}

function bytesOf(text: string | null): Uint8Array | null {
  return text === null ? null : new TextEncoder().encode(text)
}

/** Makes `read` fail as if no file descriptor were free, until the result is called. */
export function takeDescriptors({ log }: Partition): () => void {
  const read = log.read.bind(log)
  log.read = () => {
    throw new StorageError('busy', 'a test says so')
  }
  return () => {
    log.read = read
  }
}
