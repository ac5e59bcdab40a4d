// The simulated network: listeners, connection setup and fault injection. Streams are in stream.ts;
// latency and blocked links are in links.ts.

import { assert, type Random } from '@klamm/base'
import {
  type Address,
  addressText,
  type ByteStream,
  type Listener,
  type Network,
  NetworkError,
} from '@klamm/base/env'
import type { Gate } from './gate.ts'
import { defaultLink, type LinkOptions, Links, type Plane } from './links.ts'
import type { Scheduler } from './scheduler.ts'
import { SimStream } from './stream.ts'
import type { Trace } from './trace.ts'

/** One process on a simulated node, from its start until it stops or crashes. */
export interface NetworkNode {
  readonly name: string
  readonly gate: Gate
}

/**
 * `process`: the process crashes, but the kernel survives and closes its sockets. `power`: the
 * machine loses power and stops responding.
 */
export type CrashKind = 'process' | 'power'

export interface SimNetworkOptions {
  readonly link?: Partial<LinkOptions>
  /** How long a connection may be stalled before it breaks, in ms. */
  readonly stallLimitMs?: number
  /** How long `connect` waits for a response, in ms. */
  readonly connectTimeoutMs?: number
  /** Maximum time until peers notice a power cut, in ms. */
  readonly powerNoticeMs?: number
}

interface Listening {
  readonly node: NetworkNode
  readonly plane: Plane
  readonly onStream: (stream: ByteStream) => void
}

const bothPlanes: readonly Plane[] = ['client', 'peer']
const wildcardHosts: ReadonlySet<string> = new Set(['', '0.0.0.0', '::'])

/** The delay between connection attempts while the link is blocked, in ms. */
const synRetryMs = 1_000

export class SimNetwork {
  readonly #scheduler: Scheduler
  readonly #random: Random
  readonly #trace: Trace
  readonly #links: Links
  readonly #options: Required<Omit<SimNetworkOptions, 'link'>>
  readonly #listening = new Map<string, Listening>()
  /**
   * The node that last listened on each address. Connection attempts to the address are routed to
   * that node even if it has stopped listening.
   */
  readonly #owners = new Map<string, string>()
  /** Powered-off machines. Connections to them time out instead of being refused. */
  readonly #poweredOff = new Set<string>()
  readonly #streams = new Set<SimStream>()
  #nextPort = 30_000
  #nextConnection = 0

  constructor(scheduler: Scheduler, random: Random, trace: Trace, options: SimNetworkOptions = {}) {
    this.#scheduler = scheduler
    this.#random = random
    this.#trace = trace
    this.#links = new Links(scheduler, random, { ...defaultLink, ...options.link })
    this.#options = {
      stallLimitMs: options.stallLimitMs ?? 20_000,
      connectTimeoutMs: options.connectTimeoutMs ?? 10_000,
      powerNoticeMs: options.powerNoticeMs ?? 5_000,
    }
  }

  /** Returns the `Network` for one process on a node, on either the client or the peer network. */
  attach(node: NetworkNode, plane: Plane): Network {
    this.#poweredOff.delete(node.name)
    return {
      listen: async (address, onStream) => this.#listen(node, plane, address, onStream),
      connect: (address, signal) => this.#connect(node, plane, address, signal),
    }
  }

  /**
   * Removes the listeners of a dead node and breaks its connections. After a power cut, its peers
   * notice only after a random delay.
   */
  nodeDied(name: string, kind: CrashKind): void {
    for (const [key, { node }] of this.#listening) {
      if (node.name === name) this.#listening.delete(key)
    }
    if (kind === 'power') this.#poweredOff.add(name)
    for (const stream of [...this.#streams]) {
      if (stream.node !== name) continue
      const keep = this.#random.below(stream.segmentsInFlight + 1)
      const noticeMs = kind === 'power' ? this.#random.float() * this.#options.powerNoticeMs : 0
      stream.processDied(keep, noticeMs)
    }
  }

  /** Changes the options of the links between two nodes, in both directions. */
  setLink(a: string, b: string, options: Partial<LinkOptions>): void {
    this.#links.link(a, b).set(options)
    this.#links.link(b, a).set(options)
  }

  /** Changes the options of all links. */
  setAllLinks(options: Partial<LinkOptions>): void {
    this.#links.setAll(options)
  }

  /** Blocks traffic from `from` to `to`. The reverse direction is unchanged. */
  block(from: string, to: string, planes: readonly Plane[] = bothPlanes): void {
    for (const plane of planes) this.#links.link(from, to).block(plane)
  }

  unblock(from: string, to: string, planes: readonly Plane[] = bothPlanes): void {
    for (const plane of planes) this.#links.link(from, to).unblock(plane)
  }

  /** Blocks traffic between nodes of different groups, in both directions. */
  partition(groups: readonly (readonly string[])[], planes: readonly Plane[] = bothPlanes): void {
    for (const group of groups) {
      for (const other of groups) {
        if (group === other) continue
        for (const from of group) for (const to of other) this.block(from, to, planes)
      }
    }
  }

  /** Holds back traffic from `from` to `to` for `durationMs`. */
  clog(from: string, to: string, durationMs: number): void {
    this.#links.link(from, to).clog(durationMs)
  }

  /** Breaks every connection between two nodes. They can reconnect immediately. */
  cut(a: string, b: string): void {
    for (const stream of [...this.#streams]) {
      const [here, there] = [stream.node, stream.otherNode]
      if ((here === a && there === b) || (here === b && there === a)) {
        stream.break('the connection was reset by an injected fault', 0)
      }
    }
  }

  /** Unblocks all links and ends all temporary stalls. Latency and loss settings are unchanged. */
  heal(): void {
    this.#links.heal()
  }

  /** The number of open sockets (each connection has two), for tests that check for leaks. */
  get openStreams(): number {
    return this.#streams.size
  }

  /** The number of open sockets on one node. */
  openStreamsOf(name: string): number {
    let count = 0
    for (const stream of this.#streams) if (stream.node === name) count += 1
    return count
  }

  #listen(
    node: NetworkNode,
    plane: Plane,
    requested: Address,
    onStream: (stream: ByteStream) => void,
  ): Listener {
    const address = this.#boundAddress(node, requested)
    const key = addressText(address)
    if (this.#listening.has(key)) {
      throw new NetworkError('addressInUse', `address ${key} is already in use`)
    }
    const listening = { node, plane, onStream }
    this.#listening.set(key, listening)
    this.#owners.set(key, node.name)
    return {
      address,
      close: async () => {
        if (this.#listening.get(key) === listening) this.#listening.delete(key)
      },
    }
  }

  #boundAddress(node: NetworkNode, requested: Address): Address {
    if (requested.kind !== 'tcp') return requested
    const host = wildcardHosts.has(requested.host) ? node.name : requested.host
    return { kind: 'tcp', host, port: requested.port === 0 ? this.#nextPort++ : requested.port }
  }

  #connect(
    node: NetworkNode,
    plane: Plane,
    address: Address,
    signal: AbortSignal | undefined,
  ): Promise<ByteStream> {
    const attempt = new Attempt(node, this.#scheduler, address, signal)
    if (attempt.isOver) return attempt.promise
    attempt.failAfter(this.#options.connectTimeoutMs)
    this.#sendSyn(attempt, plane)
    return attempt.promise
  }

  /** Sends a connection's SYN, and retries while the link or the target machine is down. */
  #sendSyn(attempt: Attempt, plane: Plane): void {
    const from = attempt.node.name
    const to = this.#owners.get(attempt.key) ?? hostOf(attempt.address) ?? from
    const [there, back] = [this.#links.link(from, to), this.#links.link(to, from)]
    this.#scheduler.after(there.delayMs(), () => {
      if (attempt.isOver) return
      if (!there.isOpen(plane) || !back.isOpen(plane) || this.#poweredOff.has(to)) {
        this.#scheduler.after(synRetryMs, () => {
          if (!attempt.isOver) this.#sendSyn(attempt, plane)
        })
        return
      }
      const listening = this.#listening.get(attempt.key)
      const readyMs = this.#scheduler.nowMs + back.delayMs()
      if (listening === undefined) {
        this.#scheduler.at(readyMs, () => attempt.fail('refused', 'connection refused by'))
      } else {
        this.#accept(attempt, plane, listening, readyMs)
      }
    })
  }

  #accept(attempt: Attempt, plane: Plane, listening: Listening, readyMs: number): void {
    const connection = `${plane}#${this.#nextConnection++}`
    const client = this.#end(attempt.node, listening.node, plane, connection, attempt.key)
    const server = this.#end(listening.node, attempt.node, plane, connection, attempt.node.name)
    SimStream.join(client, server, readyMs)
    this.#trace.event(this.#scheduler.nowMs, listening.node.name, 'accept', connection)
    listening.node.gate.enter(() => listening.onStream(server))
    this.#scheduler.at(readyMs, () => {
      if (attempt.isOver) client.destroy()
      else attempt.succeed(client)
    })
  }

  #end(
    here: NetworkNode,
    there: NetworkNode,
    plane: Plane,
    connection: string,
    remoteAddress: string,
  ): SimStream {
    const stream = new SimStream({
      scheduler: this.#scheduler,
      trace: this.#trace,
      node: here.name,
      otherNode: there.name,
      gate: here.gate,
      plane,
      remoteAddress,
      link: this.#links.link(here.name, there.name),
      connection,
      stallLimitMs: this.#options.stallLimitMs,
      onClosed: closed => this.#streams.delete(closed),
    })
    this.#streams.add(stream)
    return stream
  }
}

/**
 * One `connect` call in progress. Its promise settles late if the calling process is frozen, and
 * never if that process is killed.
 */
class Attempt {
  readonly node: NetworkNode
  readonly address: Address
  readonly key: string
  readonly promise: Promise<ByteStream>
  readonly #scheduler: Scheduler
  readonly #signal: AbortSignal | undefined
  readonly #settle: PromiseWithResolvers<ByteStream>
  #isOver = false

  constructor(
    node: NetworkNode,
    scheduler: Scheduler,
    address: Address,
    signal: AbortSignal | undefined,
  ) {
    this.node = node
    this.address = address
    this.key = addressText(address)
    this.#scheduler = scheduler
    this.#signal = signal
    this.#settle = Promise.withResolvers()
    this.promise = this.#settle.promise
    if (signal?.aborted === true) this.#abort()
    else signal?.addEventListener('abort', this.#abort)
  }

  get isOver(): boolean {
    return this.#isOver || !this.node.gate.isAlive
  }

  failAfter(timeoutMs: number): void {
    this.#scheduler.after(timeoutMs, () => this.fail('timeout', 'timed out connecting to'))
  }

  fail(code: 'refused' | 'timeout', what: string): void {
    if (this.isOver) return
    this.#finish()
    const error = new NetworkError(code, `${what} ${this.key}`)
    this.node.gate.enter(() => this.#settle.reject(error))
  }

  succeed(stream: SimStream): void {
    assert(!this.isOver, 'a connection attempt succeeded after it had already ended')
    this.#finish()
    this.node.gate.enter(() => this.#settle.resolve(stream))
  }

  #finish(): void {
    this.#isOver = true
    this.#signal?.removeEventListener('abort', this.#abort)
  }

  readonly #abort = (): void => {
    if (this.#isOver) return
    this.#finish()
    this.#settle.reject(this.#signal?.reason)
  }
}

function hostOf(address: Address): string | undefined {
  return address.kind === 'tcp' ? address.host : undefined
}
