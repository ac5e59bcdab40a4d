// Holds sends and added jobs back until their serializers are prepared. Writes to one topic start
// in the order of their calls, and a topic that waits does not delay the others.

import { Deadline } from '@klamm/base/env'
import type { ClientCore } from '../core.ts'
import { abortedError, KafkaError } from '../errors.ts'
import { type Preparing, untilPrepared } from './prepare.ts'

export interface Write<T> {
  readonly topics: readonly string[]
  readonly signal: AbortSignal | undefined
  prepare(): Preparing
  /** Called at once if the write has to wait, to copy what the caller may change meanwhile. */
  hold?(): void
  /** Serializes and submits the records, both synchronously. */
  start(): Promise<T>
}

export class WaitingWrites {
  /** The number of writes that have not started. */
  count = 0
  readonly #core: ClientCore
  readonly #timeoutMs: number
  /** By topic: resolves when the last waiting write has started or failed. */
  readonly #tails = new Map<string, Promise<void>>()
  #abandoned = new AbortController()
  #stalled: (() => Preparing) | undefined

  constructor(core: ClientCore, timeoutMs: number) {
    this.#core = core
    this.#timeoutMs = timeoutMs
  }

  /** Resolves when the writes so far have started or failed. */
  get started(): Promise<unknown> {
    return Promise.all(this.#tails.values())
  }

  /** Starts the write at once if it can. Rejects with ERR_DELIVERY_TIMEOUT if it waits too long. */
  run<T>(write: Write<T>): Promise<T> {
    const { topics, signal } = write
    const earlier = topics.flatMap(topic => this.#tails.get(topic) ?? [])
    const first = earlier.length === 0 ? write.prepare() : undefined
    if (earlier.length === 0 && first === undefined) return write.start()
    write.hold?.()
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const deadlineMs = this.#core.env.clock.monotonicMs() + this.#timeoutMs
    const abandoned = this.#abandoned.signal
    const onAbort = (): void => reject(abortedError(signal as AbortSignal))
    signal?.addEventListener('abort', onAbort)
    const turn = async (): Promise<void> => {
      // Earlier writes have earlier deadlines, so this wait needs no timer.
      if (first === undefined) await Promise.all(earlier)
      const isOver = abandoned.aborted || signal?.aborted === true
      const preparing = first ?? (isOver ? undefined : write.prepare())
      if (preparing !== undefined) await this.#prepared(write, preparing, deadlineMs, abandoned)
      if (abandoned.aborted) throw abandoned.reason
      if (signal?.aborted === true) throw abortedError(signal)
      signal?.removeEventListener('abort', onAbort)
      write.start().then(resolve, reject)
    }
    const tail = turn()
      .catch(reject)
      .then(() => {
        this.count -= 1
        signal?.removeEventListener('abort', onAbort)
        for (const topic of topics) if (this.#tails.get(topic) === tail) this.#tails.delete(topic)
      })
    this.count += 1
    for (const topic of topics) this.#tails.set(topic, tail)
    return promise
  }

  /** Fails the writes that are waiting now. */
  abandon(cause: KafkaError): void {
    if (this.count === 0) return
    this.#abandoned.abort(cause)
    this.#abandoned = new AbortController()
  }

  /**
   * If the last write that waited was cut short, waits until it could be prepared, however long
   * that takes, and resolves with true.
   */
  async recover(signal: AbortSignal): Promise<boolean> {
    const prepare = this.#stalled
    this.#stalled = undefined
    const first = prepare?.()
    // A permanent failure is reported by the next write.
    if (prepare && first) await untilPrepared(this.#core, first, prepare, { signal }).catch(ignore)
    return prepare !== undefined
  }

  async #prepared(
    { topics, prepare, signal }: Write<unknown>,
    first: Promise<unknown>,
    deadlineMs: number,
    abandoned: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#core.env
    const leftMs = Math.min(Math.max(0, deadlineMs - clock.monotonicMs()), maxTimerMs)
    const parent = signal === undefined ? abandoned : AbortSignal.any([abandoned, signal])
    using deadline = new Deadline(clock, leftMs, 'preparing a serializer', parent)
    let last: KafkaError | undefined
    const onRetry = (error: KafkaError): void => {
      last = error
    }
    this.#stalled = prepare
    try {
      await untilPrepared(this.#core, first, prepare, { signal: deadline.signal, onRetry })
      this.#stalled = undefined
    } catch (error) {
      if (parent.aborted) return
      if (!deadline.signal.aborted) {
        this.#stalled = undefined
        throw error
      }
      const why = last?.message ?? `a serializer for ${topics.join(', ')} is not prepared yet`
      const message = `nothing was sent within ${this.#timeoutMs} ms: ${why}`
      throw new KafkaError('ERR_DELIVERY_TIMEOUT', message, { cause: last?.cause })
    }
  }
}

const maxTimerMs = 2 ** 31 - 1

function ignore(): void {}
