// Continuously reads one partition, starting at a given offset. The reader has its own
// `ClientCore`, because its long-polling fetches would delay the other fetches of a core.

import { Notifier } from '@klamm/base/env'
import type { StoredRecord } from '@klamm/protocol'
import type { TopicPartition } from '../../../admin/leaders.ts'
import type { ClientCore } from '../../../core.ts'
import { KafkaError } from '../../../errors.ts'
import { retrying } from '../../../network/retry.ts'
import { readPage } from '../../cluster/log-reader.ts'
import { hasCode } from '../../errors/errors.ts'

const longPollMs = 5_000

export interface TailListener {
  onRecord(record: StoredRecord): void
  /** Called when reading has stopped because of an error that a retry cannot fix. */
  onFailure(error: unknown): void
}

export class Tail implements AsyncDisposable {
  readonly #core: ClientCore
  readonly #at: TopicPartition
  readonly #listener: TailListener
  readonly #advanced: Notifier
  #position: number
  #failure: unknown

  /** Takes ownership of `core`. */
  constructor(core: ClientCore, at: TopicPartition, offset: number, listener: TailListener) {
    this.#core = core
    this.#at = at
    this.#position = offset
    this.#listener = listener
    this.#advanced = new Notifier(core.env.clock)
  }

  /** The next offset to read. */
  get position(): number {
    return this.#position
  }

  start(): void {
    this.#core.scope.spawn(`reading ${this.#at.topic}`, async closed => {
      try {
        await this.#follow(closed)
      } catch (error) {
        this.#failure = error
        if (!closed.aborted) this.#listener.onFailure(error)
      }
      this.#failure ??= new KafkaError('ERR_CLOSED', 'the client was closed')
      this.#advanced.notify()
    })
  }

  /** Resolves when the records before `offset` have been passed to the listener. */
  async reached(offset: number): Promise<void> {
    while (this.#position < offset) {
      if (this.#failure !== undefined) throw this.#failure
      await this.#advanced.wait(undefined, this.#core.scope.signal)
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#core[Symbol.asyncDispose]()
  }

  async #follow(closed: AbortSignal): Promise<void> {
    const core = this.#core
    let request = new AbortController()
    await retrying(core.env, { closed }, () => core.metadata.topic(this.#at.topic))
    // Abort the fetch when the metadata changes: a fetch from a leader that has stopped responding
    // would otherwise wait until it times out.
    using watch = core.metadata.watch([this.#at.topic], { looksForMissing: false })
    watch.onChange(() => request.abort())
    const isRetriable = (error: unknown): boolean =>
      hasCode(error, 'ERR_ABORTED') || (KafkaError.is(error) && error.retriable)
    while (!closed.aborted) {
      const page = await retrying(core.env, { closed, isRetriable }, () => {
        request = new AbortController()
        return readPage(core, this.#at, this.#position, longPollMs, request.signal)
      })
      if (closed.aborted) return
      for (const record of page.records) this.#listener.onRecord(record)
      this.#position = page.nextOffset
      this.#advanced.notify()
    }
  }
}
