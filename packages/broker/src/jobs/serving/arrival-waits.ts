// Lets a request wait for the jobs that are still on their way between a queue's partitions, so
// that what a user does after an acknowledgement cannot overtake them. The wait is short: those
// jobs are stored already, and one partition that is down must not hold up the others.

import { Notifier } from '@klamm/base/env'
import { hasGot, isDelivered, uncheckedIds } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import type { LeaderPart, StoreLeader } from './store-leader.ts'

const maxWaitMs = 2_000

export class ArrivalWaits implements LeaderPart {
  readonly #leader: StoreLeader
  readonly #changed: Notifier
  /** The condition of a wait that has timed out. Nothing waits until it holds. */
  #overdue: ((store: Store) => boolean) | undefined

  constructor(leader: StoreLeader) {
    this.#leader = leader
    this.#changed = new Notifier(leader.clock)
  }

  /**
   * Resolves when the jobs that this partition has got so far are admitted `here`, or also have
   * reached the other partitions. Undefined if there is nothing to wait for. Never rejects.
   */
  whenAdmitted(where: 'here' | 'anywhere'): Promise<void> | undefined {
    const { store, partition, hasNews } = this.#leader
    if (store.rules.partitionCount === 1) return undefined
    if (!hasNews && store.meta.outbox === 0) return undefined
    if (this.#overdue !== undefined && !this.#holds(this.#overdue)) return undefined
    this.#overdue = undefined
    const { logEndOffset } = partition.log
    let sequence: number | undefined
    const isDone = ({ meta }: Store): boolean => {
      if (meta.intakeOffset < logEndOffset) return false
      sequence ??= meta.message
      return (
        hasGot(store, uncheckedIds, sequence) && (where === 'here' || isDelivered(store, sequence))
      )
    }
    return this.#holds(isDone) ? undefined : this.#wait(isDone)
  }

  beforeCommit(): void {
    this.#changed.notify()
  }

  step(): undefined {}

  close(): void {
    this.#changed.notify()
  }

  async #wait(isDone: (store: Store) => boolean): Promise<void> {
    const { clock } = this.#leader
    const endMs = clock.monotonicMs() + maxWaitMs
    while (clock.monotonicMs() < endMs) {
      await this.#changed.wait(Math.max(1, Math.ceil(endMs - clock.monotonicMs())))
      if (this.#holds(isDone)) return
    }
    this.#overdue = isDone
  }

  /** True if the store has another leader, or has failed. */
  #holds(condition: (store: Store) => boolean): boolean {
    try {
      return this.#leader.view(condition)
    } catch {
      return true
    }
  }
}
