// An in-memory Network for brokers and clients that run in the same thread. As with a socket, bytes
// are copied and delivered in a later event loop iteration, never synchronously.

import { addressText } from './address.ts'
import type { Clock } from './clock.ts'
import { NetworkError } from './errors.ts'
import { LocalStream } from './local-stream.ts'
import type { Address, ByteStream, Listener, Network } from './network.ts'

type OnStream = (stream: ByteStream) => void

/**
 * Connects only to listeners of this instance. Accepts any kind of address; TCP ports are virtual.
 */
export class LocalNetwork implements Network {
  readonly #clock: Clock
  readonly #listening = new Map<string, OnStream>()
  #nextPort = 1
  #nextConnection = 1

  /** Deliveries are scheduled with zero-delay timers on `clock`. */
  constructor(clock: Clock) {
    this.#clock = clock
  }

  async listen(requested: Address, onStream: OnStream): Promise<Listener> {
    const isAnyPort = requested.kind === 'tcp' && requested.port === 0
    const address = isAnyPort ? { ...requested, port: this.#freePort(requested.host) } : requested
    const key = addressText(address)
    if (this.#listening.has(key)) {
      throw new NetworkError('addressInUse', `address ${key} is already in use`)
    }
    this.#listening.set(key, onStream)
    return {
      address,
      close: async () => {
        if (this.#listening.get(key) === onStream) this.#listening.delete(key)
      },
    }
  }

  async connect(address: Address, signal?: AbortSignal): Promise<ByteStream> {
    await this.#clock.sleep(0, signal)
    const key = addressText(address)
    const onStream = this.#listening.get(key)
    if (onStream === undefined) throw new NetworkError('refused', `connection refused by ${key}`)
    const { near, far } = LocalStream.pair(this.#clock, key, `local:${this.#nextConnection++}`)
    onStream(far)
    return near
  }

  #freePort(host: string): number {
    for (let tries = 0; tries < 65_535; tries++) {
      const port = this.#nextPort
      this.#nextPort = (port % 65_535) + 1
      if (!this.#listening.has(addressText({ kind: 'tcp', host, port }))) return port
    }
    throw new NetworkError('addressInUse', `no free port on ${host}`)
  }
}
