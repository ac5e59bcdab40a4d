// Decides what follows a share consumer's failed attempt, and holds the messages that wait for the
// next one. They keep their locks, so the group's limit on locks bounds their number, but they
// occupy no handler slot. See docs/internals/design/share-groups.md#failed-records.

import type { Timer } from '@klamm/base/env'
import { type RetryPolicy, retryWaitMs } from '../consumer/delivery/retry-policy.ts'
import type { ClientCore } from '../core.ts'
import type { Acknowledgement } from './core/acquisition.ts'
import { DeadLetterLookup } from './dead-letter-lookup.ts'
import { failureAcknowledgement, type MessageLock } from './share-message.ts'

export interface RetryOptions {
  readonly core: ClientCore
  readonly groupId: string
  /** Undefined without the option `attempts`. */
  readonly policy: RetryPolicy | undefined
  /** A Klamm broker backs off by itself, and discards no record that was only released. */
  readonly isKlamm: () => boolean
  readonly onDue: () => void
}

/** The same delays as a Klamm broker's. */
const endless: RetryPolicy = { attempts: Infinity, delayMs: 1_000, maxDelayMs: 60_000, jitter: 0.2 }

export class WaitingRetries {
  readonly #options: RetryOptions
  readonly #deadLetters: DeadLetterLookup
  readonly #failures = new WeakMap<MessageLock, number>()
  readonly #timers = new Map<MessageLock, Timer>()
  readonly #due = new Set<MessageLock>()

  constructor(options: RetryOptions) {
    this.#options = options
    this.#deadLetters = new DeadLetterLookup(options.core, options.groupId)
  }

  /**
   * Returns the acknowledgement to send, or undefined if the lock waits here. `readAgain` is the
   * next attempt of a record that has not become a message.
   */
  failed(lock: MessageLock, error: unknown, readAgain?: () => void): Acknowledgement | undefined {
    const { core, isKlamm } = this.#options
    const { clock, random } = core.env
    const policy = readAgain === undefined ? this.#options.policy : undefined
    if (isKlamm() && policy === undefined) return failureAcknowledgement('release', error)
    if (!isKlamm()) this.#deadLetters.refresh()
    const failures = (this.#failures.get(lock) ?? 0) + 1
    this.#failures.set(lock, failures)
    let waitMs = policy && retryWaitMs(policy, failures, error, clock.wallMs(), random)
    const isLast = policy !== undefined && waitMs === undefined
    const rejection = { ...failureAcknowledgement('reject', error), needsDeadLetter: true }
    if (isLast && (isKlamm() || this.#deadLetters.hasTopic)) return rejection
    const earlier = policy === undefined ? lock.deliveryCount - 1 : 0
    waitMs ??= retryWaitMs(endless, earlier + failures, undefined, clock.wallMs(), random) ?? 0
    const timer = clock.setTimer(waitMs, () => {
      const isForBroker = this.#deadLetters.hasTopic && (isLast || policy === undefined)
      if (isForBroker) lock.owner.acknowledge(lock, isLast ? rejection : { type: 'release' })
      else if (readAgain === undefined) this.#due.add(lock)
      else {
        this.remove(lock)
        readAgain()
      }
      this.#options.onDue()
    })
    this.#timers.set(lock, timer)
    return undefined
  }

  takeDue(): MessageLock | undefined {
    const [lock] = this.#due
    if (lock !== undefined) this.remove(lock)
    return lock
  }

  takeAll(): MessageLock[] {
    const locks = [...this.#timers.keys()]
    for (const lock of locks) this.remove(lock)
    return locks
  }

  remove(lock: MessageLock): void {
    this.#timers.get(lock)?.cancel()
    this.#timers.delete(lock)
    this.#due.delete(lock)
  }
}
