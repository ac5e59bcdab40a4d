// The result of `startBroker`. It creates clients, reports health and metrics, and shuts down in
// order, whichever kind of member stands behind it.

import { channel } from 'node:diagnostics_channel'
import { isMainThread } from 'node:worker_threads'
import { ConfigError, Deadline, type Logger, TimeoutError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { ClientOwner, Kafka } from '@klamm/client'
import { OpenClients } from '../clients/open-clients.ts'
import { checkPositive } from '../faults/checks.ts'
import { keepAlive, onDemandEnv } from './keep-alive.ts'
import {
  type CloseLimits,
  type Member,
  type MemberOptions,
  type Replacement,
  type ServiceHealth,
  unknownHealth,
} from './member.ts'
import { newestTestCluster } from './process-defaults.ts'
import {
  areSameOptions,
  type ServiceClientOptions,
  serviceClient,
  withConsumerHook,
} from './service-client.ts'
import { type CloseOnSignalOptions, closeOnSignal } from './stop-signals.ts'

/** Options of `ServiceBroker.ready`. */
export interface ReadyOptions {
  /** How long to wait for the broker to become ready, in ms. Default: no limit. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** Options of `ServiceBroker.close`. */
export interface ServiceCloseOptions {
  /**
   * How long each step may take, in ms. Default: 30 s for queue workers, 5 s for consumers and for
   * producers, 60 s for leaving, and 25 s for the broker's hand-over, which gets at least 10 s.
   */
  readonly timeoutMs?: number | undefined
  /**
   * For an instance that will not return: hands its replicas and its vote to the other instances
   * first. If that is impossible or takes too long, the reason is logged and the broker stops as a
   * member. A broker that several processes share leaves with the last of them. Default: false.
   */
  readonly leave?: boolean | undefined
}

/** How many clients with different options `client` remembers. */
const maxRememberedClients = 32

/** How long a broker that `startBroker` replaces may take to leave its cluster, in ms. */
const replaceMs = 10_000

/** An instance of a service as one member of a cluster, with or without a broker of its own. */
export class ServiceBroker implements AsyncDisposable {
  readonly #member: Member
  readonly #log: Logger
  readonly #isOnDemand: boolean
  readonly #stopped = Promise.withResolvers<void>()
  readonly #remembered: { readonly options: ServiceClientOptions; readonly owner: ClientOwner }[] =
    []
  #definitionsClient: Kafka | undefined
  readonly #clients = new OpenClients(nodeClock)
  /** The pending calls of `ready`. Undefined once they can no longer succeed. */
  #waits: Set<AbortController> | undefined = new Set()
  #signalHandlers: Disposable | undefined
  #consumerClosedMs = Number.NEGATIVE_INFINITY
  /** Whether a signal has arrived, after which the process exits. */
  #isExiting = false
  #isLost = false
  #closed: Promise<void> | undefined

  private constructor(member: Member, { log, isOnDemand = false }: MemberOptions) {
    this.#isOnDemand = isOnDemand
    this.#member = member
    this.#log = log
    void member.lost.then(() => {
      this.#isLost = true
    })
  }

  /** @private Applications call `startBroker` instead of this method. */
  static async start(starting: Promise<Member>, options: MemberOptions): Promise<ServiceBroker> {
    return new ServiceBroker(await starting, options)
  }

  /**
   * The broker's id. It is -1 for an instance without a disk, and until a new instance has joined,
   * which `ready` waits for.
   */
  get id(): number {
    return this.#member.id
  }

  /** The id of the cluster. With `join`, it may be empty until `ready` has resolved. */
  get clusterId(): string {
    return this.#member.clusterId
  }

  /** `schemaRegistryUrl` in a list, or an empty list if there is none. */
  get schemaRegistryUrls(): readonly string[] {
    const { registry } = this.#member
    return typeof registry === 'string' ? [] : registry.advertised
  }

  /**
   * The URL of this broker's schema registry, such as `http://127.0.0.1:8081`. With port 0, it is
   * known once `ready` has resolved, and changes when the broker restarts. Throws ConfigError if
   * there is none.
   */
  get schemaRegistryUrl(): string {
    const [url] = this.schemaRegistryUrls
    if (url !== undefined) return url
    const { name, registry: reason } = this.#member
    throw new ConfigError(`${name} has no schema registry URL: ${reason}`)
  }

  /** @private Where the web console reaches the schema registry of this instance's broker. */
  get registryUrls(): readonly string[] {
    const { registry } = this.#member
    return typeof registry === 'string' ? [] : registry.local
  }

  /**
   * Whether `close` has been called.
   * @private
   */
  get isClosed(): boolean {
    return this.#closed !== undefined
  }

  /** @private Resolves when `close` has ended, also with an error. */
  get stopped(): Promise<void> {
    return this.#stopped.promise
  }

  /** @private The client of queue definitions. */
  definitionsClient(): Kafka {
    this.#definitionsClient ??= this.#newClient({})
    return this.#definitionsClient
  }

  /** @private Closes the workers and consumers, unless `closeOnSignal` will. Never rejects. */
  async stopWorking(): Promise<void> {
    if (this.#signalHandlers === undefined) await this.#clients.stopConsumers()
  }

  /** @private Whether a worker or a consumer is open. */
  get isWorking(): boolean {
    return this.#clients.hasConsumers
  }

  /** @private */
  get host(): Member['host'] {
    return this.#member.host
  }

  /** @private Like `close`, in a process that goes on with another broker. */
  async closeToReplace(replacement: Replacement): Promise<void> {
    this.#log.info('restarting the broker with the options of startBroker')
    await this.#close({ timeoutMs: replaceMs, leave: replacement === 'leave', replacement })
  }

  /** Resolves with the last error if the broker has crashed and cannot be restarted. */
  get lost(): Promise<Error> {
    return this.#member.lost
  }

  /**
   * Creates a client that can reach the whole cluster and has all permissions. The client may be
   * used before `ready()` resolves; `queue()` then waits for as long as the start takes, and logs
   * why; if `requestTimeoutMs` is set, it rejects after five attempts of that length. Closing this
   * broker also closes the client's producers, consumers and admins that are still open. After
   * `close()`, this method throws ConfigError.
   * The queues of all clients with the same options share their connections.
   */
  client(options: ServiceClientOptions = {}): Kafka {
    // An application may have called `defaultBroker` before its test has started the cluster.
    const tested = this.#isOnDemand ? newestTestCluster() : undefined
    return tested?.(options) ?? this.#newClient(options)
  }

  #newClient(options: ServiceClientOptions): Kafka {
    if (this.#clients.isClosed) throw this.#closedError('create a client')
    const logger = options.logger ?? this.#log
    const owner = this.#ownerFor(options)
    const startProblem = () => this.#member.startProblem()
    const env = {
      localBrokerId: () => this.id,
      startProblem,
      ...(this.#isOnDemand && onDemandEnv),
      ...options.env,
    }
    return serviceClient(this.#member.route, { ...options, env, logger }, owner)
  }

  /**
   * Resolves when the broker has joined the cluster and serves clients; without a disk, when the
   * instance has reached a cluster that does. Rejects in these cases:
   * - The timeout expires. The TimeoutError says what the broker is waiting for.
   * - The signal aborts. The error is `signal.reason`.
   * - The broker crashes before it has been ready once. The error is the cause of the crash.
   * - The instance has no disk, and the cluster has another secret. The error is a ConfigError.
   *
   * A rejection does not stop the broker. It keeps trying to start until it is closed.
   */
  async ready({ timeoutMs, signal }: ReadyOptions = {}): Promise<void> {
    if (timeoutMs !== undefined) checkPositive('timeoutMs', timeoutMs)
    signal?.throwIfAborted()
    if (this.#closed !== undefined && !this.#isExiting)
      throw this.#closedError('wait for the broker')
    using _alive = this.#keepAlive()
    using deadline =
      timeoutMs === undefined ? undefined : new Deadline(nodeClock, timeoutMs, 'ready', signal)
    if (await this.#becomesReady(deadline?.signal ?? signal)) return
    signal?.throwIfAborted()
    if (this.#waits === undefined) {
      // A rejection would crash an application that awaits this, in the middle of its shutdown.
      await (this.#isExiting ? new Promise(() => {}) : this.#closed)
      throw this.#closedError('wait for the broker')
    }
    const { reasons } = await this.health()
    const why = reasons.length === 0 ? 'it is still starting' : reasons.join('; ')
    throw new TimeoutError(`${this.#member.name} is not ready after ${timeoutMs} ms: ${why}`)
  }

  /** Never rejects, and takes at most 2 s. */
  async health(): Promise<ServiceHealth> {
    if (this.#closed === undefined && !this.#isExiting) return await this.#member.health()
    return { ...unknownHealth('it is shutting down'), isLive: !this.#isLost }
  }

  /** The broker's metrics in Prometheus' text format, to serve from your own HTTP server. */
  async metrics(): Promise<string> {
    return await this.#member.metrics()
  }

  /**
   * Closes the clients that are still open, transfers the broker's leaderships and stops the
   * broker. Consumers and queue workers have `timeoutMs` (default: 5 s, and 30 s for workers) to
   * finish their handlers; unfinished jobs return to their queues without using an attempt.
   * Producers then have another `timeoutMs` to flush. This method may be called more than once, and
   * from inside a consumer's handler.
   *
   * If the cluster goes on, and the broker must stop with the last complete copy of a partition, it
   * logs an error and sets `process.exitCode` to 1. Keep its data directory then.
   */
  async close(options: ServiceCloseOptions = {}): Promise<void> {
    const { timeoutMs, leave = false } = options
    if (timeoutMs !== undefined && timeoutMs !== 0) checkPositive('timeoutMs', timeoutMs)
    if (typeof leave !== 'boolean')
      throw new ConfigError(`leave must be a boolean, got ${typeof leave}`)
    await this.#close({ timeoutMs, leave })
  }

  /**
   * Shuts the process down on SIGTERM or SIGINT. `health()` stops being ready; then `before`,
   * `close` and `after` run, in this order, and the process exits. The exit code is 1 if a step
   * failed, `timeoutMs` has passed, or the broker could not hand its data over. A second signal
   * exits at once, with 130 or 143. A later call, as after a hot reload, replaces the options.
   */
  closeOnSignal(options: CloseOnSignalOptions = {}): void {
    // The signal may have arrived while the application was starting.
    if (this.#isExiting) return
    if (this.#closed !== undefined) throw this.#closedError('wait for a signal')
    if (!isMainThread)
      throw new ConfigError('closeOnSignal needs the main thread: other threads get no signals')
    const onSignal = (): void => {
      this.#isExiting = true
      // Ends the event streams of every queue in the process, for which a server would wait.
      channel('klamm:exiting').publish({})
      this.#member.announceClosing()
    }
    const handlers = closeOnSignal(
      process,
      { clock: nodeClock, log: this.#log, onSignal, close: limits => this.#close(limits) },
      options,
    )
    if (this.#signalHandlers !== undefined)
      this.#log.info('closeOnSignal was called again, and replaces the steps of the earlier call')
    this.#signalHandlers?.[Symbol.dispose]()
    this.#signalHandlers = handlers
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  #close(limits: CloseLimits): Promise<void> {
    const clientsClosed = this.#clients.close(
      limits.handlersMs ?? limits.timeoutMs,
      limits.timeoutMs,
    )
    this.#closed ??= this.#shutDown(clientsClosed, limits)
    return this.#closed
  }

  async #shutDown(clientsClosed: Promise<void>, limits: CloseLimits): Promise<void> {
    using _stopped = { [Symbol.dispose]: this.#stopped.resolve }
    using _alive = this.#keepAlive()
    using _handlers = this.#signalHandlers
    this.#member.announceClosing()
    await clientsClosed
    for (const wait of this.#waits ?? []) wait.abort()
    this.#waits = undefined
    const left = await this.#member.stop({ ...limits, consumerClosedMs: this.#consumerClosedMs })
    if (limits.replacement) return
    // Not a rejection, which would skip the rest of the caller's shutdown. A program that goes on
    // after closing the last broker of its cluster, such as a test, has not failed.
    if (left !== undefined && (left.hasSurvivors || this.#isExiting)) process.exitCode ||= 1
  }

  /** Resolves with false if `limit` aborts or the broker closes first. */
  async #becomesReady(limit: AbortSignal | undefined): Promise<boolean> {
    if (this.#waits === undefined) return false
    const wait = new AbortController()
    const onAbort = (): void => wait.abort()
    this.#waits.add(wait)
    limit?.addEventListener('abort', onAbort)
    try {
      await this.#member.ready(wait.signal)
      return true
    } catch (error) {
      if (wait.signal.aborted) return false
      throw error
    } finally {
      limit?.removeEventListener('abort', onAbort)
      this.#waits?.delete(wait)
    }
  }

  #ownerFor(options: ServiceClientOptions): ClientOwner {
    const known = this.#remembered.find(each => areSameOptions(each.options, options))
    if (known !== undefined) return known.owner
    const owner = withConsumerHook(this.#clients, closed => {
      const alive = this.#keepAlive()
      closed.addEventListener('abort', () => {
        alive?.[Symbol.dispose]()
        this.#consumerClosedMs = nodeClock.monotonicMs()
      })
    })
    this.#remembered.push({ options: { ...options }, owner })
    if (this.#remembered.length > maxRememberedClients) this.#remembered.shift()
    return owner
  }

  #keepAlive(): Disposable | undefined {
    return this.#isOnDemand ? keepAlive() : undefined
  }

  #closedError(action: string): ConfigError {
    return new ConfigError(`cannot ${action}: ${this.#member.name} was closed; start a new one`)
  }
}
