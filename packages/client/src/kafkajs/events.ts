// The emitter of instrumentation events for producers, consumers and admin clients.

import type { Clock } from '@klamm/base/env'
import { KafkaJSNonRetriableError } from './errors.ts'
import type { InstrumentationEvent } from './event-payloads.ts'
import type { Logger } from './logger.ts'

/** The result of `on`: a function that removes the listener. */
export type RemoveInstrumentationEventListener<_T> = () => void

type Listener = (event: never) => unknown

/** `P` maps event names to payloads. */
export class Events<P extends object> {
  readonly #names: Readonly<Record<string, keyof P & string>>
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #listeners = new Map<string, Set<Listener>>()
  #count = 0

  constructor(names: Readonly<Record<string, keyof P & string>>, clock: Clock, logger: Logger) {
    this.#names = names
    this.#clock = clock
    this.#logger = logger
  }

  /**
   * Returns a function that removes the listener. Throws KafkaJSNonRetriableError for an unknown
   * event.
   */
  on<E extends keyof P & string>(
    name: E,
    listener: (event: InstrumentationEvent<P[E]>) => void,
  ): RemoveInstrumentationEventListener<E> {
    if (!Object.values(this.#names).includes(name)) {
      const known = Object.values(this.#names).join(', ')
      throw new KafkaJSNonRetriableError(`event name must be one of ${known}, got ${name}`)
    }
    const listeners = this.#listeners.getOrInsert(name, new Set())
    // A listener added twice is called twice, as in KafkaJS.
    const own: Listener = event => listener(event)
    listeners.add(own)
    return () => listeners.delete(own)
  }

  has(name: keyof P & string): boolean {
    return (this.#listeners.get(name)?.size ?? 0) > 0
  }

  /** Errors thrown by listeners are logged and otherwise ignored. */
  emit<E extends keyof P & string>(name: E, payload: P[E]): void {
    const listeners = this.#listeners.get(name)
    if (listeners === undefined || listeners.size === 0) return
    const event = { id: this.#count++, type: name, timestamp: this.#clock.wallMs(), payload }
    const failed = (error: unknown): void => {
      this.#logger.error('an event listener threw', { eventName: name, error: String(error) })
    }
    for (const listener of [...listeners]) {
      try {
        const result = listener(event as never)
        if (result instanceof Promise) result.catch(failed)
      } catch (error) {
        failed(error)
      }
    }
  }
}
