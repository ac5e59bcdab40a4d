// Options of the active controller.

import { ampleMemory, type MemoryLimits, memoryLimits } from '../../config/memory-limits.ts'

/** The shares of the brokers' memory budget that the controller enforces. */
export type ControllerLimit = 'metadata' | 'replicas'

export interface ControllerOptions {
  readonly clusterId: string
  /** Kafka's broker.session.timeout.ms: a broker without a heartbeat for this long is fenced. */
  readonly sessionTimeoutMs: number
  /** Non-default static broker configs, by name. */
  readonly staticConfigs: ReadonlyMap<string, string>
  /** Those of `staticConfigs` that no user has set, and that the autopilot may override. */
  readonly fallbackConfigs: ReadonlySet<string>
  /** Number of producer ids allocated per block. */
  readonly producerIdBlockSize: number
  /**
   * The maximum number of metadata records that one controller operation may write. The limit keeps
   * the operation's Raft entry within the quorum's size limit.
   */
  readonly maxRecordsPerOperation: number
  /** Maximum partitions per topic. */
  readonly maxPartitionsPerTopic: number
  /** Whether a backup is configured. The controller assumes that all brokers have the same. */
  readonly hasObjectStore: boolean
  /** The same for the schema registry. */
  readonly hasSchemaRegistry: boolean
  /** This broker's memory limits. The controller assumes that all brokers have the same. */
  readonly memory: Pick<MemoryLimits, ControllerLimit>
  readonly resumption?: Resumption | undefined
}

/**
 * Given to all brokers of a test cluster that starts from a snapshot
 * (docs/internals/design/testing.md#snapshots-and-resets).
 */
export interface Resumption {
  /** The incarnations in the snapshot. Their successors have every record that they had flushed. */
  readonly incarnationIds: ReadonlySet<string>
  /** Lower producer ids may belong to clients that have outlived a reset. */
  readonly firstProducerId: number
}

export const defaultControllerOptions = {
  sessionTimeoutMs: 9_000,
  staticConfigs: new Map<string, string>(),
  fallbackConfigs: new Set<string>(),
  producerIdBlockSize: 1_000,
  maxRecordsPerOperation: 20_000,
  maxPartitionsPerTopic: 10_000,
  hasObjectStore: false,
  hasSchemaRegistry: false,
  memory: memoryLimits(ampleMemory),
} as const satisfies Omit<ControllerOptions, 'clusterId'>

/** The previous quorum leader. */
export interface Predecessor {
  readonly brokerId: number
  /**
   * Monotonic time of the last contact with the previous leader; -Infinity if its process is known
   * to have exited.
   */
  readonly lastContactMs: number
}
