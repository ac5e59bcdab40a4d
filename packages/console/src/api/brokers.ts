// One broker: its disks, its replicas and its configs.

import type { Broker } from './overview.ts'

/** GET /api/v1/brokers/:id */
export interface BrokerDetail extends Broker {
  readonly zone: string | null
  readonly isController: boolean
  /** The broker's replicas that are not in sync. */
  readonly outOfSync: number
  /** Null if the broker does not respond, or the user may not describe the cluster. */
  readonly directories: readonly LogDirectory[] | null
}

export interface LogDirectory {
  readonly path: string
  /** Why the directory cannot be used. */
  readonly error: string | null
  /** Whether the directory gets no new replicas, as when its disk is full. */
  readonly isCordoned: boolean
  readonly replicas: number
  /** The sum of the replicas' sizes. */
  readonly sizeBytes: number
  readonly disk: Broker['disk']
}

/**
 * GET /api/v1/brokers/:id/partitions?search=&sort=&page=&pageSize= -> Page<BrokerReplica>
 *
 * Sorts by `topic` (the default, then by partition), `role` (problems first) or `size`.
 */
export interface BrokerReplica {
  readonly topic: string
  readonly partition: number
  /** `offline`: the partition has no leader. */
  readonly role: 'offline' | 'out of sync' | 'leader' | 'follower'
  readonly replicas: readonly number[]
  readonly sizeBytes: number | null
}

// GET /api/v1/brokers/:id/configs -> Configs. The configs that are not at their default come first.

/** PATCH /api/v1/brokers/:id. A null value removes the broker's own dynamic value. */
export interface AlterBrokerRequest {
  readonly configs: Readonly<Record<string, string | null>>
}
