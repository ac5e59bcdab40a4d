// A private network between the threads of one process, used between brokers and from in-process
// clients to brokers. Each stream is a MessagePort of its own (port-stream.ts), obtained through a
// hub in the parent (port-hub.ts).

import type { MessagePort } from 'node:worker_threads'
import {
  type Address,
  addressText,
  type ByteStream,
  type Listener,
  type Network,
  NetworkError,
} from '../env/index.ts'
import type { HubMessage, HubRequest } from './port-hub.ts'
import { PortStream } from './port-stream.ts'

interface Pending {
  readonly done: (port: MessagePort | undefined) => void
  readonly fail: (error: NetworkError) => void
  readonly refusal: NetworkError
}

type OnStream = (stream: ByteStream) => void

/**
 * A `Network` that connects the threads of one process through MessagePorts. It supports only
 * addresses of kind `peer`. When a thread exits, all of its connections close at the remote end.
 */
export class PortNetwork implements Network, AsyncDisposable {
  readonly #control: MessagePort
  readonly #pending = new Map<number, Pending>()
  readonly #listening = new Map<number, OnStream>()
  #nextRequest = 1
  #isClosed = false

  /** Takes ownership of `control`, which comes from `PortHub.attach`. */
  constructor(control: MessagePort) {
    this.#control = control
    control.on('message', (message: HubMessage) => this.#onMessage(message))
    control.on('close', () => this.#onHubGone())
    this.#keepAlive()
  }

  async listen(address: Address, onStream: OnStream): Promise<Listener> {
    const brokerId = brokerOf(address)
    const text = addressText(address)
    const refusal = new NetworkError('addressInUse', `address ${text} is already in use`)
    if (this.#listening.has(brokerId)) throw refusal
    // Store `onStream` before asking the parent thread to register the listener: the first
    // connection may arrive together with the parent's confirmation.
    this.#listening.set(brokerId, onStream)
    try {
      await this.#request('listen', brokerId, refusal)
    } catch (error) {
      this.#listening.delete(brokerId)
      this.#keepAlive()
      throw error
    }
    return { address, close: () => this.#unlisten(brokerId, onStream) }
  }

  async connect(address: Address, signal?: AbortSignal): Promise<ByteStream> {
    const brokerId = brokerOf(address)
    signal?.throwIfAborted()
    const text = addressText(address)
    const refusal = new NetworkError('refused', `connection refused by ${text}`)
    const response = this.#request('connect', brokerId, refusal)
    const port = await (signal === undefined ? response : unlessAborted(response, signal))
    if (port === undefined) throw refusal
    return new PortStream(port, text)
  }

  /** Stops accepting and making connections. Open streams stay open. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isClosed) return
    this.#onHubGone()
    this.#control.close()
  }

  async #unlisten(brokerId: number, onStream: OnStream): Promise<void> {
    if (this.#listening.get(brokerId) !== onStream) return
    this.#listening.delete(brokerId)
    this.#keepAlive()
    if (this.#isClosed) return
    // Wait until the parent thread has removed the listener, so that later connections are refused.
    const hubClosed = new NetworkError('closed', 'the in-process network is already closed')
    await this.#request('unlisten', brokerId, hubClosed)
  }

  #request(
    kind: HubRequest['kind'],
    brokerId: number,
    refusal: NetworkError,
  ): Promise<MessagePort | undefined> {
    if (this.#isClosed) throw new NetworkError('unreachable', 'the in-process network is closed')
    const { promise, resolve, reject } = Promise.withResolvers<MessagePort | undefined>()
    const request = this.#nextRequest++
    this.#pending.set(request, { done: resolve, fail: reject, refusal })
    this.#keepAlive()
    this.#control.postMessage({ kind, request, brokerId } satisfies HubRequest)
    return promise
  }

  #onMessage(message: HubMessage): void {
    if (message.kind === 'accept') {
      const onStream = this.#listening.get(message.brokerId)
      if (onStream === undefined) message.port.close()
      else onStream(new PortStream(message.port, message.from))
      return
    }
    const pending = this.#pending.get(message.request)
    this.#pending.delete(message.request)
    this.#keepAlive()
    if (message.kind === 'refused') pending?.fail(pending.refusal)
    else pending?.done(message.kind === 'connected' ? message.port : undefined)
  }

  #onHubGone(): void {
    this.#isClosed = true
    this.#listening.clear()
    const gone = new NetworkError('unreachable', 'the in-process network has been closed')
    for (const pending of this.#pending.values()) pending.fail(gone)
    this.#pending.clear()
  }

  /** As with sockets, only listeners and pending requests keep the thread alive. */
  #keepAlive(): void {
    if (this.#pending.size > 0 || this.#listening.size > 0) this.#control.ref()
    else this.#control.unref()
  }
}

function brokerOf(address: Address): number {
  if (address.kind === 'peer') return address.brokerId
  throw new NetworkError('unreachable', `${addressText(address)} is not a peer address`)
}

/**
 * Resolves to the port unless the signal aborts first. A port that arrives after the abort is
 * closed.
 */
function unlessAborted(
  response: Promise<MessagePort | undefined>,
  signal: AbortSignal,
): Promise<MessagePort | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<MessagePort | undefined>()
  const onAbort = (): void => {
    reject(signal.reason)
    response.then(
      port => port?.close(),
      () => {},
    )
  }
  signal.addEventListener('abort', onAbort, { once: true })
  response.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  return promise
}
