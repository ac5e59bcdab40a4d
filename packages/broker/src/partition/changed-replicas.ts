// Tracks the replicas that have changed, and so need a periodic lag check or a high watermark
// checkpoint. An idle replica needs neither, so it costs no CPU time.

import type { PartitionLeader } from './core/partition-leader.ts'
import type { Partition } from './partition.ts'

export class ChangedReplicas {
  readonly #exists: (partition: Partition) => boolean
  readonly #toTick = new Set<Partition>()
  readonly #toCheckpoint = new Set<Partition>()

  /**
   * `exists` returns false for a replica that has been removed. The log of such a replica may
   * already be closed.
   */
  constructor(exists: (partition: Partition) => boolean) {
    this.#exists = exists
  }

  add(partition: Partition): void {
    this.#toTick.add(partition)
    this.#toCheckpoint.add(partition)
  }

  awaitsTick(partition: Partition): boolean {
    return this.#toTick.has(partition)
  }

  awaitsCheckpoint(partition: Partition): boolean {
    return this.#toCheckpoint.has(partition)
  }

  tick(nowMs: number): void {
    for (const partition of this.#toTick) {
      const exists = this.#exists(partition)
      if (exists) partition.tick(nowMs)
      if (!exists || !dependsOnTime(partition.leader)) this.#toTick.delete(partition)
    }
  }

  checkpoint(): void {
    for (const partition of this.#toCheckpoint) {
      if (this.#exists(partition)) partition.checkpoint()
    }
    this.#toCheckpoint.clear()
  }
}

/**
 * Whether the leader needs periodic lag checks. It needs none if all followers are idle: an ISR
 * member that has all records never counts as lagging, even if it stops fetching.
 */
function dependsOnTime(leader: PartitionLeader | undefined): boolean {
  if (leader === undefined) return false
  for (const brokerId of leader.followers.keys()) {
    if (!leader.isFollowerIdle(brokerId)) return true
  }
  return false
}
