// The start options of one node. Plain data but for `backup.credentials`, so that it can be sent to
// a thread or process.

import type { UserCredential } from '@klamm/broker'
import type { ListenerPlan, OptionalTuning } from '@klamm/broker/config'
import type { VoterId } from '@klamm/raft'
import type { BackupOptions } from '../config/backup-option.ts'
import type { RegistryPlan } from '../config/registry-option.ts'
import type { MemoryPlacement } from './memory-budget.ts'

export interface NodeOptions extends OptionalTuning {
  readonly brokerId: number
  readonly clusterId: string
  /**
   * Identifies the `Cluster` instance that launched the node. The broker also uses this id to
   * recognize the in-process clients of that instance.
   */
  readonly runId?: string | undefined
  readonly zone: string
  readonly directoryId: string
  /** The initial voters of the metadata quorum. */
  readonly voters: readonly VoterId[]
  /** The brokers to ask for the current quorum leader. */
  readonly contacts: readonly number[]
  /** True if the broker can find other brokers that `voters` does not list. */
  readonly findsPeers?: boolean
  /** The client listeners. Port 0 picks a free port. */
  readonly listeners: readonly ListenerPlan[]
  /** The initial users of a new cluster. */
  readonly firstUsers?: readonly UserCredential[]
  readonly declaredUsers?: readonly { readonly name: string; readonly password: string }[]
  /** The advertised inter-broker address in a multi-host cluster. */
  readonly peerEndpoint?: { readonly host: string; readonly port: number }
  /** The data directory, or undefined to keep the data in memory. */
  readonly dataDirectory: string | undefined
  readonly durability: Durability
  /** Kafka's broker configs, as [name, value] pairs. */
  readonly config: readonly (readonly [string, string])[]
  readonly backup?: BackupOptions | undefined
  readonly schemaRegistry?: RegistryPlan | undefined
  /** Determines the memory budget. */
  readonly memory: MemoryPlacement
  /** The heap limit in process mode; undefined uses Node's default. */
  readonly heapMiB?: number | undefined
  /** If true, log lines are sent to the launcher's `onLog` instead of standard output. */
  readonly forwardsLog?: boolean
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error' | 'silent'
}

/** When a record counts as stored: once it is flushed, in the page cache, or in memory. */
export type Durability = 'fsync' | 'os' | 'memory'

/** `alone`: only this broker stops, and the others take over. `all`: the whole cluster stops. */
export type StopKind = 'alone' | 'all'

/** How long a stopping broker tries to transfer its partition leaderships, in ms. */
export function leadershipTransferTimeoutMs(how: StopKind): number {
  return how === 'alone' ? 10_000 : 0
}
