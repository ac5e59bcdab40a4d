// Sends responses in request order, as the Kafka protocol requires, although a connection's
// requests are processed concurrently.

import { assert, totalBytes } from '@klamm/base'

/** A request's slot in the queue. */
export interface ResponseSlot<Request> {
  readonly request: Request
  chunks: readonly Uint8Array[] | undefined
  isSettled: boolean
  readonly isOrdered: boolean
}

export interface ResponseQueueOptions<Request> {
  /**
   * Whether responses are sent in request order. False between brokers, where a response is sent as
   * soon as it is ready.
   */
  readonly ordered: boolean
  readonly send: (chunks: readonly Uint8Array[]) => void
  /**
   * Called once a request's response is sent. For a request without a response, called once all
   * earlier responses are sent.
   */
  readonly finished: (request: Request) => void
}

/** The type parameter `Request` is the value by which the caller identifies a request. */
export class ResponseQueue<Request> {
  #ordered: boolean
  readonly #options: ResponseQueueOptions<Request>
  #waiting: ResponseSlot<Request>[] = []
  #bytes = 0

  constructor(options: ResponseQueueOptions<Request>) {
    this.#ordered = options.ordered
    this.#options = options
  }

  get size(): number {
    return this.#waiting.length
  }

  /** Bytes of completed responses queued behind earlier requests. */
  get bytes(): number {
    return this.#bytes
  }

  /** Responses to later requests are sent as soon as they are ready. */
  stopOrdering(): void {
    this.#ordered = false
  }

  /** Reserves a slot for a new request. */
  enter(request: Request): ResponseSlot<Request> {
    const slot: ResponseSlot<Request> = {
      request,
      chunks: undefined,
      isSettled: false,
      isOrdered: this.#ordered,
    }
    if (slot.isOrdered) this.#waiting.push(slot)
    return slot
  }

  /** Completes a request. `chunks` is undefined if it has no response (Produce with acks=0). */
  settle(slot: ResponseSlot<Request>, chunks: readonly Uint8Array[] | undefined): void {
    assert(!slot.isSettled, 'a request must get only one response')
    slot.isSettled = true
    if (!slot.isOrdered) {
      this.#sendAndFinish(slot.request, chunks)
      return
    }
    slot.chunks = chunks
    if (chunks !== undefined) this.#bytes += totalBytes(chunks)
    let sent = 0
    for (const next of this.#waiting) {
      if (!next.isSettled) break
      if (next.chunks !== undefined) this.#bytes -= totalBytes(next.chunks)
      this.#sendAndFinish(next.request, next.chunks)
      sent += 1
    }
    if (sent > 0) this.#waiting = this.#waiting.slice(sent)
  }

  /** Drops all queued responses after the connection has closed, and returns their chunks. */
  discard(): Uint8Array[] {
    const dropped = this.#waiting.flatMap(({ chunks }) => chunks ?? [])
    this.#waiting = []
    this.#bytes = 0
    return dropped
  }

  #sendAndFinish(request: Request, chunks: readonly Uint8Array[] | undefined): void {
    if (chunks !== undefined) this.#options.send(chunks)
    this.#options.finished(request)
  }
}
