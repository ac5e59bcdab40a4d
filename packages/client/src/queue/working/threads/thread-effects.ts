// The state and the enqueued jobs of a handler in a thread. The thread gets the state with its job,
// and sends its calls when the handler has returned, so that an interrupted run leaves none.

import type { Serde } from '../../../serde/serde.ts'
import { definedOf } from '../../definitions/definitions.ts'
import { type ErrorFields, errorFields, errorWith } from '../../errors/thrown.ts'
import { copyable } from '../copyable.ts'
import { type EffectCall, type EffectHost, noStateError } from '../handler-effects.ts'

export interface ThreadState {
  readonly value?: unknown
  /** Why the value cannot be read. */
  readonly error?: ErrorFields
}

/** In the worker's own thread. */
export function stateOf(host: EffectHost, serde?: Serde<unknown>): ThreadState {
  try {
    return { value: host.read(serde) }
  } catch (error) {
    return { error: errorFields(error) }
  }
}

/** In the worker's own thread. Throws for the first call that is invalid. */
export function applyCalls(host: EffectHost, calls: readonly EffectCall[]): void {
  for (const [method, ...args] of calls) Reflect.apply(host[method], host, args)
}

export class RecordedEffects implements EffectHost {
  readonly #enqueued: EffectCall[] = []
  #change: EffectCall | undefined
  /** Undefined if the queue has no state. */
  #state: ThreadState | undefined

  constructor(state: ThreadState | undefined) {
    this.#state = state
  }

  get calls(): EffectCall[] {
    return this.#change === undefined ? this.#enqueued : [this.#change, ...this.#enqueued]
  }

  read(): unknown {
    if (this.#state === undefined) throw noStateError()
    if (this.#state.error !== undefined) throw errorWith(this.#state.error)
    return this.#state.value
  }

  set(value: unknown, options: unknown): void {
    this.#record(['set', copyable(value), copyable(options)], copyable(value))
  }

  delete(): void {
    this.#record(['delete'], undefined)
  }

  enqueue(...[queue, name, data, options]: Parameters<EffectHost['enqueue']>): void {
    const target = typeof queue === 'object' && !definedOf(queue) ? queue?.name : queue
    this.#enqueued.push(['enqueue', target, name, copyable(data), copyable(options)])
  }

  #record(change: EffectCall, value: unknown): void {
    if (this.#state === undefined) throw noStateError()
    this.#change = change
    this.#state = { value }
  }
}
