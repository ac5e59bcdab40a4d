// The Unix sockets that are used when each broker runs in a child process. Each broker listens on
// two sockets: one for other brokers, and one for clients in the parent process. All sockets are in
// one directory.

import { join } from 'node:path'
import {
  type Address,
  addressText,
  type ByteStream,
  type Listener,
  type Network,
  NetworkError,
} from '@klamm/base/env'
import { SocketNetwork } from '@klamm/base/node'
import { enlargeWhenFull } from './send-buffer.ts'

export function brokerSockets(directory: string) {
  const at = (kind: string) => (brokerId: number) =>
    ({ kind: 'unix', path: join(directory, `${brokerId}.${kind}`) }) as const
  const peers = new PeerSockets(at('peers'), new SocketNetwork({ onSocket: enlargeWhenFull }))
  return { peers, clients: new PeerSockets(at('clients')) }
}

/** A network that maps each `peer` address to a socket address with `addressOf`. */
export class PeerSockets implements Network {
  readonly #sockets: Network
  readonly #addressOf: (brokerId: number) => Address | undefined

  constructor(
    addressOf: (brokerId: number) => Address | undefined,
    sockets: Network = new SocketNetwork(),
  ) {
    this.#addressOf = addressOf
    this.#sockets = sockets
  }

  async listen(address: Address, onStream: (stream: ByteStream) => void): Promise<Listener> {
    return this.#sockets.listen(this.#socketOf(address), onStream)
  }

  async connect(address: Address, signal?: AbortSignal): Promise<ByteStream> {
    return this.#sockets.connect(this.#socketOf(address), signal)
  }

  #socketOf(address: Address): Address {
    const socket = address.kind === 'peer' ? this.#addressOf(address.brokerId) : undefined
    if (socket !== undefined) return socket
    throw new NetworkError('unreachable', `no address is known for ${addressText(address)}`)
  }
}
