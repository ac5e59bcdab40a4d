// A cluster of brokers owned by this process: starts, stops, kills and restarts its nodes.

import { uuidFrom } from '@klamm/base'
import {
  type Address,
  type Clock,
  ConfigError,
  checkOptions,
  type Logger,
  type Network,
  type StorageEngine,
} from '@klamm/base/env'
import { loadModule, nodeClock, systemRandom } from '@klamm/base/node'
import type { Admin, Kafka, KafkaOptions } from '@klamm/client'
import { registryAddress } from '@klamm/node/config/registry-option'
import type { NodeState } from '@klamm/node/metrics/health'
import type { ObserveServer } from '@klamm/node/metrics/http'
import type { NodeOptions } from '@klamm/node/run/node-options'
import { Supervisor, type SupervisorOptions } from './auto-restart/supervisor.ts'
import { type BrokerAddress, brokerAddressOf, withFreePorts } from './broker-address.ts'
import { InProcessNetwork } from './clients/in-process.ts'
import { type LocalAccess, localAccessOf } from './clients/local-access.ts'
import { OpenClients } from './clients/open-clients.ts'
import { type SocketFactory, socketFactoryOn } from './clients/process-socket.ts'
import { checkPositive, checkText } from './faults/checks.ts'
import { helperClientId } from './faults/fault.ts'
import { Faults } from './faults/faults.ts'
import type { MovableClock } from './faults/movable-clock.ts'
import { makeLastPoint } from './launch/last-point.ts'
import type { InlineTime, Launcher, NodeHandle } from './launch/launcher.ts'
import { requestNodeState } from './launch/node-state.ts'
import { ReservedPorts } from './launch/reserved-ports.ts'
import type { Members } from './members.ts'
import { emptyBroker, forgetBroker, spreadPartitions } from './reassignment/move-partitions.ts'
import { type ClusterSpec, checkSpec } from './spec.ts'

/** The subset of `Members` that `Cluster` uses. */
export type ClusterMembers = Pick<
  Members,
  'clusterId' | 'nextBrokerId' | 'options' | 'add' | 'remove' | 'reconfigure'
>

/** The dependencies for restarting crashed brokers. */
export type Supervision = Pick<SupervisorOptions, 'clock' | 'random' | 'log'>

/**
 * The maximum length of the list of failures. Without a limit, a crash loop would make the list
 * grow forever.
 */
const maxFailures = 100

/** A cluster of brokers that this process runs, as `startCluster` returns it. */
export class Cluster implements AsyncDisposable {
  readonly #launcher: Launcher
  readonly #members: ClusterMembers
  readonly #runId = uuidFrom(systemRandom())
  readonly #options = new Map<number, NodeOptions>()
  /** Options set by `reconfigure`, which take effect at each broker's next start. */
  readonly #nextOptions = new Map<number, NodeOptions>()
  readonly #nodes = new Map<number, NodeHandle>()
  /** Broker ids by `host:port`, including old addresses that clients may still have cached. */
  readonly #brokerIdsByAddress = new Map<string, number>()
  /**
   * The addresses that `faults.changeAddress` has ended. Only `client()` still reaches them: the
   * application gave that client no addresses, and so cannot give it new ones.
   */
  readonly #formerAddresses = new Set<string>()
  readonly #failures: Error[] = []
  /** The cleanup of each failed node, by broker id. These promises never reject. */
  readonly #cleanups = new Map<number, Promise<void>>()
  /** One promise for each broker that is currently starting. `close` waits for these promises. */
  readonly #starting = new Set<Promise<void>>()
  /** The same for each broker that is being stopped or killed on request. */
  readonly #stopping = new Set<Promise<void>>()
  /** The ports of each broker's last start, also of one that has been removed since. */
  readonly #lastPorts = new Map<number, Pick<NodeOptions, 'listeners' | 'schemaRegistry'>>()
  readonly #ports = new ReservedPorts()
  readonly #paused = new WeakSet<NodeHandle>()
  /**
   * Nodes that were stopped or killed on request, so that their exit is not treated as a failure.
   */
  readonly #stoppedOnRequest = new WeakSet<NodeHandle>()
  readonly #clients = new OpenClients(nodeClock)
  readonly #supervisor: Supervisor | undefined
  readonly #openLog: (() => Logger) | undefined
  readonly #loss = Promise.withResolvers<Error>()
  /** Fault injection, for testing how a program handles failures. */
  readonly faults = new Faults({
    clock: nodeClock,
    brokersClock: () => this.#launcher.time?.expiryClock ?? nodeClock,
    admin: () => this.#admin(),
    brokerIds: () => this.brokerIds,
    nextBrokerId: () => this.#members.nextBrokerId,
    isRunning: brokerId => this.#isResponsive(brokerId),
    isInline: () => this.#launcher.time !== undefined,
    disks: { whileStopped: (brokerId, use) => this.#whileStopped(brokerId, use) },
    restartOnNewPorts: brokerIds => this.#restartOnNewPorts(brokerIds),
    apply: async (brokerId, faults) => {
      const applied = this.#nodes.get(brokerId)?.setFaults(faults)
      // Do not wait for a paused broker: it applies the faults when it resumes.
      if (this.#isResponsive(brokerId)) await applied
    },
  })
  #resources: AsyncDisposableStack | undefined
  #server: ObserveServer | undefined
  #closed: Promise<void> | undefined

  /** @internal Programs call `startCluster`. */
  constructor(
    launcher: Launcher,
    members: ClusterMembers,
    supervision?: Supervision,
    openLog?: () => Logger,
  ) {
    this.#openLog = openLog
    this.#launcher = launcher
    this.#members = members
    for (const each of members.options()) this.#options.set(each.brokerId, each)
    if (supervision === undefined) return
    this.#supervisor = new Supervisor({
      ...supervision,
      start: brokerId => this.#launch(brokerId),
      onAllLost: error => this.#loss.resolve(error),
    })
  }

  /** The id that the brokers report to clients. */
  get clusterId(): string {
    return this.#members.clusterId
  }

  /** Ids of all brokers, running or not. */
  get brokerIds(): readonly number[] {
    return [...this.#options.keys()]
  }

  /** The client addresses of the running brokers. */
  get brokers(): readonly BrokerAddress[] {
    // Ordered by broker id, not by start order.
    const all = [...this.#options.values()]
    return all.filter(({ brokerId }) => this.#nodes.has(brokerId)).map(brokerAddressOf)
  }

  /** The bootstrap servers for clients: `host:port` of every running broker. */
  get bootstrapServers(): readonly string[] {
    return this.brokers.map(({ host, port }) => `${host}:${port}`)
  }

  /** The URLs of the running brokers' schema registries. Empty without `schemaRegistry`. */
  get schemaRegistryUrls(): readonly string[] {
    return [...this.#options.values()].flatMap(({ brokerId, schemaRegistry: plan, listeners }) =>
      plan && this.#nodes.has(brokerId) ? [registryAddress(plan, listeners).url] : [],
    )
  }

  /**
   * The first of `schemaRegistryUrls`, such as `http://127.0.0.1:8081`. Throws ConfigError if there
   * is none.
   */
  get schemaRegistryUrl(): string {
    const [url] = this.schemaRegistryUrls
    if (url !== undefined) return url
    const isOn = [...this.#options.values()].some(({ schemaRegistry }) => schemaRegistry)
    const reason = isOn ? 'no broker is running' : 'start the cluster with schemaRegistry: true'
    throw new ConfigError(`the cluster has no schema registry URL: ${reason}`)
  }

  /**
   * Creates a client that connects to this cluster in-process, without sockets. Closing the cluster
   * also closes the client's producers, consumers and admin clients that are still open. Throws
   * ConfigError if the cluster is closed.
   */
  client(options: Omit<KafkaOptions, 'brokers'> = {}): Kafka {
    if (this.#clients.isClosed) this.#assertOpen('create a client')
    // Loaded on demand: a static import would slow down every start.
    const client = loadModule('#client', import.meta.url) as typeof import('@klamm/client')
    // If all brokers are down, bootstrap from their previous addresses, so that the client waits
    // for one of them to be restarted.
    const brokers =
      this.#nodes.size > 0 ? this.bootstrapServers : [...this.#brokerIdsByAddress.keys()]
    const { clock } = this.#clients
    const env = { network: this.#inProcessNetwork(), ...(clock && { clock }), ...options.env }
    const [first] = this.#options.values()
    // The helpers' failures reach their callers.
    const isQuiet = first?.logLevel === 'silent' || options.clientId === helperClientId
    const quiet = isQuiet && ({ logger: 'silent' } as const)
    return new client.Kafka({ ...quiet, ...options, brokers, env }, this.#clients)
  }

  /**
   * Returns a socket factory that connects KafkaJS to this cluster in-process: `new Kafka({
   * brokers: cluster.bootstrapServers, socketFactory: cluster.socketFactory() })`. If the client
   * comes from `@klamm/client/kafkajs`, closing the cluster also closes the client.
   */
  socketFactory(): SocketFactory {
    const network = this.#inProcessNetwork(this.#formerAddresses)
    return Object.assign(socketFactoryOn(network), { clientOwner: this.#clients })
  }

  /**
   * The brokers' clock: `advance('45s')` moves it forward immediately. Clients keep using real
   * time, except in a test cluster. Throws ConfigError unless the cluster runs in inline mode.
   */
  get clock(): Pick<MovableClock, 'advance'> {
    const { clock } = this.#launcher
    if (clock !== undefined) return clock
    throw new ConfigError('the clock can only be advanced in inline mode: set mode to inline')
  }

  /** @private For a test cluster's clock. Undefined unless the brokers run inline. */
  inlineTime(): (InlineTime & { readonly clock: MovableClock }) | undefined {
    const { clock, time } = this.#launcher
    return clock && time && { clock, ...time }
  }

  /** @private Makes the clients that are created from now on follow a test cluster's clock. */
  shareClock(clock: Clock): void {
    this.#clients.clock = clock
  }

  /** @private Describes the cluster's access restrictions to the CLI and the web console. */
  localAccess(): LocalAccess {
    return localAccessOf([...this.#options.values()])
  }

  /** All brokers' metrics in Prometheus' text format. Level `topic` omits per-partition series. */
  async metrics(options?: { readonly level?: 'partition' | 'topic' }): Promise<string> {
    checkOptions('cluster.metrics', options)
    const { scrapeText } = await import('@klamm/node/metrics/exposition')
    return scrapeText(await this.#states(), options?.level)
  }

  /**
   * Serves `/metrics`, `/livez`, `/readyz` and `/healthz` on the loopback interface until the
   * cluster closes. The default port is 9404; if it is in use, nothing is served. Throws
   * ConfigError if `port` is given and is in use.
   */
  async serveMetrics(port?: number): Promise<void> {
    this.#assertOpen('serve metrics')
    const { defaultPort, ObserveServer } = await import('@klamm/node/metrics/http')
    const host = '127.0.0.1'
    const states = () => this.#states()
    await this.closeMetrics()
    this.#server =
      port === undefined
        ? await ObserveServer.openIfFree({ host, port: defaultPort }, states)
        : await ObserveServer.open({ host, port }, states)
  }

  /** @private Closes the port that `serveMetrics` opened. */
  async closeMetrics(): Promise<void> {
    await using _server = this.#server
    this.#server = undefined
  }

  /**
   * The base URL of the metrics and health endpoints, such as `http://127.0.0.1:9404`. Undefined if
   * they are not being served.
   */
  get metricsUrl(): string | undefined {
    return this.#server?.url
  }

  /** The errors of the last 100 broker crashes, oldest first. */
  get failures(): readonly Error[] {
    return this.#failures
  }

  /**
   * Resolves with the last failure when all brokers are down and none will be restarted. Never
   * resolves unless the `supervise` option is enabled.
   */
  get lost(): Promise<Error> {
    return this.#loss.promise
  }

  /** Resolves when every running broker is ready to serve clients. */
  async ready(): Promise<void> {
    await Promise.all([...this.#nodes.keys()].map(brokerId => this.#waitUntilReady(brokerId)))
  }

  /** Shuts one broker down gracefully, after transferring its partition leaderships. */
  async stop(brokerId: number): Promise<void> {
    await this.#stop(brokerId, 'alone')
  }

  /** Kills one broker immediately, like a crash. It is not restarted automatically. */
  async kill(brokerId: number): Promise<void> {
    const node = await this.#removeForStop(brokerId)
    if (node !== undefined) await this.#stopped(brokerId, node.kill())
  }

  /**
   * Pauses a broker, like a suspended or swapping machine: its connections stay open, but it does
   * not respond until `resume`. Throws ConfigError in inline mode.
   */
  pause(brokerId: number): void {
    const node = this.#running(brokerId)
    node.pause()
    this.#paused.add(node)
  }

  /** Lets a broker continue after `pause`. */
  resume(brokerId: number): void {
    const node = this.#running(brokerId)
    node.resume()
    this.#paused.delete(node)
  }

  /**
   * Restarts a broker with the same ports and data, and resolves when it is ready. If the broker
   * fails to start with the settings from `reconfigure`, it starts with its previous settings and
   * this method rejects.
   */
  async restart(brokerId: number): Promise<void> {
    this.#assertOpen(`restart broker ${brokerId}`)
    await this.#supervisor?.release(brokerId)
    if (this.#nodes.has(brokerId)) await this.stop(brokerId)
    try {
      await this.#launch(brokerId)
    } catch (error) {
      if (!this.#nextOptions.delete(brokerId)) throw error
      await this.#launch(brokerId)
      throw error
    }
    await this.#nodes.get(brokerId)?.ready()
  }

  /**
   * Sets the configs, listeners and other per-broker settings that each broker uses from its next
   * start. Broker ids and placement stay unchanged. Throws ConfigError.
   */
  reconfigure(spec: ClusterSpec): void {
    this.#members.reconfigure(checkSpec(spec))
    for (const options of this.#members.options()) {
      this.#nextOptions.set(options.brokerId, this.#withLastPorts(options))
    }
  }

  /**
   * @private Ends the cluster's clients, brokers and faults at once. Then calls `replace`, which
   * may change the members and their data, and starts the members on the ports that they had.
   */
  async replaceBrokers(replace: () => void): Promise<void> {
    this.#assertOpen('reset')
    await Promise.all(this.brokerIds.map(brokerId => this.#supervisor?.release(brokerId)))
    while (this.#starting.size + this.#stopping.size > 0) {
      await Promise.allSettled([...this.#starting, ...this.#stopping])
      // In a restart, a start follows the stop.
      await nodeClock.sleep(0)
    }
    await this.#clients.discard()
    await Promise.all([...this.#nodes.keys()].map(brokerId => this.kill(brokerId)))
    await Promise.all([...this.#cleanups.values(), this.faults.heal()])
    this.#assertOpen('reset')
    replace()
    this.#options.clear()
    this.#nextOptions.clear()
    for (const each of this.#members.options()) {
      this.#options.set(each.brokerId, this.#withLastPorts(each))
    }
    await this.start()
  }

  /**
   * Adds a broker, by default in the zone with the fewest brokers. Resolves with the new broker's
   * id once partitions have been rebalanced onto it.
   */
  async addBroker(given: { readonly zone?: string } = {}): Promise<number> {
    checkOptions('cluster.addBroker', given)
    const { zone } = given
    this.#assertOpen('add a broker')
    if (zone !== undefined) checkText('zone', zone)
    const options = await this.#members.add(zone)
    const { brokerId } = options
    this.#options.set(brokerId, options)
    try {
      await this.#launch(brokerId)
    } catch (error) {
      // The new broker failed to start. Unregister it, so that it is not a member the next time the
      // cluster starts.
      this.#options.delete(brokerId)
      await this.#members.remove(brokerId)
      throw error
    }
    await this.#nodes.get(brokerId)?.ready()
    await using admin = this.#admin()
    await spreadPartitions(admin)
    return brokerId
  }

  /**
   * Decommissions a broker: moves its replicas to other brokers, stops it and deletes its data.
   * Throws ConfigError if too few brokers would remain for some topic.
   */
  async removeBroker(brokerId: number): Promise<void> {
    this.#optionsOf(brokerId)
    if (this.#options.size === 1) {
      throw new ConfigError(`cannot remove broker ${brokerId}: it is the cluster's only broker`)
    }
    await using admin = this.#admin()
    await emptyBroker(admin, brokerId)
    await this.#supervisor?.release(brokerId)
    if (this.#nodes.has(brokerId)) await this.stop(brokerId)
    // Move replicas off the broker a second time, because new replicas may have been assigned to it
    // before it stopped.
    await emptyBroker(admin, brokerId)
    await forgetBroker(admin, brokerId)
    this.#options.delete(brokerId)
    this.#nextOptions.delete(brokerId)
    await this.#members.remove(brokerId)
  }

  /** Starts the brokers that are not running. `startCluster` calls this. */
  async start(): Promise<void> {
    const stopped = this.brokerIds.filter(brokerId => !this.#nodes.has(brokerId))
    const starts = stopped.map(brokerId => this.#launch(brokerId))
    const results = await Promise.allSettled(starts)
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  /**
   * Closes the clients that are still open, then stops all brokers gracefully and releases ports
   * and directories. Consumers and queue workers have `timeoutMs` (default: 5 s, and 30 s for
   * workers) to finish their handlers; unfinished jobs return to their queues without using an
   * attempt. Producers then have another `timeoutMs` to flush. Safe to call more than once, and
   * from inside a consumer's handler.
   */
  async close(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    checkOptions('cluster.close', options)
    const { timeoutMs } = options
    if (timeoutMs !== undefined && timeoutMs !== 0) checkPositive('timeoutMs', timeoutMs)
    for (const node of this.#nodes.values()) if (this.#paused.delete(node)) node.resume()
    this.faults.close()
    const clientsClosed =
      this.#nodes.size > 0 ? this.#clients.close(timeoutMs) : this.#clients.destroy()
    this.#closed ??= this.#shutDown(clientsClosed)
    await this.#closed
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  /** @internal Takes ownership of `resources`, and releases them when the cluster closes. */
  own(resources: AsyncDisposableStack): void {
    this.#resources = resources
  }

  async #shutDown(clientsClosed: Promise<void>): Promise<void> {
    await using _resources = this.#resources
    using _ports = this.#ports
    await this.#supervisor?.close()
    await clientsClosed
    await Promise.allSettled(this.#starting)
    await using _server = this.#server
    this.#server = undefined
    await this.#makeLastPoint()
    const nodes = [...this.#nodes.values()]
    this.#nodes.clear()
    // First, or the controller would take the fastest broker's exit for a crash.
    await Promise.all(nodes.map(node => node.announceStop?.('all')))
    await Promise.all(nodes.map(node => node.stop('all')))
    await Promise.all(this.#cleanups.values())
  }

  /** A broker that is alone does this itself when it stops. */
  async #makeLastPoint(): Promise<void> {
    const hasBackup = [...this.#options.values()].some(({ backup }) => backup !== undefined)
    if (!hasBackup || this.#options.size === 1 || this.#nodes.size === 0) return
    const problem = await makeLastPoint([...this.#nodes.values()], nodeClock)
    if (problem === undefined) return
    this.#openLog?.().error('the backup lacks the last writes', { problem })
  }

  async #launch(brokerId: number): Promise<void> {
    this.#assertOpen(`start broker ${brokerId}`)
    await track(this.#starting, this.#startNode(brokerId))
  }

  async #whileStopped<T>(
    brokerId: number,
    use: (data: string | StorageEngine) => Promise<T>,
  ): Promise<T> {
    this.#assertOpen(`corrupt the disk of broker ${brokerId}`)
    const data = this.#optionsOf(brokerId).dataDirectory ?? this.#launcher.memory?.engine(brokerId)
    if (data === undefined) throw new ConfigError(`broker ${brokerId} has not started yet`)
    const isUp = this.#nodes.has(brokerId)
    this.#assertNotPaused(brokerId)
    const wasRestarting = await this.#supervisor?.release(brokerId)
    if (this.#nodes.has(brokerId)) await this.stop(brokerId)
    await Promise.allSettled([...this.#stopping, this.#cleanups.get(brokerId)])
    try {
      return await use(data)
    } finally {
      if (isUp || wasRestarting) await this.restart(brokerId)
    }
  }

  async #restartOnNewPorts(brokerIds: readonly number[]): Promise<void> {
    this.#assertOpen('change an address')
    await Promise.allSettled([...this.#starting, ...this.#stopping])
    const moved = brokerIds.map(id => {
      this.#assertNotPaused(id)
      return withFreePorts(this.#nextOptions.get(id) ?? this.#optionsOf(id))
    })
    await Promise.all(brokerIds.map(id => this.#supervisor?.release(id)))
    const running = brokerIds.filter(id => this.#nodes.has(id))
    const isAll = running.length === this.#nodes.size
    if (isAll) await Promise.all(running.map(id => this.#nodes.get(id)?.announceStop?.('all')))
    await Promise.all(running.map(id => this.#stop(id, isAll ? 'all' : 'alone')))
    for (const [address, id] of this.#brokerIdsByAddress) {
      if (brokerIds.includes(id)) this.#formerAddresses.add(address)
    }
    for (const options of moved) this.#nextOptions.set(options.brokerId, options)
    await Promise.all(brokerIds.map(id => this.restart(id)))
  }

  async #stop(brokerId: number, scope: 'alone' | 'all'): Promise<void> {
    const node = await this.#removeForStop(brokerId)
    if (node !== undefined) await this.#stopped(brokerId, node.stop(scope))
  }

  /** Keeps automatically chosen ports, because clients already know them. */
  #withLastPorts(options: NodeOptions): NodeOptions {
    const before = this.#lastPorts.get(options.brokerId)
    const listeners = options.listeners.map(plan => {
      const old = before?.listeners.find(({ name }) => name === plan.name)
      return plan.port === 0 && old !== undefined ? { ...plan, port: old.port } : plan
    })
    const { schemaRegistry: registry } = options
    const port = registry?.port || (before?.schemaRegistry?.port ?? 0)
    return { ...options, listeners, schemaRegistry: registry && { ...registry, port } }
  }

  async #startNode(brokerId: number): Promise<void> {
    await this.#cleanups.get(brokerId)
    await this.#ports.settled(brokerId)
    const options = this.#nextOptions.get(brokerId) ?? this.#optionsOf(brokerId)
    const early: Error[] = []
    const launched = { ...options, runId: this.#runId }
    const node = await this.#launcher.launch(launched, {
      onFaultQuestion: question => this.faults.decide(brokerId, question),
      onFailure: (id, error) => {
        early.push(error)
        this.#failed(id, error)
      },
    })
    if (early[0] !== undefined) {
      await node.kill().catch(() => undefined)
      throw early[0]
    }
    this.#nodes.set(brokerId, node)
    // Keep an automatically chosen port across restarts, so that clients find the broker again.
    const listeners = options.listeners.map((plan, i) => ({
      ...plan,
      port: node.ports[i] ?? plan.port,
    }))
    const schemaRegistry = options.schemaRegistry && {
      ...options.schemaRegistry,
      port: node.ports[listeners.length] ?? options.schemaRegistry.port,
    }
    for (const [i, { host, port }] of listeners.entries()) {
      if (options.listeners[i]?.port === 0) this.#ports.add(brokerId, { host, port })
    }
    if (schemaRegistry !== undefined && options.schemaRegistry?.port === 0) {
      const { host = '127.0.0.1', port } = schemaRegistry
      this.#ports.add(brokerId, { host, port })
    }
    this.#options.set(brokerId, { ...options, listeners, schemaRegistry })
    this.#lastPorts.set(brokerId, { listeners, schemaRegistry })
    const advertised = this.brokers.find(each => each.brokerId === brokerId)
    const address = `${advertised?.host}:${advertised?.port}`
    this.#brokerIdsByAddress.set(address, brokerId)
    this.#formerAddresses.delete(address)
    if (this.#nextOptions.get(brokerId) === options) this.#nextOptions.delete(brokerId)
    if (this.faults.areAny) await node.setFaults(this.faults.of(brokerId))
    this.#supervisor?.started(brokerId)
  }

  /** Kills a failed node, whose state cannot be trusted, to release its ports and resources. */
  #failed(brokerId: number, error: Error): void {
    this.#failures.push(error)
    if (this.#failures.length > maxFailures) this.#failures.shift()
    const node = this.#nodes.get(brokerId)
    if (node === undefined) return
    this.#nodes.delete(brokerId)
    // The failure is already recorded, so errors during cleanup are ignored.
    const ended = node.kill().catch(() => undefined)
    this.#cleanups.set(
      brokerId,
      ended.then(() => this.#ports.reserve(brokerId)),
    )
    this.#supervisor?.recordCrash(brokerId, error)
  }

  async #waitUntilReady(brokerId: number): Promise<void> {
    for (;;) {
      const node = this.#nodes.get(brokerId)
      try {
        await node?.ready()
        return
      } catch (error) {
        this.#assertOpen('wait for the brokers')
        if (node !== undefined && this.#stoppedOnRequest.has(node)) return
        if (this.#supervisor === undefined) throw error
        await this.#supervisor.nextStart(brokerId)
      }
    }
  }

  #states(): Promise<readonly NodeState[]> {
    const ask = async (brokerId: number): Promise<NodeState> => {
      const state = await requestNodeState(brokerId, this.#nodes.get(brokerId), nodeClock)
      const supervisor = this.#supervisor
      if (supervisor === undefined) return state
      const breaks = supervisor.crashCount(brokerId)
      const report = state.report && { ...state.report, breaks }
      return { brokerId, report, trouble: supervisor.crashReason(brokerId) }
    }
    return Promise.all(this.brokerIds.map(ask))
  }

  #admin(): Admin {
    return this.client({ clientId: helperClientId }).admin()
  }

  #inProcessNetwork(refused?: ReadonlySet<string>): Network {
    return new InProcessNetwork(this.#launcher.clients, (address: Address) => {
      if (address.kind !== 'tcp') return undefined
      const text = `${address.host}:${address.port}`
      const brokerId = refused?.has(text) ? undefined : this.#brokerIdsByAddress.get(text)
      return brokerId !== undefined && this.#nodes.has(brokerId) ? brokerId : undefined
    })
  }

  /**
   * Removes a broker's node from the running nodes and returns it, so that the caller can stop it.
   * Returns undefined if the broker has crashed and is waiting to be restarted.
   */
  async #removeForStop(brokerId: number): Promise<NodeHandle | undefined> {
    const wasBroken = await this.#supervisor?.release(brokerId)
    if (wasBroken && !this.#nodes.has(brokerId)) return undefined
    const node = this.#running(brokerId)
    this.#nodes.delete(brokerId)
    this.#stoppedOnRequest.add(node)
    return node
  }

  #stopped(brokerId: number, ending: Promise<void>): Promise<void> {
    return track(
      this.#stopping,
      ending.then(() => this.#ports.reserve(brokerId)),
    )
  }

  #isResponsive(brokerId: number): boolean {
    const node = this.#nodes.get(brokerId)
    return node !== undefined && !this.#paused.has(node)
  }

  #assertNotPaused(brokerId: number): void {
    if (!this.#nodes.has(brokerId) || this.#isResponsive(brokerId)) return
    throw new ConfigError(`broker ${brokerId} is paused: resume or kill it first`)
  }

  #assertOpen(action: string): void {
    if (this.#closed === undefined) return
    throw new ConfigError(`cannot ${action}: the cluster was closed; start a new cluster`)
  }

  #running(brokerId: number): NodeHandle {
    const node = this.#nodes.get(brokerId)
    if (node !== undefined) return node
    this.#assertOpen(`control broker ${brokerId}`)
    const reason = this.#options.has(brokerId) ? 'restart it first' : this.#knownBrokers
    throw new ConfigError(`broker ${brokerId} is not running: ${reason}`)
  }

  #optionsOf(brokerId: number): NodeOptions {
    const options = this.#options.get(brokerId)
    if (options !== undefined) return options
    throw new ConfigError(`there is no broker ${brokerId}: ${this.#knownBrokers}`)
  }

  get #knownBrokers(): string {
    return `the cluster has the broker ids ${this.brokerIds.join(', ')}`
  }
}

/** Keeps `work` in the set until it settles. */
function track(pending: Set<Promise<void>>, work: Promise<void>): Promise<void> {
  pending.add(work)
  return work.finally(() => pending.delete(work))
}
