// The client's connection pool, through which all requests go. It tracks broker addresses and API
// versions, and holds one connection per broker and traffic type (`Lane`).

import type { Random } from '@klamm/base'
import { type Address, addressText } from '@klamm/base/env'
import type { ApiSchema, RequestOf, ResponseOf } from '@klamm/protocol'
import { diagnostics } from '../diagnostics.ts'
import type { ClientEnv } from '../env.ts'
import { KafkaError } from '../errors.ts'
import { LastingProblem } from '../lasting-problem.ts'
import { AuthProbe } from './auth-probe.ts'
import { Call, type RequestObserver, type RequestTrace } from './call.ts'
import { Channel, type ConnectionSettings } from './channel.ts'
import { firstReady } from './first-ready.ts'
import { SaslAuthenticator } from './sasl-authenticator.ts'
import type { SaslOptions } from './sasl-options.ts'
import { within } from './with-timeout.ts'

/**
 * A traffic type that gets its own connection to each broker. Responses arrive in request order, so
 * on a shared connection a long poll, a pending JoinGroup or a Produce waiting for replication
 * would block later requests. The `poll` lanes carry the waiting requests of job stores, and
 * `probe` the question why other requests hang. `recovery` also reaches a broker that is not ready.
 */
export type Lane =
  'main' | 'produce' | 'fetch' | 'coordinator' | 'probe' | 'erasure' | 'recovery' | `poll-${number}`

export interface RequestOptions {
  readonly signal?: AbortSignal | undefined
  /**
   * How long to wait for the response, including the time to connect, in ms. Default: the client's
   * `requestTimeoutMs`. For a long poll, the caller must add the request's maximum wait time.
   */
  readonly timeoutMs?: number | undefined
  /** Which of the connections to the broker to use. Default: `main`. */
  readonly lane?: Lane | undefined
  /**
   * The highest API version to use. For example, a caller that does not know the topic ids must
   * avoid the versions that require them.
   */
  readonly maxVersion?: number | undefined
  /** @private */
  readonly user?: PoolUser | undefined
}

/**
 * The destination of a request: a broker id, or `any` for any reachable broker or bootstrap
 * address.
 */
export type Target = number | 'any'

/** A request body, or a function that builds it for the negotiated version. */
export type RequestBody<S extends ApiSchema> = RequestOf<S> | ((version: number) => RequestOf<S>)

/** A broker's address from a Metadata or FindCoordinator response, or from a leader hint. */
export interface BrokerEndpoint {
  readonly id: number
  readonly host: string
  readonly port: number
  /** Null if the broker has no rack or the response omits it. */
  readonly rack: string | null
}

/** What a client needs of a connection pool, which is its own or shared with others. */
export type BrokerAccess = Pick<
  Brokers,
  'request' | 'post' | 'versionFor' | 'learn' | 'another' | 'known' | typeof Symbol.asyncDispose
>

/** One of several users of a pool; see `SharedBrokers`. */
export interface PoolUser {
  /** The user's unfinished requests. */
  readonly calls: Set<Call>
  /**
   * The connection for the user's fetches, to a broker that sends responses when they are ready.
   */
  readonly sharedLane: string
  /** The same for any other broker. No other user has it. */
  readonly ownLane: string
}

export interface BrokersOptions extends ConnectionSettings {
  readonly env: ClientEnv
  /**
   * The bootstrap addresses (at least one). They are used until the brokers have been discovered,
   * and again when no known broker is reachable.
   */
  readonly bootstrap: readonly Address[]
  readonly sasl: SaslOptions | undefined
  /** Called when leader metadata may be stale: a broker rejected requests sent with acks=0. */
  readonly onStaleMetadata: () => void
  /**
   * Called when a broker stops responding. The callback should refresh metadata and pass the new
   * broker list to `Brokers.learn`.
   */
  readonly onSilent: () => void
  readonly observer?: RequestObserver | undefined
  /** Whether several clients use the pool, so that one's slow request must not delay the others. */
  readonly isShared?: boolean | undefined
}

export class Brokers implements AsyncDisposable {
  readonly #options: BrokersOptions
  readonly #problem: LastingProblem
  readonly #login: SaslAuthenticator | undefined
  readonly #authProbe = new AuthProbe()
  /**
   * Keyed by `Lane` and address rather than by broker id, so that a connection to a bootstrap
   * address is reused once the id of the broker at that address is known.
   */
  readonly #channels = new Map<string, Channel>()
  /**
   * A cache that finds a channel by broker id, which avoids a lookup by address in `#channels`. The
   * cache is cleared when an address changes or a channel closes.
   */
  readonly #channelsById = new Map<number, Partial<Record<string, Channel>>>()
  readonly #endpoints = new Map<number, BrokerEndpoint>()
  /** Broker ids by address, for errors and events. */
  readonly #ids = new Map<string, number>()
  /** Addresses of brokers that have dropped out of the cluster metadata. */
  readonly #left = new Set<string>()
  /** Connection attempts in progress for requests that any broker can serve, keyed by `Lane`. */
  readonly #searches = new Map<Lane, Promise<Channel>>()
  #closed: KafkaError | undefined

  constructor(options: BrokersOptions) {
    this.#options = options
    this.#problem = new LastingProblem(options.env, 'reaching a broker')
    this.#login = options.sasl && new SaslAuthenticator(options.sasl, options.env)
  }

  /**
   * Sends a request, using the highest version that both sides support. Resolves with the response
   * even if the response contains error codes.
   *
   * Each type of traffic, called a `Lane`, has its own connection to a broker. Requests on one
   * connection are written in order. If the connection is ready, the write happens synchronously.
   *
   * Rejects with a KafkaError whose code is ERR_CONNECTION, ERR_REQUEST_TIMEOUT, ERR_ABORTED,
   * ERR_UNSUPPORTED_VERSION, ERR_PROTOCOL or ERR_CLOSED. After ERR_CONNECTION, the broker may have
   * processed the request.
   */
  request<S extends ApiSchema>(
    target: Target,
    schema: S,
    body: RequestBody<S>,
    options: RequestOptions = {},
  ): Promise<ResponseOf<S>> {
    return this.#call(target, schema, body, options, true) as Promise<ResponseOf<S>>
  }

  /**
   * Sends a request that has no response (Produce with acks=0). Resolves once it is written to the
   * socket; rejects as `request` does.
   */
  post<S extends ApiSchema>(
    target: Target,
    schema: S,
    body: RequestBody<S>,
    options: RequestOptions = {},
  ): Promise<void> {
    return this.#call(target, schema, body, options, false) as Promise<void>
  }

  /**
   * Returns the API version that `request()` would use now. Connects if necessary, and rejects with
   * the same errors as `request()`.
   */
  async versionFor(
    target: Target,
    schema: ApiSchema,
    options: RequestOptions = {},
  ): Promise<number> {
    const lane = options.lane ?? 'main'
    const wait = async (): Promise<number> => {
      const channel = target === 'any' ? await this.#search(lane) : this.#channelTo(target, lane)
      for (;;) {
        const { versions } = channel
        if (versions !== undefined) return versions.choose(schema, options.maxVersion)
        await channel.ready()
      }
    }
    const { clock } = this.#options.env
    const what = `negotiating the version of ${schema.name}`
    return within(wait(), clock, this.#timeoutMs(options), what, options)
  }

  /**
   * Updates broker addresses; `isComplete` means that the list has all brokers. A broker whose
   * address changed gets a new connection.
   */
  learn(endpoints: readonly BrokerEndpoint[], { isComplete = false } = {}): void {
    if (isComplete) {
      const ids = new Set(endpoints.map(({ id }) => id))
      for (const id of this.#endpoints.keys()) if (!ids.has(id)) this.#endpoints.delete(id)
    }
    for (const endpoint of endpoints) {
      // Not every response includes racks.
      const rack = endpoint.rack ?? this.#endpoints.get(endpoint.id)?.rack ?? null
      this.#endpoints.set(endpoint.id, { ...endpoint, rack })
    }
    for (const text of this.#ids.keys()) this.#left.add(text)
    this.#ids.clear()
    for (const endpoint of this.#endpoints.values()) {
      const text = addressText(addressOf(endpoint))
      this.#ids.set(text, endpoint.id)
      this.#left.delete(text)
    }
    this.#channelsById.clear()
    this.#closeSilent()
    this.#closeUnused()
  }

  /**
   * Picks a random broker, which need not be connected yet. Skips brokers that are in `avoided`,
   * and brokers that are failing, slow or throttling. Returns `'any'` if no broker is left.
   */
  another(avoided: ReadonlySet<number>): Target {
    const ids: number[] = []
    for (const [id, endpoint] of this.#endpoints) {
      const address = addressText(addressOf(endpoint))
      if (!avoided.has(id) && !this.#isSuspect({ address })) ids.push(id)
    }
    return ids.length === 0 ? 'any' : this.#options.env.random.pick(ids)
  }

  /** Brokers whose address is known. */
  get known(): ReadonlyMap<number, BrokerEndpoint> {
    return this.#endpoints
  }

  /** Rejects the user's pending requests with ERR_CLOSED, and closes its own connections. */
  remove({ calls, ownLane }: PoolUser): void {
    const error = new KafkaError('ERR_CLOSED', 'the client was closed')
    for (const call of calls) call.fail(error)
    for (const [key, channel] of this.#channels) {
      if (channel.lane !== ownLane) continue
      this.#channels.delete(key)
      this.#channelsById.clear()
      channel.close(error)
    }
  }

  /** Closes all connections immediately. Pending requests reject with ERR_CLOSED. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed ??= new KafkaError('ERR_CLOSED', 'the client was closed')
    this.#channelsById.clear()
    for (const channel of this.#channels.values()) channel.close(this.#closed)
    this.#channels.clear()
    await Promise.allSettled(this.#searches.values())
  }

  #call<S extends ApiSchema>(
    target: Target,
    schema: S,
    body: RequestBody<S>,
    options: RequestOptions,
    hasAnswer: boolean,
  ): Promise<unknown> {
    const { env, observer } = this.#options
    const brokerId = target === 'any' ? undefined : target
    const isObserved = observer !== undefined || diagnostics.request.hasSubscribers
    const trace = isObserved ? this.#traceOf(schema, brokerId) : undefined
    const call = new Call({
      schema,
      body,
      clock: env.clock,
      timeoutMs: this.#timeoutMs(options),
      signal: options.signal,
      maxVersion: options.maxVersion,
      hasAnswer,
      brokerId,
      trace,
      observer,
    })
    const { lane = 'main', user } = options
    if (user !== undefined) {
      const forget = (): void => void user.calls.delete(call)
      user.calls.add(call)
      call.promise.then(forget, forget)
    }
    if (user !== undefined && lane === 'fetch' && target !== 'any') this.#fetch(target, user, call)
    else this.#dispatch(target, lane, call)
    if (trace === undefined) return call.promise
    if (observer !== undefined) observe(observer, trace, call.promise)
    if (!diagnostics.request.hasSubscribers) return call.promise
    return diagnostics.request.tracePromise(() => call.promise, trace)
  }

  #traceOf({ name, key }: ApiSchema, brokerId: number | undefined): RequestTrace {
    const endpoint = brokerId === undefined ? undefined : this.#endpoints.get(brokerId)
    return {
      clientId: this.#options.clientId,
      brokerId,
      api: name,
      apiKey: key,
      version: undefined,
      address: endpoint === undefined ? undefined : addressText(addressOf(endpoint)),
      correlationId: undefined,
      createdAtMs: this.#options.env.clock.wallMs(),
      sentAtMs: undefined,
      answerBytes: 0,
    }
  }

  #dispatch(target: Target, lane: Lane, call: Call): void {
    if (call.isOver) return
    try {
      const channel = target === 'any' ? this.#readyChannel(lane) : this.#channelTo(target, lane)
      if (channel !== undefined) channel.send(call)
      else {
        this.#search(lane).then(
          found => found.send(call),
          (error: unknown) => call.fail(error),
        )
      }
    } catch (error) {
      call.fail(error)
    }
  }

  /** A fetch may wait for records, so it shares a connection only if responses are unordered. */
  #fetch(brokerId: number, user: PoolUser, call: Call): void {
    if (call.isOver) return
    try {
      const shared = this.#channelTo(brokerId, user.sharedLane)
      const own = this.#channels.get(`${user.ownLane} ${shared.address}`)
      if (own?.isReady === true) own.send(call)
      else if (shared.isUnordered) shared.send(call)
      else if (shared.isReady) this.#channelTo(brokerId, user.ownLane).send(call)
      else {
        shared.ready().then(
          () => this.#fetch(brokerId, user, call),
          (error: KafkaError) => call.fail(call.wrap(error)),
        )
      }
    } catch (error) {
      call.fail(error)
    }
  }

  /**
   * Returns the `Channel` to a broker, whether or not it is connected. Throws KafkaError if the
   * client is closed or the broker's address is unknown.
   */
  #channelTo(brokerId: number, lane: string): Channel {
    const known = this.#channelsById.get(brokerId)
    if (known?.[lane] !== undefined) return known[lane]
    const endpoint = this.#endpoints.get(brokerId)
    if (endpoint !== undefined) {
      const channel = this.#channel(addressOf(endpoint), lane)
      this.#channelsById.set(brokerId, { ...known, [lane]: channel })
      return channel
    }
    if (this.#closed !== undefined) throw this.#closed
    throw new KafkaError('ERR_CONNECTION', `the address of broker ${brokerId} is unknown`, {
      brokerId,
    })
  }

  #channel(address: Address, lane: string): Channel {
    if (this.#closed !== undefined) throw this.#closed
    const text = addressText(address)
    const key = `${lane} ${text}`
    let channel = this.#channels.get(key)
    if (channel === undefined) {
      channel = new Channel({
        ...this.#options,
        login: this.#login,
        authProbe: this.#authProbe,
        problem: this.#problem,
        address,
        lane,
        // A producer relies on the order of its responses.
        wantsUnordered: this.#options.isShared === true && lane !== 'produce',
        brokerId: () => this.#ids.get(text),
      })
      this.#channels.set(key, channel)
    }
    return channel
  }

  /** Returns the connected channel with the fewest pending requests. */
  #readyChannel(lane: Lane): Channel | undefined {
    let best: Channel | undefined
    for (const channel of this.#channels.values()) {
      if (channel.lane !== lane || !channel.isReady || this.#isSuspect(channel)) continue
      if (best === undefined || channel.load < best.load) best = channel
    }
    return best
  }

  /**
   * Whether other brokers should be preferred to the broker at `address`. True if any connection to
   * that broker is failing, slow or throttled.
   */
  #isSuspect({ address }: Pick<Channel, 'address'>): boolean {
    for (const channel of this.#channels.values()) {
      if (channel.address === address && channel.isSuspect) return true
    }
    return false
  }

  #search(lane: Lane): Promise<Channel> {
    const ready = this.#readyChannel(lane)
    if (ready !== undefined) return Promise.resolve(ready)
    const search = this.#searches.getOrInsertComputed(lane, () =>
      this.#firstReady(lane).finally(() => this.#searches.delete(lane)),
    )
    return search
  }

  async #firstReady(lane: Lane): Promise<Channel> {
    return firstReady(this.#options.env.clock, this.#candidates(lane))
  }

  /**
   * Returns the channels to try, in order: known brokers, then bootstrap addresses, each group
   * shuffled. Channels to failing, slow or throttling brokers come last.
   */
  #candidates(lane: Lane): Channel[] {
    const { env, bootstrap } = this.#options
    const known = [...this.#endpoints.values()].map(addressOf)
    const texts = new Set(known.map(addressText))
    const others = bootstrap.filter(address => !texts.has(addressText(address)))
    const channels = [...shuffled(known, env.random), ...shuffled(others, env.random)].map(
      address => this.#channel(address, lane),
    )
    return channels.sort((a, b) => Number(this.#isSuspect(a)) - Number(this.#isSuspect(b)))
  }

  /**
   * Closes the connections to brokers that are not responding and are also missing from the
   * metadata, so that pending requests fail now and can be retried on the new leader.
   */
  #closeSilent(): void {
    for (const [key, channel] of this.#channels) {
      if (!channel.isSilent || !this.#left.has(channel.address)) continue
      this.#channels.delete(key)
      const what = `${channel.address} is not responding and is no longer in the cluster metadata`
      channel.close(new KafkaError('ERR_CONNECTION', what))
    }
  }

  /**
   * Closes channels to addresses that no longer belong to a broker, unless requests are pending.
   */
  #closeUnused(): void {
    const used = new Set(this.#ids.keys())
    for (const address of this.#options.bootstrap) used.add(addressText(address))
    for (const [key, channel] of this.#channels) {
      if (used.has(channel.address) || channel.load > 0) continue
      this.#channels.delete(key)
      channel.close(new KafkaError('ERR_CONNECTION', 'the address no longer belongs to a broker'))
    }
    const reached = new Set([...this.#channels.values()].map(({ address }) => address))
    for (const address of this.#left) if (!reached.has(address)) this.#left.delete(address)
  }

  #timeoutMs(options: RequestOptions): number {
    return options.timeoutMs ?? this.#options.requestTimeoutMs
  }
}

function observe(observer: RequestObserver, trace: RequestTrace, answer: Promise<unknown>): void {
  observer.begun(trace)
  answer.then(
    () => observer.ended(trace),
    (error: unknown) => observer.ended(trace, error),
  )
}

function addressOf({ host, port }: BrokerEndpoint): Address {
  return { kind: 'tcp', host, port }
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  const result = [...items]
  for (let i = result.length - 1; i > 0; i--) {
    const j = random.below(i + 1)
    const [a, b] = [result[i], result[j]]
    if (a !== undefined) result[j] = a
    if (b !== undefined) result[i] = b
  }
  return result
}
