// Compares the deliveries and acknowledgements of the brokers' share partitions with a model that
// has one entry per record. Locks are not stored in any log, so the checker wraps the three methods
// of `SharePartition` that requests call. The wrappers do not change any result.
//
// SHR-1 a finished record is not delivered         SHR-5 a fenced leader confirms nothing
// SHR-2 only the single lock holder acknowledges   QUE-2 a retry waits for its back-off
// SHR-3 delivery counts, limit and lock expiry     QUE-7 the rate limit
// SHR-6 a leader stops before the next starts      SHR-7 a last attempt after a crash is alone

import { suspicions } from '@klamm/protocol/suspicion'
import type { Acknowledgement } from '../../../packages/broker/src/share/core/acknowledgements.ts'
import {
  type DeliveredRecords,
  SharePartition,
} from '../../../packages/broker/src/share/share-partition.ts'
import { method, together, type Undo } from '../mutations/patching.ts'
import { demand } from '../violation.ts'
import { backoffJitter, type ShareOptions } from './share-options.ts'
import type { StoredStates } from './stored-states.ts'

export interface RecordPlace {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** A delivery or acknowledgement of a record by a partition leader. */
export interface LockEvent extends RecordPlace {
  readonly type: 'deliver' | 'accept' | 'reject'
  readonly atMs: number
  readonly deliveryCount: number
  /** An acknowledgement that cannot be stored, because a later leader has loaded the state. */
  readonly isFenced: boolean
}

interface Lock {
  deliveryCount: number
  member: string | undefined
  expiresAtMs: number
  notBeforeMs: number
  isFinished: boolean
  suspicion: number
}

/** Allows for rounding errors of the clocks. */
const toleranceMs = 1

export class LockChecker {
  readonly failures: unknown[] = []
  /** In the order in which they happened. */
  readonly events: LockEvent[] = []
  readonly #options: ShareOptions
  readonly #stored: Pick<StoredStates, 'of'>
  readonly #nowMs: () => number
  /** The locks by offset, separately for each share state that a leader has loaded. */
  readonly #locks = new WeakMap<object, Map<number, Lock>>()
  /** The times of the deliveries of each broker. */
  readonly #deliveredAtMs = new WeakMap<object, number[]>()
  readonly #newestEpochs = new Map<string, number>()

  constructor(options: ShareOptions, stored: Pick<StoredStates, 'of'>, nowMs: () => number) {
    this.#options = options
    this.#stored = stored
    this.#nowMs = nowMs
  }

  install(): Undo {
    const checker = this
    const { prototype } = SharePartition
    return together(
      method(prototype, 'acquire', original => {
        return function (member, limits) {
          const delivered = original.call(this, member, limits)
          checker.#guarded(() => checker.#acquired(this, member, delivered))
          return delivered
        }
      }),
      method(prototype, 'acknowledge', original => {
        return function (member, acknowledgements) {
          const result = original.call(this, member, acknowledgements)
          if (result !== undefined && 'error' in result) return result
          checker.#guarded(() => checker.#acknowledged(this, member, acknowledgements, result))
          return result
        }
      }),
      method(prototype, 'release', original => {
        return function (member) {
          original.call(this, member)
          for (const lock of checker.#locksOf(this).values()) {
            if (lock.member === member) lock.member = undefined
          }
        }
      }),
    )
  }

  #acquired(share: SharePartition, member: string, delivered: DeliveredRecords | undefined): void {
    if (delivered === undefined) return
    const { epoch, newestEpoch } = this.#epochsOf(share)
    demand('SHR-6', epoch === newestEpoch, () => {
      const name = nameOf(share, delivered.acquired[0]?.firstOffset ?? -1)
      return `${name} was delivered in leader epoch ${epoch}, after ${newestEpoch} had begun`
    })
    for (const { firstOffset, lastOffset, deliveryCount, suspicion } of delivered.acquired) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        this.#checkDelivery(share, offset, deliveryCount, suspicion)
        if (suspicion !== suspicions.none) this.#checkAlone(share, member, offset, suspicion)
        const expiresAtMs = this.#nowMs() + this.#options.lockMs
        const lock = { deliveryCount, member, expiresAtMs, notBeforeMs: 0, isFinished: false }
        this.#locksOf(share).set(offset, { ...lock, suspicion })
        this.#note(share, 'deliver', offset, deliveryCount)
        this.#checkRate(share)
      }
    }
    for (const { state, first } of share.store.state?.ranges ?? []) {
      const expiresAtMs = this.#locksOf(share).get(first)?.expiresAtMs ?? 0
      demand('SHR-3', state !== 'acquired' || this.#nowMs() < expiresAtMs + toleranceMs, () => {
        return `${nameOf(share, first)} is still locked, although its lock expired at ${expiresAtMs}`
      })
    }
  }

  #checkDelivery(share: SharePartition, offset: number, count: number, suspicion: number): void {
    const { topicId, partitionIndex } = share.partition
    const stored = this.#stored.of(topicId, partitionIndex)
    const before = this.#locksOf(share).get(offset)
    const nowMs = this.#nowMs() + toleranceMs
    const delivered = (): string => `${nameOf(share, offset)} was delivered with count ${count}`
    const isFinished = before?.isFinished === true || stored.isFinished(offset)
    demand('SHR-1', !isFinished, () => `${delivered()}, although it is finished`)
    demand('SHR-2', before?.member === undefined || nowMs >= before.expiresAtMs, () => {
      return `${delivered()} while ${before?.member} holds it until ${before?.expiresAtMs}`
    })
    const least = stored.deliveryCount(offset) + 1
    const isNext = before === undefined ? count >= least : count === before.deliveryCount + 1
    demand('SHR-3', isNext, () => `${delivered()} after ${before?.deliveryCount ?? least - 1}`)
    // All members are Klamm's client, so the limit needs a dead letter topic.
    const hasLimit = share.group.config.deadLetterTopic !== undefined
    const limit = this.#options.attempts + (suspicion === suspicions.alone ? 1 : 0)
    demand('SHR-3', !hasLimit || count <= limit, () => `${delivered()}, above the limit`)
    demand('QUE-2', nowMs >= (before?.notBeforeMs ?? 0), () => {
      return `${delivered()} before the end of its back-off at ${before?.notBeforeMs}`
    })
  }

  #checkAlone(share: SharePartition, member: string, offset: number, suspicion: number): void {
    for (const [other, lock] of this.#locksOf(share)) {
      const isHeld = lock.member === member && this.#nowMs() + toleranceMs < lock.expiresAtMs
      demand('SHR-7', !isHeld || lock.suspicion + suspicion <= suspicions.alone, () => {
        return `${member} got ${nameOf(share, offset)} while it holds the suspect at offset ${other}`
      })
    }
  }

  /** Each broker gets a share of the rate limit, so no single broker may exceed the whole limit. */
  #checkRate({ group }: SharePartition): void {
    const { limiter } = this.#options.queue ?? {}
    if (limiter === undefined) return
    const times = this.#deliveredAtMs.get(group) ?? []
    this.#deliveredAtMs.set(group, times)
    const spanMs = this.#nowMs() - (times.at(-limiter.max) ?? Number.NEGATIVE_INFINITY)
    times.push(this.#nowMs())
    demand('QUE-7', spanMs + toleranceMs >= limiter.duration, () => {
      return `${limiter.max + 1} deliveries in ${spanMs} ms; the limit is ${JSON.stringify(limiter)}`
    })
  }

  #acknowledged(
    share: SharePartition,
    member: string,
    acknowledgements: readonly Acknowledgement[],
    result: Promise<string> | undefined,
  ): void {
    const nowMs = this.#nowMs()
    for (const { first, end, type, isNotAttempted } of acknowledgements) {
      // As in Kafka, an acknowledgement below the start offset may succeed without effect.
      for (
        let offset = Math.max(first, share.store.state?.startOffset ?? 0);
        offset < end;
        offset++
      ) {
        const lock = this.#locksOf(share).get(offset)
        const isHeld = lock?.member === member && nowMs < lock.expiresAtMs + toleranceMs
        demand(
          'SHR-2',
          isHeld,
          () => `${member} sent ${type} for ${nameOf(share, offset)} without its lock`,
        )
        if (lock === undefined) continue
        if (type === 'renew') lock.expiresAtMs = nowMs + this.#options.lockMs
        else lock.member = undefined
        if (type === 'release' && isNotAttempted) lock.deliveryCount -= 1
        else if (type === 'release') lock.notBeforeMs = nowMs + this.#leastBackoffMs
        else if (type !== 'renew') lock.isFinished = true
        if (type === 'accept' || type === 'reject')
          this.#note(share, type, offset, lock.deliveryCount)
      }
    }
    if (!this.#isFenced(share)) return
    const confirmed = () =>
      `${share.partition.topicName}: a fenced leader has stored an acknowledgement`
    void result?.then(error => this.#guarded(() => demand('SHR-5', error !== 'NONE', confirmed)))
  }

  get #leastBackoffMs(): number {
    return (this.#options.queue?.backoffMs ?? 0) * (1 - backoffJitter)
  }

  /** The leader epoch of `share`, and the newest that has delivered or acknowledged a record. */
  #epochsOf({ partition }: SharePartition): { epoch: number; newestEpoch: number } {
    const { topicId, partitionIndex, leader } = partition
    const key = `${topicId}-${partitionIndex}`
    const epoch = leader?.leaderEpoch ?? -1
    const newestEpoch = Math.max(epoch, this.#newestEpochs.get(key) ?? -1)
    this.#newestEpochs.set(key, newestEpoch)
    return { epoch, newestEpoch }
  }

  #isFenced(share: SharePartition): boolean {
    const { topicId, partitionIndex } = share.partition
    const { epoch, newestEpoch } = this.#epochsOf(share)
    // The stored epoch may be outdated if the coordinator stopped in the same event as its commit.
    return epoch < Math.max(newestEpoch, this.#stored.of(topicId, partitionIndex).leaderEpoch)
  }

  #note(share: SharePartition, type: LockEvent['type'], offset: number, deliveryCount: number) {
    const { topicName: topic, partitionIndex: partition } = share.partition
    const isFenced = type !== 'deliver' && this.#isFenced(share)
    this.events.push({
      type,
      topic,
      partition,
      offset,
      atMs: this.#nowMs(),
      deliveryCount,
      isFenced,
    })
  }

  #locksOf({ store: { state } }: SharePartition): Map<number, Lock> {
    const locks = (state && this.#locks.get(state)) ?? new Map<number, Lock>()
    if (state !== undefined) this.#locks.set(state, locks)
    return locks
  }

  /** A violation must not unwind the broker's stack. */
  #guarded(check: () => void): void {
    try {
      check()
    } catch (error) {
      this.failures.push(error)
    }
  }
}

export function placeKey({ topic, partition, offset }: RecordPlace): string {
  return `${topic}-${partition}@${offset}`
}

function nameOf({ partition }: SharePartition, offset: number): string {
  return placeKey({ topic: partition.topicName, partition: partition.partitionIndex, offset })
}
