// Lets a client in the cluster's own process reach the brokers without sockets. When the client
// connects to a broker's advertised address, it gets an in-memory connection to that broker.

import {
  type Address,
  addressText,
  type ByteStream,
  type Listener,
  type Network,
  NetworkError,
} from '@klamm/base/env'

/**
 * The `Network` used by a client that runs in the cluster's own process. It maps a broker's
 * advertised address to the broker id, and connects to that broker without a socket.
 */
export class InProcessNetwork implements Network {
  readonly #inProcessNetwork: Network
  readonly #brokerIdAt: (address: Address) => number | undefined

  constructor(network: Network, brokerIdAt: (address: Address) => number | undefined) {
    this.#inProcessNetwork = network
    this.#brokerIdAt = brokerIdAt
  }

  async listen(address: Address): Promise<Listener> {
    throw new NetworkError('unreachable', `a client cannot listen on ${addressText(address)}`)
  }

  async connect(address: Address, signal?: AbortSignal): Promise<ByteStream> {
    const brokerId = this.#brokerIdAt(address)
    if (brokerId !== undefined)
      return this.#inProcessNetwork.connect({ kind: 'peer', brokerId }, signal)
    throw new NetworkError('refused', `this cluster has no broker at ${addressText(address)}`)
  }
}
