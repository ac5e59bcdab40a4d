// Follows the committed log of the share coordinator, and checks each state of a share partition
// against the one before it.
//
// SHR-1 a finished record stays finished      SHR-4 the start offset never decreases
// SHR-3 a delivery count never decreases      SHR-5 the leader epoch never decreases

import {
  decodeRanges,
  stateCodec,
} from '../../../packages/broker/src/coordinator/share/state-codec.ts'
import type { Checkers } from '../checkers/checkers.ts'
import { demand } from '../violation.ts'

export class StoredShareState {
  readonly leaderEpoch: number
  readonly startOffset: number
  /** By offset. Infinity stands for a finished record. */
  readonly #deliveryCounts = new Map<number, number>()

  constructor(leaderEpoch: number, startOffset: number, ranges: Uint8Array) {
    this.leaderEpoch = leaderEpoch
    this.startOffset = startOffset
    for (const { firstOffset, lastOffset, state, deliveryCount } of decodeRanges(
      startOffset,
      ranges,
    )) {
      const isFinished = state === 'acknowledged' || state === 'archived'
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        this.#deliveryCounts.set(offset, isFinished ? Number.POSITIVE_INFINITY : deliveryCount)
      }
    }
  }

  isFinished(offset: number): boolean {
    return this.deliveryCount(offset) === Number.POSITIVE_INFINITY
  }

  deliveryCount(offset: number): number {
    if (offset < this.startOffset) return Number.POSITIVE_INFINITY
    return this.#deliveryCounts.get(offset) ?? 0
  }

  mustFollow(before: StoredShareState, name: string): void {
    demand('SHR-5', this.leaderEpoch >= before.leaderEpoch, () => {
      return `${name}: leader epoch ${this.leaderEpoch} has loaded it after ${before.leaderEpoch}`
    })
    demand('SHR-4', this.startOffset >= before.startOffset, () => {
      return `${name}: the start offset fell from ${before.startOffset} to ${this.startOffset}`
    })
    for (const [offset, count] of before.#deliveryCounts) {
      const isKept = this.deliveryCount(offset) >= count
      if (before.isFinished(offset))
        demand('SHR-1', isKept, () => `${name}: ${offset} is no longer finished`)
      else
        demand(
          'SHR-3',
          isKept,
          () => `${name}: the stored delivery count of ${offset} fell from ${count}`,
        )
    }
  }
}

export const neverStored = new StoredShareState(-1, 0, new Uint8Array(0))

/** The run has one share group, and its coordinator's topic has one partition. */
export class StoredStates {
  readonly #checkers: Checkers
  readonly #states = new Map<string, StoredShareState>()
  #readBatches = 0

  constructor(checkers: Checkers) {
    this.#checkers = checkers
  }

  of(topicId: string, partition: number): StoredShareState {
    return this.#states.get(`${topicId}-${partition}`) ?? neverStored
  }

  /** Reads the batches that were committed since the last call. Throws Violation. */
  check(): void {
    const batches = this.#checkers.committedBatches('__share_group_state', 0)
    if (batches.length === this.#readBatches) return
    for (const { bytes } of batches.slice(this.#readBatches)) {
      for (const record of stateCodec.decodeBatch(bytes)) {
        if (record.kind !== 'partition') continue
        const { topicId, partition, value } = record
        const name = `the state of ${topicId}-${partition}`
        demand('SHR-1', value !== undefined, () => `${name} was deleted`)
        if (value === undefined || value.startOffset < 0) continue
        const state = new StoredShareState(value.leaderEpoch, value.startOffset, value.ranges)
        state.mustFollow(this.of(topicId, partition), name)
        this.#states.set(`${topicId}-${partition}`, state)
      }
    }
    this.#readBatches = batches.length
  }
}
