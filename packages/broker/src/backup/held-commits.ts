// Tracks which of the partitions that this broker leads have changed, and stops their high
// watermarks during a cut. Appends and replication go on.

import type { Clock, Timer } from '@klamm/base/env'
import type { BackupHooks } from '../partition/hooks.ts'
import type { Partition } from '../partition/partition.ts'
import type { ChangePosition } from './core/messages.ts'

export class HeldCommits implements BackupHooks<Partition> {
  readonly #clock: Clock
  readonly #incarnationId: string
  /** The value of `#changeCount` after each partition's last change. */
  readonly #changed = new Map<Partition, number>()
  /** The partitions whose high watermark would have advanced during the hold. */
  readonly #waiting = new Set<Partition>()
  #changeCount = 0
  /** `#changed` may lack changes up to this count. */
  #lostCount = 0
  /** Set during a hold. It ends the hold of a controller that has failed. */
  #timer: Timer | undefined

  constructor(clock: Clock, incarnationId: string) {
    this.#clock = clock
    this.#incarnationId = incarnationId
  }

  get mark(): ChangePosition {
    return { incarnationId: this.#incarnationId, changeCount: this.#changeCount }
  }

  mayCommit(partition: Partition): boolean {
    if (this.#timer === undefined) return true
    this.#waiting.add(partition)
    return false
  }

  changed(partition: Partition): void {
    this.#changeCount += 1
    this.#changed.set(partition, this.#changeCount)
  }

  /** Call when a replica is removed. */
  forget(partition: Partition): void {
    if (this.#changed.delete(partition)) this.#lostCount = this.#changeCount
  }

  /** Undefined if that is not known. Forgets the changes up to `since`. */
  changedSince(since: ChangePosition | undefined): Partition[] | undefined {
    if (since?.incarnationId !== this.#incarnationId) return undefined
    if (since.changeCount < this.#lostCount) return undefined
    for (const [partition, count] of this.#changed) {
      if (count <= since.changeCount) this.#changed.delete(partition)
    }
    this.#lostCount = since.changeCount
    return [...this.#changed.keys()]
  }

  hold(maxMs: number): void {
    this.#timer?.cancel()
    this.#timer = this.#clock.setTimer(maxMs, () => this.release())
  }

  /** Returns false if no hold was in force. */
  release(): boolean {
    if (this.#timer === undefined) return false
    this.#timer.cancel()
    this.#timer = undefined
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const partition of waiting) partition.resumeCommits()
    return true
  }
}
