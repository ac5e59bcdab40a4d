// Divides a broker's memory budget among everything that clients can make grow
// (docs/internals/design/runtime.md#the-memory-budget).

import { brokerValue, staticLayers } from './effective.ts'
import { numberOf } from './topic-config.ts'

const mebibyte = 1024 * 1024

export interface MemoryBudget {
  /** All memory of the broker: its heap, its buffers and the runtime. */
  readonly totalBytes: number
  /** How much long-lived state fits into the broker's part of the JavaScript heap. */
  readonly heapBytes: number
  readonly hasSchemaRegistry?: boolean
  /** The client connections that the open-file limit allows. Undefined if that is unknown. */
  readonly maxSockets?: number | undefined
}

/** The smallest budget in which a broker can work. */
export const minMemoryBytes = 192 * mebibyte

/** The budget of a broker that is given none, such as a simulated one. */
export const ampleMemory: MemoryBudget = { totalBytes: 2 ** 33, heapBytes: 2 ** 32 }

/** Node.js, the broker's code and disk threads, V8's young generation, and allocator slack. */
const runtimeBytes = 144 * mebibyte

/** The division of the budget after `runtimeBytes`. */
const parts = { state: 0.45, buffers: 0.3, garbage: 0.25 } as const

/** The budget after `runtimeBytes` whose slack holds one read thread, of about 10 MiB. */
const bytesPerReadThread = 112 * mebibyte

/** Enough state for the internal topics and a few queues, however small the heap is. */
const minStateBytes = 16 * mebibyte

/**
 * More garbage than this saves no noticeable CPU time, and the memory that it occupies stays with
 * the process for as long as the load lasts.
 */
const maxGarbageBytes = 128 * mebibyte

/**
 * The range of `waitingBatchBytes`. Requests that have begun to arrive can exceed a small
 * `requests` limit, and should not be rejected for that. The segment store accepts twice the
 * maximum, which leaves room for replication and coordinators.
 */
const waitingBatchRange = { min: 32 * mebibyte, max: 256 * mebibyte } as const

/**
 * The division of the state, which lives on the heap. A limit is in bytes, or in units if the row
 * has `unitBytes`, the most that one unit costs. `npm run suite -- memory --costs .` measures them.
 */
export const stateShares = {
  /** Groups without their members, and their committed offsets with metadata. */
  groups: { share: 0.2 },
  /** Members, subscriptions, assignments, and the offsets of open transactions. */
  members: { share: 0.08 },
  /** Transactional ids and the partitions of their transactions. */
  transactions: { share: 0.06 },
  /** The stored progress of share groups. */
  shareState: { share: 0.04 },
  /** Topics, partitions, configs, ACLs, quotas and users of the whole cluster. */
  metadata: { share: 0.07 },
  replicas: { share: 0.22, unitBytes: 8_000 },
  /** One unit is one idempotent producer in one replica. */
  producers: { share: 0.08, unitBytes: 1_200 },
  connections: { share: 0.12, unitBytes: 6_000 },
  fetchSessionPartitions: { share: 0.04, unitBytes: 600 },
  sharePartitions: { share: 0.04, unitBytes: 3_000 },
  shareSessionPartitions: { share: 0.02, unitBytes: 300 },
  /** Records that share groups have acquired or must deliver again. */
  unfinishedRecords: { share: 0.03, unitBytes: 200 },
} as const satisfies Record<string, { share: number; unitBytes?: number }>

/** The part of the state that a schema registry takes, before `stateShares` divide the rest. */
const schemasShare = 0.2

/** The division of the buffers, in bytes. A buffer larger than `mostMiB` makes nothing faster. */
export const bufferShares = {
  /** Client requests that are being received or processed. */
  requests: { share: 0.2, mostMiB: 256 },
  /** Batches that wait for validation or for the disk after their request has ended. */
  detachedBatches: { share: 0.15, mostMiB: 64 },
  /** Unsent responses and remote reads. Fetches shrink to one batch at half of this. */
  responses: { share: 0.2, mostMiB: 512 },
  tailCache: { share: 0.05, mostMiB: 16 },
  /** The page cache for older batches that are loaded ahead of their readers. */
  readAhead: { share: 0.05, mostMiB: 32 },
  indexCache: { share: 0.05, mostMiB: 16 },
  /** Decompressed batches that consecutive share fetches read from. */
  parsedBatches: { share: 0.05, mostMiB: 32 },
  /** The responses of all leaders to this broker's fetches. */
  replicaFetches: { share: 0.1, mostMiB: 20 },
  /** The map from keys to offsets that compaction builds. */
  compactionKeys: { share: 0.05, mostMiB: 128 },
  /** Due jobs on their way from a schedule topic to their target. */
  dueJobs: { share: 0.05, mostMiB: 32 },
  /** The pages of all job stores' tables. */
  jobPages: { share: 0.05, mostMiB: 96 },
} as const satisfies Record<string, { share: number; mostMiB: number }>

/** The limits at which a broker refuses to store more. */
export type StateLimit = keyof typeof stateShares

export type MemoryLimits = Readonly<Record<StateLimit | keyof typeof bufferShares, number>> & {
  readonly totalBytes: number
  readonly maxSockets?: number | undefined
  /** The bytes of the schema registry's state and cache; 0 without a registry. */
  readonly schemas: number
  /**
   * The bytes that may wait for validation, and those that may wait for the disk. Most of them are
   * the bytes of requests in progress.
   */
  readonly waitingBatchBytes: number
  /** The threads that may read old batches. Four saturate a cloud volume. */
  readonly readThreads: number
  /** How much dead memory may wait for the garbage collector. */
  readonly garbageBytes: number
  /** The part of that which a buffer pool may keep for reuse. */
  readonly spareBufferBytes: number
  /** The most that state, buffers and garbage should use together. */
  readonly ceilingBytes: number
}

/** A positive `queued.max.request.bytes` in the static `config` replaces the `requests` limit. */
export function memoryLimits(
  { totalBytes, heapBytes, hasSchemaRegistry, maxSockets }: MemoryBudget,
  config: ReadonlyMap<string, string> = new Map(),
): MemoryLimits {
  const usableBytes = Math.max(totalBytes, minMemoryBytes) - runtimeBytes
  const allStateBytes = Math.max(minStateBytes, Math.min(usableBytes * parts.state, heapBytes))
  const schemas = hasSchemaRegistry ? Math.floor(allStateBytes * schemasShare) : 0
  const stateBytes = allStateBytes - schemas
  const buffers = mapValues(bufferShares, ({ share, mostMiB }) =>
    Math.min(usableBytes * parts.buffers * share, mostMiB * mebibyte),
  )
  const configured = numberOf(brokerValue('queued.max.request.bytes', staticLayers(config)) ?? '')
  const requests = configured > 0 ? configured : buffers.requests
  const garbageBytes = Math.floor(Math.min(usableBytes * parts.garbage, maxGarbageBytes))
  return {
    ...mapValues(
      stateShares,
      row => (stateBytes * row.share) / ('unitBytes' in row ? row.unitBytes : 1),
    ),
    ...buffers,
    requests,
    schemas,
    totalBytes,
    maxSockets,
    waitingBatchBytes: Math.min(
      Math.max(requests + buffers.detachedBatches, waitingBatchRange.min),
      waitingBatchRange.max,
    ),
    readThreads: Math.min(4, Math.floor(usableBytes / bytesPerReadThread)),
    ceilingBytes: usableBytes,
    garbageBytes,
    spareBufferBytes: Math.floor(garbageBytes / 4),
  }
}

/** The end of every message about a limit that follows from the budget. */
export const moreMemoryAdvice =
  'give the brokers more memory: raise the "memory" option if it is set, and otherwise the ' +
  "container's limit or Node's --max-old-space-size"

function mapValues<Key extends string, Row>(
  table: Readonly<Record<Key, Row>>,
  limitOf: (row: Row) => number,
): Record<Key, number> {
  const entries = Object.entries<Row>(table).map(([key, row]) => [key, Math.floor(limitOf(row))])
  return Object.fromEntries(entries)
}
