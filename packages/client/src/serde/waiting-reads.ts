// Holds locked records or claimed jobs back, in order, until their serdes are prepared.

import { Backoff } from '@klamm/base'
import type { ClientCore } from '../core.ts'
import type { KafkaError } from '../errors.ts'
import { pause } from '../network/retry.ts'
import { isOutage, type Preparing } from './prepare.ts'

export interface ReadsOwner<T> {
  prepare(item: T): Preparing
  /** The item can be deserialized now, unless there is a `failure`, which is permanent. */
  pass(item: T, failure: KafkaError | undefined): void
  /** Returns true if the owner has taken an item that cannot be prepared yet, so others go on. */
  setAside?(item: T, error: KafkaError): boolean
  /** The first item cannot be prepared yet. The owner may take the items and give them back. */
  onOutage(error: KafkaError): void
  /** Items have passed, or the wait has ended. */
  onChange(): void
}

export class WaitingReads<T> implements Disposable {
  readonly #core: ClientCore
  readonly #owner: ReadsOwner<T>
  readonly #backoff: Backoff
  readonly #closed = new AbortController()
  readonly #items: T[] = []
  #isBusy = false

  constructor(core: ClientCore, owner: ReadsOwner<T>) {
    this.#core = core
    this.#owner = owner
    this.#backoff = new Backoff(core.options.retry, core.env.random)
  }

  /** While this is true, the owner should not ask for more items. */
  get isBusy(): boolean {
    return this.#isBusy
  }

  add(item: T): void {
    this.#items.push(item)
    if (!this.#isBusy) this.#advance()
  }

  takeAll(): T[] {
    return this.#items.splice(0)
  }

  [Symbol.dispose](): void {
    this.#closed.abort()
  }

  #advance(): void {
    let passed = 0
    for (const item of this.#items) {
      const preparing = this.#owner.prepare(item)
      if (preparing !== undefined) {
        this.#isBusy = true
        void this.#wait(item, preparing)
        break
      }
      this.#owner.pass(item, undefined)
      passed += 1
    }
    this.#items.splice(0, passed)
  }

  async #wait(item: T, preparing: Promise<unknown>): Promise<void> {
    const { env, scope } = this.#core
    const ends = { signal: this.#closed.signal, closed: scope.signal }
    const hasEnded = (): boolean => ends.signal.aborted || ends.closed.aborted
    const failure = await preparing.then(ignore, (error: KafkaError) => error)
    if (hasEnded()) return
    if (isOutage(failure) && this.#items[0] === item && this.#owner.setAside?.(item, failure)) {
      this.#items.shift()
    } else if (isOutage(failure)) {
      this.#owner.onOutage(failure)
      // The pause rejects only when the reader ends.
      await pause(env.clock, this.#backoff.failed(), ends).catch(ignore)
      if (hasEnded()) return
    } else {
      this.#backoff.succeeded()
      if (this.#items[0] === item) this.#owner.pass(this.#items.shift() as T, failure)
    }
    this.#isBusy = false
    this.#advance()
    this.#owner.onChange()
  }
}

function ignore(): undefined {}
