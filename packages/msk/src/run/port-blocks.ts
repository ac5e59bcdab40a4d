// Finds and reserves a block of free ports for each cluster, see model/ports.ts.

import { createServer, type Server } from 'node:net'
import { badRequest } from '../errors.ts'
import { brokerHost, portsPerCluster, reservationPort } from '../model/ports.ts'

/** The maximum number of port blocks to try when allocating ports for a new cluster. */
const maxBlocks = 60

export class PortBlocks implements AsyncDisposable {
  readonly #lowestPort: number
  /**
   * The listening socket that reserves each block of ports, keyed by the block's first port.
   * Undefined if another process has reserved the block.
   */
  readonly #blocks = new Map<number, Promise<Server | undefined>>()

  constructor(lowestPort: number) {
    this.#lowestPort = lowestPort
  }

  /**
   * Reserves the lowest free block of ports and returns its first port. Throws ApiError if no block
   * is free.
   */
  async allocate(): Promise<number> {
    const end = Math.min(this.#lowestPort + maxBlocks * portsPerCluster, 65_536)
    for (let first = this.#lowestPort; first + portsPerCluster <= end; first += portsPerCluster) {
      if (this.#isTaken(first)) continue
      if ((await this.reserve(first)) && (await isFree(first))) return first
      await this.release(first)
    }
    throw badRequest(
      `there are no ${portsPerCluster} consecutive free ports between ${this.#lowestPort} and ` +
        `${end - 1}; start the server with another --broker-port`,
    )
  }

  /**
   * Reserves the block of ports that starts at `firstPort`. Resolves with false if another process
   * has reserved the block.
   */
  async reserve(firstPort: number): Promise<boolean> {
    const server = this.#blocks.get(firstPort) ?? listen(reservationPort(firstPort))
    this.#blocks.set(firstPort, server)
    return (await server) !== undefined
  }

  async release(firstPort: number): Promise<void> {
    await close(await this.#blocks.get(firstPort))
    this.#blocks.delete(firstPort)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#blocks.keys()].map(first => this.release(first)))
  }

  /**
   * Whether the block of ports that starts at `firstPort` overlaps a block in `#blocks`. A partial
   * overlap is possible, because stored clusters may have been created with a different
   * `--broker-port`.
   */
  #isTaken(firstPort: number): boolean {
    return [...this.#blocks.keys()].some(each => Math.abs(each - firstPort) < portsPerCluster)
  }
}

async function isFree(firstPort: number): Promise<boolean> {
  for (let port = firstPort; port < firstPort + portsPerCluster; port++) {
    if (port === reservationPort(firstPort)) continue
    const server = await listen(port)
    if (server === undefined) return false
    await close(server)
  }
  return true
}

/** Listens on `port`. Resolves with undefined if the port cannot be opened. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise(resolve => {
    const server = createServer(socket => socket.destroy()).unref()
    server.on('error', () => resolve(undefined))
    server.listen({ port, host: brokerHost, exclusive: true }, () => resolve(server))
  })
}

async function close(server: Server | undefined): Promise<void> {
  if (server !== undefined) await new Promise(resolve => server.close(resolve))
}
