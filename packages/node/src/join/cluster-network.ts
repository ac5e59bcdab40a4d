// The network of clients that reach a cluster through its peer ports, as guests. It looks behind
// the entries of `join` for a member, and talks only to the members of one cluster.

import type { Random } from '@klamm/base'
import {
  type Address,
  addressText,
  type ByteStream,
  type Clock,
  type Listener,
  type Network,
  NetworkError,
  untilAborted,
} from '@klamm/base/env'
import { networkError } from '@klamm/base/node'
import { generationInMemory } from '../directory/generation.ts'
import { Fence, type GenerationCheck } from '../peers/fence.ts'
import { type GuestReply, type TcpAddress, visit } from '../peers/guest.ts'
import type { ResolveAll } from './addresses.ts'

export interface ClusterNetworkOptions {
  /** The network with the peers' authentication. */
  readonly sockets: Network
  readonly resolve: ResolveAll
  readonly clock: Clock
  readonly random: Random
  /** The addresses whose names may stand for many instances. */
  readonly join: readonly TcpAddress[]
  /** Default: the first cluster that is met. */
  readonly clusterId?: string | undefined
  /** Default: the first generation that is met, and then any that was recovered from it. */
  readonly fence?: GenerationCheck | undefined
}

/** If an address has neither answered nor failed after this many ms, the next is tried too. */
const nextAddressMs = 200

/** The most failures that an error message lists. */
const maxListedErrors = 3

export class ClusterNetwork implements Network {
  readonly #options: ClusterNetworkOptions
  readonly #join: ReadonlySet<string>
  #clusterId: string | undefined
  readonly #fence: GenerationCheck
  #hasMet = false

  constructor(options: ClusterNetworkOptions) {
    this.#options = options
    this.#join = new Set(options.join.map(addressText))
    this.#clusterId = options.clusterId
    this.#fence = options.fence ?? new Fence(generationInMemory(), true)
  }

  /** Undefined until a member has answered. */
  get clusterId(): string | undefined {
    return this.#clusterId
  }

  /** Whether a member has accepted our credentials. */
  get hasMet(): boolean {
    return this.#hasMet
  }

  async listen(address: Address): Promise<Listener> {
    throw new NetworkError('unreachable', `a client cannot listen on ${addressText(address)}`)
  }

  async connect(address: Address, signal?: AbortSignal): Promise<ByteStream> {
    try {
      if (address.kind === 'tcp' && this.#join.has(addressText(address)))
        return await this.#connectToAny(await this.#addressesOf(address, signal), signal)
      return await this.#connectToMember(address, signal)
    } catch (error) {
      // Clients do not retry after a TLS error. But once our credentials have been accepted, such
      // an error means that the address has passed to something else.
      if (!(error instanceof NetworkError) || (error.code === 'tls' && !this.#hasMet)) throw error
      if (error.code !== 'tls' && error.code !== 'closed') throw error
      throw new NetworkError('unreachable', error.message, { cause: error })
    }
  }

  async #addressesOf(entry: TcpAddress, signal: AbortSignal | undefined): Promise<TcpAddress[]> {
    const { resolve, random } = this.#options
    signal?.throwIfAborted()
    const found = resolve(entry.host).catch((error: unknown) => {
      throw networkError(error, `looking up ${addressText(entry)}`, 'unreachable')
    })
    const hosts = await untilAborted(found, signal)
    if (hosts.length === 0) throw new NetworkError('unreachable', `${entry.host} has no address`)
    return hosts
      .map(host => ({ host, order: random.float() }))
      .sort((a, b) => a.order - b.order)
      .map(({ host }) => ({ ...entry, host }))
  }

  #connectToAny(addresses: TcpAddress[], signal: AbortSignal | undefined): Promise<ByteStream> {
    signal?.throwIfAborted()
    const { promise, resolve, reject } = Promise.withResolvers<ByteStream>()
    const over = new AbortController()
    const onAbort = (): void => reject(signal?.reason)
    const errors: unknown[] = []
    const waiting = [...addresses]
    // Each attempt has its own signal, because Node warns of many listeners on one.
    const attempts: AbortController[] = []
    const tryNext = (): void => {
      const address = waiting.pop()
      if (address === undefined || over.signal.aborted) return
      timer.cancel()
      timer = this.#options.clock.setTimer(nextAddressMs, tryNext)
      const attempt = new AbortController()
      attempts.push(attempt)
      this.#connectToMember(address, attempt.signal).then(
        stream => {
          if (over.signal.aborted || signal?.aborted) return stream.destroy()
          over.abort()
          resolve(stream)
        },
        (error: unknown) => {
          if (errors.push(error) < addresses.length) tryNext()
          else reject(combined(errors))
        },
      )
    }
    let timer = this.#options.clock.setTimer(nextAddressMs, tryNext)
    signal?.addEventListener('abort', onAbort)
    tryNext()
    return promise.finally(() => {
      over.abort()
      timer.cancel()
      signal?.removeEventListener('abort', onAbort)
      for (const attempt of attempts) attempt.abort()
    })
  }

  async #connectToMember(address: Address, signal: AbortSignal | undefined): Promise<ByteStream> {
    const { sockets, clock } = this.#options
    const { stream, reply } = await visit({ sockets, clock }, address, { wants: 'client' }, signal)
    const problem = this.#admit(reply)
    if (problem === undefined) return stream
    stream.destroy()
    throw new NetworkError('unreachable', `${addressText(address)} ${problem}`)
  }

  /** Returns why the instance is not one to talk to. */
  #admit(reply: GuestReply): string | undefined {
    if (reply.kind === 'newcomer') return 'has not joined a cluster yet'
    this.#clusterId ??= reply.clusterId
    if (reply.clusterId !== this.#clusterId)
      return `belongs to cluster ${reply.clusterId}, expected ${this.#clusterId}`
    const problem = this.#fence.check(reply)
    if (problem !== undefined) return problem
    this.#hasMet = true
    return undefined
  }
}

/** Instances without a disk refuse connections, so a refusal says the least. */
function combined(errors: readonly unknown[]): unknown {
  const codeOf = (error: unknown) => (error instanceof NetworkError ? error.code : undefined)
  const telling = errors.filter(error => codeOf(error) !== 'refused')
  const shown = telling.length > 0 ? telling : errors
  if (shown.length === 1) return shown[0]
  const [code, ...otherCodes] = new Set(shown.map(codeOf))
  const texts = shown.slice(0, maxListedErrors).map(error => Object(error).message)
  if (shown.length > texts.length) texts.push(`and ${shown.length - texts.length} more addresses`)
  return new NetworkError((otherCodes.length === 0 && code) || 'unreachable', texts.join('; '), {
    cause: new AggregateError(shown),
  })
}
