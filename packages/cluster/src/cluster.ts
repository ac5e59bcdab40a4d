// A cluster of brokers that this process has: start, stop, kill and restart of its nodes.

import { uuidFrom } from '@klamm/base'
import { type Address, ConfigError, type Network } from '@klamm/base/env'
import { loadModule, nodeClock, systemRandom } from '@klamm/base/node'
import type { Kafka, KafkaOptions } from '@klamm/client'
import { checkPositive, checkText } from './faults/checks.ts'
import { Faults } from './faults/faults.ts'
import { ReachingWithin } from './in-process.ts'
import type { Launcher, NodeHandle } from './launcher.ts'
import type { Members } from './members.ts'
import type { MovableClock } from './movable-clock.ts'
import { emptyBroker, forgetBroker, spreadPartitions } from './moves/move-partitions.ts'
import type { NodeOptions } from './node-options.ts'
import { askState } from './observe/ask-state.ts'
import type { NodeState } from './observe/health.ts'
import type { ObserveServer } from './observe/http.ts'
import { OpenClients } from './open-clients.ts'
import { type SocketFactory, socketFactoryOn } from './process-socket.ts'
import { type ClusterSpec, checkSpec } from './spec.ts'
import { Supervisor, type SupervisorOptions } from './supervise/supervisor.ts'

export interface BrokerAddress {
  readonly brokerId: number
  readonly zone: string
  readonly host: string
  readonly port: number
  /** All places where clients reach it, by the names of its listeners; the first is that above. */
  readonly listeners: readonly {
    readonly name: string
    readonly host: string
    readonly port: number
  }[]
}

/** What a cluster needs of Members. */
export type ClusterMembers = Pick<
  Members,
  'clusterId' | 'nextBrokerId' | 'options' | 'add' | 'remove' | 'reconfigure'
>

/** With what brokers that broke are started again. */
export type Supervision = Pick<SupervisorOptions, 'clock' | 'random' | 'log'>

/** A broker that breaks at every start would fill the memory in the end. */
const maxFailures = 100

/** How long `close` waits for open consumers, and then for open producers, in ms. */
const clientsTimeoutMs = 5_000

export class Cluster implements AsyncDisposable {
  readonly #launcher: Launcher
  readonly #members: ClusterMembers
  readonly #runId = uuidFrom(systemRandom())
  readonly #options = new Map<number, NodeOptions>()
  /** What brokers are to be from their next start on, where that is something else. */
  readonly #nextOptions = new Map<number, NodeOptions>()
  readonly #nodes = new Map<number, NodeHandle>()
  /**
   * By `host:port`, also where brokers were before they moved to another port: clients within the
   * process find them there until they have heard of it.
   */
  readonly #places = new Map<string, number>()
  readonly #failures: Error[] = []
  /** What is left of nodes that failed, until it has ended. Never rejects. */
  readonly #ending = new Map<number, Promise<void>>()
  /** Brokers that are starting, for `close` to wait for. */
  readonly #starting = new Set<Promise<void>>()
  readonly #paused = new WeakSet<NodeHandle>()
  /** Stopped or killed on request, which is no failure. */
  readonly #taken = new WeakSet<NodeHandle>()
  readonly #clients = new OpenClients(nodeClock)
  readonly #supervisor: Supervisor | undefined
  readonly #loss = Promise.withResolvers<Error>()
  /** What a program has go wrong here, to see how it bears that. */
  readonly faults = new Faults({
    admin: () => this.client().admin(),
    brokerIds: () => this.brokerIds,
    nextBrokerId: () => this.#members.nextBrokerId,
    isRunning: brokerId => this.#isResponsive(brokerId),
    apply: async (brokerId, faults) => {
      const applied = this.#nodes.get(brokerId)?.setFaults(faults)
      // A paused broker receives them when it resumes.
      if (this.#isResponsive(brokerId)) await applied
    },
  })
  #resources: AsyncDisposableStack | undefined
  #server: ObserveServer | undefined
  #closed: Promise<void> | undefined

  constructor(launcher: Launcher, members: ClusterMembers, supervision?: Supervision) {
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

  get clusterId(): string {
    return this.#members.clusterId
  }

  /** Ids of all brokers, running or not. */
  get brokerIds(): readonly number[] {
    return [...this.#options.keys()]
  }

  /** Where clients reach the brokers that run. */
  get brokers(): readonly BrokerAddress[] {
    const brokers: BrokerAddress[] = []
    // In the order of their ids, not in the order in which they happened to start.
    for (const { brokerId, zone, listeners: plans } of this.#options.values()) {
      if (!this.#nodes.has(brokerId)) continue
      const listeners = plans.map(({ name, host, port, advertised }) => {
        return { name, host, port, ...advertised }
      })
      const [{ host, port } = { host: '', port: 0 }] = listeners
      brokers.push({ brokerId, zone, host, port, listeners })
    }
    return brokers
  }

  /** `host:port` of every running broker: what clients take as bootstrap servers. */
  get bootstrapServers(): readonly string[] {
    return this.brokers.map(({ host, port }) => `${host}:${port}`)
  }

  /**
   * A client of this cluster, in this process and without sockets. `close` closes the producers,
   * consumers and admins that are still open. Throws ConfigError when the cluster is closed.
   */
  client(options: Omit<KafkaOptions, 'brokers'> = {}): Kafka {
    if (this.#clients.isClosed) this.#demandOpen('create a client')
    // Every start would wait for an import.
    const client = loadModule('#client', import.meta.url) as typeof import('@klamm/client')
    // With every broker down, the client waits for one to be restarted.
    const brokers = this.#nodes.size > 0 ? this.bootstrapServers : [...this.#places.keys()]
    const env = { network: this.#within, ...options.env }
    return new client.Kafka({ ...options, brokers, env }, this.#clients)
  }

  /**
   * The same for KafkaJS: `new Kafka({ brokers, socketFactory: cluster.socketFactory() })`, where
   * `brokers` are the `bootstrapServers`. `close` closes such clients of `@klamm/client/kafkajs`.
   */
  socketFactory(): SocketFactory {
    return Object.assign(socketFactoryOn(this.#within), { clientOwner: this.#clients })
  }

  /**
   * The time that the brokers live in: `advance('45s')` has it pass at once, for them and not for
   * their clients. Throws ConfigError in other modes than inline.
   */
  get clock(): Pick<MovableClock, 'advance'> {
    const { clock } = this.#launcher
    if (clock !== undefined) return clock
    throw new ConfigError('only brokers in this event loop can be moved in time: use mode inline')
  }

  /** Metrics of all brokers as Prometheus reads them, for a server that a program has already. */
  async metrics(): Promise<string> {
    const { metricsText } = await import('./observe/exposition.ts')
    return metricsText((await this.#states()).flatMap(({ report }) => report ?? []))
  }

  /**
   * Serves `/metrics`, `/livez`, `/readyz` and `/healthz` on loopback until the cluster closes.
   * Without a port it is 9404, or nowhere when that is in use; for others that is a ConfigError.
   */
  async serveMetrics(port?: number): Promise<void> {
    this.#demandOpen('serve metrics')
    const { defaultPort, ObserveServer } = await import('./observe/http.ts')
    const host = '127.0.0.1'
    const states = () => this.#states()
    await this.#server?.[Symbol.asyncDispose]()
    this.#server =
      port === undefined
        ? await ObserveServer.openIfFree({ host, port: defaultPort }, states)
        : await ObserveServer.open({ host, port }, states)
  }

  /** Where metrics and health are served, as `http://127.0.0.1:9404`; undefined: nowhere. */
  get metricsUrl(): string | undefined {
    return this.#server?.url
  }

  /** Failures of nodes that ended by themselves, the latest last; very old ones are forgotten. */
  get failures(): readonly Error[] {
    return this.#failures
  }

  /**
   * Resolves with the last failure when no broker runs any more and none is started again by
   * itself. Only a supervised cluster knows.
   */
  get lost(): Promise<Error> {
    return this.#loss.promise
  }

  /** Resolves when every running broker serves. */
  async ready(): Promise<void> {
    await Promise.all([...this.#nodes.keys()].map(brokerId => this.#serves(brokerId)))
  }

  /** Stops one broker in order: its partitions are led by others before it goes. */
  async stop(brokerId: number): Promise<void> {
    const node = await this.#take(brokerId)
    await node?.stop('alone')
  }

  /** Ends one broker at once, as a crash would. It is not started again by itself. */
  async kill(brokerId: number): Promise<void> {
    const node = await this.#take(brokerId)
    await node?.kill()
  }

  /**
   * Makes a broker stand still, as a machine that is paused or swaps does: it keeps its connections
   * and answers nothing until `resume`. Throws ConfigError in inline mode.
   */
  pause(brokerId: number): void {
    const node = this.#running(brokerId)
    node.pause()
    this.#paused.add(node)
  }

  resume(brokerId: number): void {
    const node = this.#running(brokerId)
    node.resume()
    this.#paused.delete(node)
  }

  /**
   * Starts a broker that was stopped or killed, on its port and data. Resolves when it serves. One
   * that cannot start as `reconfigure` said runs on as it was, and this rejects.
   */
  async restart(brokerId: number): Promise<void> {
    this.#demandOpen(`restart broker ${brokerId}`)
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
   * From its next start on each broker has the config of `spec`, its listeners and what else is
   * said of one broker; who they are, and where, stays. Throws ConfigError.
   */
  reconfigure(spec: ClusterSpec): void {
    this.#members.reconfigure(checkSpec(spec))
    for (const options of this.#members.options()) {
      const before = this.#options.get(options.brokerId)?.listeners
      // Clients know the free port that was taken.
      const listeners = options.listeners.map(plan => {
        const old = before?.find(({ name }) => name === plan.name)
        return plan.port === 0 && old !== undefined ? { ...plan, port: old.port } : plan
      })
      this.#nextOptions.set(options.brokerId, { ...options, listeners })
    }
  }

  /**
   * A broker more, in the zone with the fewest unless told where. Resolves with its id when it has
   * taken its share of the partitions.
   */
  async addBroker({ zone }: { readonly zone?: string } = {}): Promise<number> {
    this.#demandOpen('add a broker')
    if (zone !== undefined) checkText('zone', zone)
    const options = await this.#members.add(zone)
    const { brokerId } = options
    this.#options.set(brokerId, options)
    try {
      await this.#launch(brokerId)
    } catch (error) {
      // One that never ran must not be expected at the next start.
      this.#options.delete(brokerId)
      await this.#members.remove(brokerId)
      throw error
    }
    await this.#nodes.get(brokerId)?.ready()
    await using admin = this.client().admin()
    await spreadPartitions(admin)
    return brokerId
  }

  /**
   * Takes a broker out of the cluster for good: others get what it has, then it stops, and its data
   * is deleted. Throws ConfigError when too few brokers would be left for some topic.
   */
  async removeBroker(brokerId: number): Promise<void> {
    this.#optionsOf(brokerId)
    if (this.#options.size === 1) {
      throw new ConfigError(`cannot remove broker ${brokerId}: it is the cluster's only broker`)
    }
    await using admin = this.client().admin()
    await emptyBroker(admin, brokerId)
    await this.#supervisor?.release(brokerId)
    if (this.#nodes.has(brokerId)) await this.stop(brokerId)
    // What was placed there meanwhile; the others have it.
    await emptyBroker(admin, brokerId)
    await forgetBroker(admin, brokerId)
    this.#options.delete(brokerId)
    this.#nextOptions.delete(brokerId)
    await this.#members.remove(brokerId)
  }

  /** Starts the brokers that are not running; `startCluster` has called it. */
  async start(): Promise<void> {
    const stopped = this.brokerIds.filter(brokerId => !this.#nodes.has(brokerId))
    const starts = stopped.map(brokerId => this.#launch(brokerId))
    const results = await Promise.allSettled(starts)
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  /**
   * Closes the clients that are still open, then stops all brokers gracefully and releases ports
   * and directories. Consumers get `timeoutMs` to finish their handlers, commit and leave their
   * groups; producers then get the same to flush. May be called again, also from a handler.
   */
  async close(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    const { timeoutMs = clientsTimeoutMs } = options
    if (timeoutMs !== 0) checkPositive('timeoutMs', timeoutMs)
    for (const node of this.#nodes.values()) if (this.#paused.delete(node)) node.resume()
    const clientsClosed = this.#clients.close(this.#nodes.size > 0 ? timeoutMs : 0)
    this.#closed ??= this.#shutDown(clientsClosed)
    await this.#closed
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  /** What is to be given back when the cluster closes. */
  own(resources: AsyncDisposableStack): void {
    this.#resources = resources
  }

  async #shutDown(clientsClosed: Promise<void>): Promise<void> {
    await using _resources = this.#resources
    await this.#supervisor?.close()
    await clientsClosed
    await Promise.allSettled(this.#starting)
    await using _server = this.#server
    this.#server = undefined
    const nodes = [...this.#nodes.values()]
    this.#nodes.clear()
    await Promise.all(nodes.map(node => node.stop('all')))
    await Promise.all(this.#ending.values())
  }

  async #launch(brokerId: number): Promise<void> {
    this.#demandOpen(`start broker ${brokerId}`)
    const starting = this.#startNode(brokerId)
    this.#starting.add(starting)
    await starting.finally(() => this.#starting.delete(starting))
  }

  async #startNode(brokerId: number): Promise<void> {
    await this.#ending.get(brokerId)
    const options = this.#nextOptions.get(brokerId) ?? this.#optionsOf(brokerId)
    const early: Error[] = []
    const launched = { ...options, runId: this.#runId }
    const node = await this.#launcher.launch(launched, {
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
    // A free port was taken: keep it over restarts, so that clients find the broker again.
    const listeners = options.listeners.map((plan, i) => ({
      ...plan,
      port: node.ports[i] ?? plan.port,
    }))
    this.#options.set(brokerId, { ...options, listeners })
    const [{ host, port } = { host: '', port: 0 }] = listeners
    this.#places.set(`${host}:${port}`, brokerId)
    if (this.#nextOptions.get(brokerId) === options) this.#nextOptions.delete(brokerId)
    if (this.faults.areAny) await node.setFaults(this.faults.of(brokerId))
    this.#supervisor?.started(brokerId)
  }

  /** Nothing in it can be trusted any more; what it holds, its port above all, is given back. */
  #failed(brokerId: number, error: Error): void {
    this.#failures.push(error)
    if (this.#failures.length > maxFailures) this.#failures.shift()
    const node = this.#nodes.get(brokerId)
    if (node === undefined) return
    this.#nodes.delete(brokerId)
    // The failure has been told; that the remains fail too is no news.
    const ended = node.kill().catch(() => undefined)
    this.#ending.set(brokerId, ended)
    this.#supervisor?.broke(brokerId, error)
  }

  async #serves(brokerId: number): Promise<void> {
    for (;;) {
      const node = this.#nodes.get(brokerId)
      try {
        await node?.ready()
        return
      } catch (error) {
        this.#demandOpen('wait for the brokers')
        if (node !== undefined && this.#taken.has(node)) return
        if (this.#supervisor === undefined) throw error
        await this.#supervisor.nextStart(brokerId)
      }
    }
  }

  #states(): Promise<readonly NodeState[]> {
    const ask = async (brokerId: number): Promise<NodeState> => {
      const state = await askState(brokerId, this.#nodes.get(brokerId), nodeClock)
      const supervisor = this.#supervisor
      if (supervisor === undefined) return state
      const breaks = supervisor.breaksOf(brokerId)
      const report = state.report && { ...state.report, breaks }
      return { brokerId, report, trouble: supervisor.troubleOf(brokerId) }
    }
    return Promise.all(this.brokerIds.map(ask))
  }

  get #within(): Network {
    return new ReachingWithin(this.#launcher.clients, address => this.#brokerIdAt(address))
  }

  #brokerIdAt(address: Address): number | undefined {
    if (address.kind !== 'tcp') return undefined
    const brokerId = this.#places.get(`${address.host}:${address.port}`)
    return brokerId !== undefined && this.#nodes.has(brokerId) ? brokerId : undefined
  }

  /** Somebody wants its end. Undefined when it broke before, and waited for its next start. */
  async #take(brokerId: number): Promise<NodeHandle | undefined> {
    const wasBroken = await this.#supervisor?.release(brokerId)
    if (wasBroken && !this.#nodes.has(brokerId)) return undefined
    const node = this.#running(brokerId)
    this.#nodes.delete(brokerId)
    this.#taken.add(node)
    return node
  }

  #isResponsive(brokerId: number): boolean {
    const node = this.#nodes.get(brokerId)
    return node !== undefined && !this.#paused.has(node)
  }

  #demandOpen(action: string): void {
    if (this.#closed === undefined) return
    throw new ConfigError(`cannot ${action}: the cluster was closed; start a new cluster`)
  }

  #running(brokerId: number): NodeHandle {
    const node = this.#nodes.get(brokerId)
    if (node !== undefined) return node
    this.#demandOpen(`control broker ${brokerId}`)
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
