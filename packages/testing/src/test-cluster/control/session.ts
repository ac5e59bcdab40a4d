// What the control API remembers between requests: faults and snapshots by id, and the changes that
// are in progress.

import type { Cluster, Fault } from '@klamm/cluster'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { OauthHelpers } from '../oauth.ts'
import type { ClusterSnapshot, SnapshotHelpers } from '../snapshots.ts'
import type { TestHelpers } from '../test-cluster.ts'
import { maxHealedFaults, maxSnapshots } from './limits.ts'

/** A cluster and the test helpers for it. In a test cluster they are one object. */
export interface Controlled {
  readonly cluster: Cluster
  readonly helpers: Omit<TestHelpers, 'clock'> & Partial<SnapshotHelpers & OauthHelpers>
}

export class Session {
  readonly #cluster: Cluster
  /** The faults that callers have seen, oldest first. */
  readonly #faults = new Map<number, Fault>()
  readonly #snapshots = new Map<number, ClusterSnapshot>()
  readonly #changing = new Set<string>()
  #lastSnapshotId = 0

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Keeps a fault readable after it is healed. */
  remember(fault: Fault): void {
    this.#faults.set(fault.id, fault)
    const active = new Set(this.#cluster.faults.list().map(({ id }) => id))
    const healed = [...this.#faults.keys()].filter(id => !active.has(id))
    for (const id of healed.slice(0, -maxHealedFaults)) this.#faults.delete(id)
  }

  /** Also finds the faults that the cluster's own process has added. */
  fault(id: number): Fault {
    const fault = this.#faults.get(id) ?? this.#cluster.faults.list().find(each => each.id === id)
    if (fault === undefined) throw new ApiError('NOT_FOUND', `there is no fault ${id}`)
    this.remember(fault)
    return fault
  }

  /** Returns the snapshot's id. */
  keepSnapshot(snapshot: ClusterSnapshot): number {
    if (this.#snapshots.size >= maxSnapshots) {
      throw new ApiError(
        'CONFLICT',
        `there are ${maxSnapshots} snapshots already: delete one first`,
      )
    }
    this.#lastSnapshotId += 1
    this.#snapshots.set(this.#lastSnapshotId, snapshot)
    return this.#lastSnapshotId
  }

  snapshot(id: number): ClusterSnapshot {
    const snapshot = this.#snapshots.get(id)
    if (snapshot !== undefined) return snapshot
    throw new ApiError('NOT_FOUND', `there is no snapshot ${id}`)
  }

  dropSnapshot(id: number): void {
    this.snapshot(id)
    this.#snapshots.delete(id)
  }

  /** Refuses to run `change` while an earlier one with the same `what` has not finished. */
  async alone<T>(what: string, change: () => Promise<T>): Promise<T> {
    if (this.#changing.has(what)) throw new ApiError('CONFLICT', `${what} is already in progress`)
    this.#changing.add(what)
    try {
      return await change()
    } finally {
      this.#changing.delete(what)
    }
  }
}
