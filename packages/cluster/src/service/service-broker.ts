// The result of `startBroker`. It creates clients, reports health and metrics, and passes the
// application's calls to the state machine, whichever kind of member stands behind it.

import { randomInt } from 'node:crypto'
import { isMainThread } from 'node:worker_threads'
import { ConfigError, checkOptions, Deadline, type Logger, TimeoutError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { ClientOwner, Kafka } from '@klamm/client'
import { OpenClients } from '../clients/open-clients.ts'
import { checkPositive } from '../faults/checks.ts'
import type { CloseLimits } from './core/events.ts'
import { keepAlive, onDemandEnv } from './keep-alive.ts'
import type { Handlers, LifecycleRunner } from './lifecycle-runner.ts'
import { type Member, type ServiceHealth, unknownHealth, withProblem } from './member.ts'
import { type Probes, probesOf } from './probes.ts'
import type { CloseOnSignalOptions } from './process/close-options.ts'
import { ProcessDriver } from './process/process-driver.ts'
import { newestTestCluster } from './process-defaults.ts'
import {
  areSameOptions,
  type ServiceClientOptions,
  serviceClient,
  withConsumerHook,
} from './service-client.ts'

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

interface BrokerPolicy {
  /** Whether a definition has started it. It then does not keep the process running. */
  readonly isOnDemand: boolean
  /** The result changes when `defaultBroker` gets options. */
  handlesSignals(): boolean
}

/** An instance of a service as one member of a cluster, with or without a broker of its own. */
export class ServiceBroker implements AsyncDisposable {
  readonly #member: Member
  readonly #log: Logger
  readonly #runner: LifecycleRunner
  readonly #process: ProcessDriver
  readonly #policy: BrokerPolicy
  /** Resolves with the error of the stop, if it had one. */
  readonly #stopped = Promise.withResolvers<Error | undefined>()
  readonly #remembered: { readonly options: ServiceClientOptions; readonly owner: ClientOwner }[] =
    []
  #definitionsClient: Kafka | undefined
  readonly #clients = new OpenClients(nodeClock)
  /** The pending calls of `ready`. Undefined once they can no longer succeed. */
  #waits: Set<AbortController> | undefined = new Set()
  #consumerClosedMs = Number.NEGATIVE_INFINITY
  #hasBeenReady = false
  readonly #ownerId = randomInt(2 ** 40).toString(36)

  /** Answers `/livez`, `/readyz` and `/startupz` in your server: `app.use(broker.probes)`. */
  readonly probes: Probes = probesOf({
    health: () => this.health(),
    isLive: () => !this.#runner.machine.isLost,
    isClosing: () => this.isClosed || this.#isExiting,
    hasBeenReady: () => this.#hasBeenReady && this.#runner.application.problem === undefined,
  })

  private constructor(member: Member, runner: LifecycleRunner, policy: BrokerPolicy) {
    this.#member = member
    this.#log = runner.log
    this.#runner = runner
    this.#policy = policy
    runner.handle(this.#handlers())
    this.#process = new ProcessDriver(process, runner, this.#clients, this.#handlesSignals)
  }

  /** @private Applications call `startBroker` instead of this method. */
  static async start(
    starting: Promise<Member>,
    runner: LifecycleRunner,
    policy: BrokerPolicy,
  ): Promise<ServiceBroker> {
    return new ServiceBroker(await starting, runner, policy)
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
    return this.#runner.machine.broker !== 'open'
  }

  /** @private Resolves when `close` has ended, also with an error. */
  get stopped(): Promise<Error | undefined> {
    return this.#stopped.promise
  }

  /** @private The client of queue definitions. */
  definitionsClient(): Kafka {
    // A worker that starts during the shutdown learns from its client that the process exits.
    this.#definitionsClient ??= this.#newClient({}, this.#clients.isExiting)
    return this.#definitionsClient
  }

  /** @private Applies the options that `defaultBroker` has got since the start. */
  reconfigure(): void {
    this.#process.configure(this.#handlesSignals)
  }

  /** @private */
  onDirectoryLost(directory: string): void {
    this.#runner.send({ kind: 'directoryLost', directory, isWorking: this.#clients.hasConsumers })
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
    const tested = this.#policy.isOnDemand ? newestTestCluster() : undefined
    return tested?.(options) ?? this.#newClient(options)
  }

  #newClient(options: ServiceClientOptions, mayBeClosed = false): Kafka {
    if (this.#clients.isClosed && !mayBeClosed) throw this.#closedError('create a client')
    const logger = options.logger ?? this.#log
    const owner = this.#ownerFor(options)
    const startProblem = () => this.#member.startProblem()
    const env = {
      localBrokerId: () => this.id,
      brokerOwnerId: () => (this.#ownsBroker ? this.#ownerId : undefined),
      isBrokerCutOff: this.#member.isCutOff,
      startProblem,
      ...(this.#policy.isOnDemand && onDemandEnv),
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
  async ready(options: ReadyOptions = {}): Promise<void> {
    checkOptions('broker.ready', options)
    const { timeoutMs, signal } = options
    if (timeoutMs !== undefined) checkPositive('timeoutMs', timeoutMs)
    signal?.throwIfAborted()
    if (this.isClosed && !this.#isExiting) throw this.#closedError('wait for the broker')
    using _alive = this.#keepAlive()
    using deadline =
      timeoutMs === undefined ? undefined : new Deadline(nodeClock, timeoutMs, 'ready', signal)
    if (await this.#becomesReady(deadline?.signal ?? signal)) return
    signal?.throwIfAborted()
    if (this.#waits === undefined) {
      // A rejection would crash an application that awaits this, in the middle of its shutdown.
      await (this.#isExiting ? new Promise(() => {}) : this.stopped)
      throw this.#closedError('wait for the broker')
    }
    const { reasons } = await this.health()
    const why = reasons.length === 0 ? 'it is still starting' : reasons.join('; ')
    throw new TimeoutError(`${this.#member.name} is not ready after ${timeoutMs} ms: ${why}`)
  }

  /**
   * Runs the application's start, such as that of its workers. Until it has succeeded, `health` is
   * not ready and `/readyz` and `/startupz` of `probes` fail, so a deploy stops at a broken build.
   * `ready` and the cluster do not wait for it. If it fails, this rejects with its error and the
   * instance stays unready, so any retries belong inside `start`.
   */
  async readyAfter<T>(start: (() => T | PromiseLike<T>) | PromiseLike<T>): Promise<T> {
    try {
      return await this.#runner.application.run(() => {
        if (typeof start === 'function') return start()
        if (typeof start?.then === 'function') return start
        throw new ConfigError(`readyAfter takes a function or a promise, got ${typeof start}`)
      })
    } catch (error) {
      // The shutdown may have closed what it needs, and a rejection would cut the hand-over short.
      if (this.#isExiting) await new Promise(() => {})
      throw error
    }
  }

  /** Never rejects, and takes at most 2 s. */
  async health(): Promise<ServiceHealth> {
    if (this.isClosed || this.#isExiting)
      return { ...unknownHealth('it is shutting down'), isLive: !this.#runner.machine.isLost }
    const health = withProblem(await this.#member.health(), this.#runner.application.problem)
    this.#hasBeenReady ||= health.isReady
    return health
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
   * logs an error and sets `process.exitCode` to 75. Keep its data directory then.
   */
  async close(options: ServiceCloseOptions = {}): Promise<void> {
    checkOptions('broker.close', options)
    const { timeoutMs, leave = false } = options
    if (timeoutMs !== undefined && timeoutMs !== 0) checkPositive('timeoutMs', timeoutMs)
    if (typeof leave !== 'boolean')
      throw new ConfigError(`leave must be a boolean, got ${typeof leave}`)
    await this.#close({ timeoutMs, leave })
  }

  /**
   * Shuts the process down on SIGTERM or SIGINT: the instance stops being ready, the requests of
   * `server` and the running jobs finish, `resources` runs, the broker hands over, and the process
   * exits. The exit code is 1 if a step failed or `timeoutMs` has passed, and as for `close` if
   * data was left behind. A second signal changes nothing. A later call, as after a hot reload,
   * replaces the options.
   */
  closeOnSignal(options: CloseOnSignalOptions = {}): void {
    // The signal may have arrived while the application was starting.
    if (this.#isExiting) return
    if (this.isClosed) throw this.#closedError('wait for a signal')
    if (!isMainThread)
      throw new ConfigError('closeOnSignal needs the main thread: other threads get no signals')
    this.#process.closeOnSignal(options)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  get #isExiting(): boolean {
    return this.#runner.machine.isExiting
  }

  /** A single instance with `restoreIfEmpty` loses its broker to a successor while it runs. */
  get #ownsBroker(): boolean {
    const { role } = this.#runner.machine.ownership
    const { backup, join = [] } = this.#member.settings ?? {}
    return role === 'owning' && !(backup?.restoreIfEmpty && join.length === 0)
  }

  get #handlesSignals(): boolean {
    return isMainThread && this.#policy.handlesSignals()
  }

  async #close(limits: CloseLimits): Promise<void> {
    this.#runner.send({ kind: 'close', limits })
    const error = await this.stopped
    if (error !== undefined) throw error
  }

  #handlers(): Handlers {
    const { send } = this.#runner
    return {
      announceClosing: () => this.#member.announceClosing(),
      closeClients: async ({ timeoutMs }) => {
        using _alive = this.#keepAlive()
        await this.#clients.close(timeoutMs)
        for (const wait of this.#waits ?? []) wait.abort()
        this.#waits = undefined
        if (this.#clients.hasUnconfirmedResults) send({ kind: 'resultsUnconfirmed' })
        send({ kind: 'clientsClosed' })
        await this.stopped
      },
      release: ({ limits }) =>
        this.#member.stop({ ...limits, consumerClosedMs: this.#consumerClosedMs }).then(
          left => send({ kind: 'released', left }),
          (error: Error) => send({ kind: 'released', error }),
        ),
      closed: ({ error }) => {
        this.#process[Symbol.dispose]()
        this.#stopped.resolve(error)
      },
    }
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
    return this.#policy.isOnDemand ? keepAlive() : undefined
  }

  #closedError(action: string): ConfigError {
    return new ConfigError(`cannot ${action}: ${this.#member.name} was closed; start a new one`)
  }
}
