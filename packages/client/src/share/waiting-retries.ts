// Holds a share consumer's failed messages until their next attempt. They keep their locks, so the
// group's limit on locks bounds their number, but they occupy no handler slot.

import type { Timer } from '@klamm/base/env'
import { type RetryPolicy, retryWaitMs } from '../consumer/delivery/retry-policy.ts'
import type { ClientEnv } from '../env.ts'
import type { MessageLock } from './share-message.ts'

export class WaitingRetries {
  readonly #env: ClientEnv
  readonly #policy: RetryPolicy
  readonly #onDue: () => void
  readonly #failures = new WeakMap<MessageLock, number>()
  readonly #timers = new Map<MessageLock, Timer>()
  readonly #due = new Set<MessageLock>()

  constructor(env: ClientEnv, policy: RetryPolicy, onDue: () => void) {
    this.#env = env
    this.#policy = policy
    this.#onDue = onDue
  }

  /** Returns false if that was the last attempt. */
  failed(lock: MessageLock, error: unknown): boolean {
    const { clock, random } = this.#env
    const failures = (this.#failures.get(lock) ?? 0) + 1
    const waitMs = retryWaitMs(this.#policy, failures, error, clock.wallMs(), random)
    if (waitMs === undefined) return false
    this.#failures.set(lock, failures)
    const timer = clock.setTimer(waitMs, () => {
      this.#due.add(lock)
      this.#onDue()
    })
    this.#timers.set(lock, timer)
    return true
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
