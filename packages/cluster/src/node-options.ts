// What one node is started with; crosses the border between threads as a plain value.

import type { UserCredential } from '@klamm/broker'
import type { ListenerPlan } from '@klamm/broker/config'
import type { VoterId } from '@klamm/raft'
import type { Durability } from './spec.ts'

export interface NodeOptions {
  readonly brokerId: number
  readonly clusterId: string
  /** Identifies the `Cluster` that launched the node, and with it its in-process clients. */
  readonly runId?: string | undefined
  readonly zone: string
  readonly directoryId: string
  /** Who votes on the metadata when the cluster is new. */
  readonly voters: readonly VoterId[]
  /** Brokers that may know who leads the quorum. */
  readonly contacts: readonly number[]
  /** Where clients connect; port 0: a free one. */
  readonly listeners: readonly ListenerPlan[]
  /** Who may log in when the cluster is new. */
  readonly firstUsers?: readonly UserCredential[]
  /** Where brokers of other hosts reach this one. */
  readonly peerEndpoint?: { readonly host: string; readonly port: number }
  /** Undefined: the data is kept in memory. */
  readonly dataDirectory: string | undefined
  readonly durability: Durability
  /** Kafka's broker configs, as pairs. */
  readonly config: readonly (readonly [string, string])[]
  /** A request of a client that takes longer is logged; undefined: none is. */
  readonly slowRequestMs?: number | undefined
  /** For the objects of a process of its own; undefined: as much as Node allows. */
  readonly heapMiB?: number | undefined
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error' | 'silent'
}
