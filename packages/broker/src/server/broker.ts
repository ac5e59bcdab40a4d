// The lifecycle of one broker: starts its components in order and stops them in reverse.

import { present } from '@klamm/base'
import { type Address, Deadline, type Env, once } from '@klamm/base/env'
import { sameVoter } from '@klamm/raft'
import { ampleMemory, type MemoryLimits, memoryLimits } from '../config/memory-limits.ts'
import type { LeasedBroker } from '../lease/single-instance.ts'
import {
  autopilotFeature,
  autopilotStatus,
  awaitedByShutdown,
  clockSkews,
  demotionReport,
  fsyncFeature,
  hasRequiredLevels,
  supportedFeatures,
  upgradeWarning,
} from '../metadata/index.ts'
import { MemoryRefusals } from '../metrics/memory-refusals.ts'
import type { BrokerReport } from '../metrics/report.ts'
import type { PartitionManager } from '../partition/partition-manager.ts'
import type { Quorum } from '../quorum/quorum.ts'
import { Registration } from '../quorum/registration.ts'
import { storedBrokers } from '../quorum/stored-brokers.ts'
import { CloseConnection } from '../request/handler.ts'
import type { ClientConnection } from '../request/interception.ts'
import { BrokerStores } from '../storage/broker-stores.ts'
import type { BrokerActivity } from './broker-activity.ts'
import { BrokerComponents } from './broker-components.ts'
import {
  advertisedEndpoints,
  type BrokerOptions,
  brokerTimes,
  withFallbackConfigs,
} from './broker-options.ts'
import {
  announceStop,
  type Departure,
  handOver,
  type LeftBehind,
  leave,
  leftByLastBroker,
  leftByUnregistered,
} from './departure.ts'
import { type GuardedClock, guardedClockOf } from './guarded-clock.ts'
import { healthNotices } from './health-notices.ts'
import { leasedBroker } from './leased-broker.ts'
import { startLogTasks } from './log-tasks.ts'
import { stateReport } from './reporter.ts'
import { type ReplicaWork, replicaWork, timeSkipped } from './time-skips.ts'

/**
 * During a graceful shutdown, a broker waits for the controller to elect other leaders for the
 * broker's partitions. The broker gives up if the cluster has had no controller for this many ms.
 * Suppose that all brokers are stopped one by one. The last brokers have no quorum, so they would
 * wait in vain.
 */
const leaderlessMs = 3_000

/**
 * The transfer of the leaderships ends a graceful shutdown. The hand-over before it leaves it a
 * third of the time, or `keptMs` if that is less. It never takes more than `mostMs`, apart from
 * the wait for a demoted broker.
 */
const transfer = { share: 1 / 3, keptMs: 1_500, mostMs: 30_000 }

/** How long the last broker's graceful shutdown waits for a restore point, in ms. */
const lastPointMs = 10_000

export type BackupCloseStep = 'closeClients' | 'upload'

export interface BackupClosed {
  /** Undefined if the restore point was made. */
  readonly problem: string | undefined
}

/** How often a graceful shutdown checks for a controller, in ms. */
const controllerCheckMs = 200

/**
 * Starts a broker, which serves requests once `ready` resolves. On failure, closes everything
 * opened so far and rejects with a NetworkError (code `addressInUse`) or a StorageError (code
 * `foreign`, `corrupt` or `full`).
 */
export async function openBroker(env: Env, given: BrokerOptions): Promise<Broker> {
  const options = withFallbackConfigs(given)
  let broker: Broker | undefined
  const hasSchemaRegistry = options.schemaRegistry !== undefined
  const limits = memoryLimits(
    { ...(options.memory ?? ampleMemory), hasSchemaRegistry },
    options.config,
  )
  const storeSizes = {
    cacheBytes: limits.tailCache,
    readAheadBytes: limits.readAhead,
    readThreads: limits.readThreads,
    indexCacheBytes: limits.indexCache,
    ...options.storeSizes,
  }
  const isReserveChosen = ['log.dir.min.free.bytes', 'log.dir.max.bytes'].some(name =>
    options.config.has(name),
  )
  const stores = await BrokerStores.open(env, { ...options, storeSizes, isReserveChosen }, error =>
    broker?.failed(error),
  )
  try {
    await options.beforeStart?.(
      storedBrokers(stores.raft.state, stores.cleanBrokerEpoch),
      stores.facts,
    )
    broker = new Broker(env, options, stores, limits)
  } catch (error) {
    await stores[Symbol.asyncDispose]()
    throw error
  }
  try {
    await broker.start()
    return broker
  } catch (error) {
    await broker[Symbol.asyncDispose]()
    throw error
  }
}

export class Broker implements AsyncDisposable {
  readonly #env: Env
  readonly #options: BrokerOptions
  readonly #memory: MemoryRefusals
  readonly #guardedClock: GuardedClock | undefined
  readonly #components: BrokerComponents
  /** The running components. */
  readonly #running = new AsyncDisposableStack()
  /** Shuts the broker down once, so that all callers that stop it wait for the same shutdown. */
  readonly #shutDownOnce = once(() => this.#running.disposeAsync())
  #registration: Registration | undefined
  #schemaRegistryPort: number | undefined
  #hasFailed = false
  #isLeaving = false
  /** Whether the last call of `leave` failed, so that the data directory may be about to go. */
  #hasFailedToLeave = false
  #isStopping = false

  constructor(given: Env, options: BrokerOptions, stores: BrokerStores, limits: MemoryLimits) {
    this.#guardedClock = guardedClockOf(given, options)
    const env = { ...given, clock: this.#guardedClock ?? given.clock }
    this.#memory = new MemoryRefusals(limits, env)
    this.#env = env
    this.#options = options
    const context = {
      memory: this.#memory,
      brokerEpoch: this.#brokerEpoch,
      confirmNotFenced: async (signal: AbortSignal) =>
        (await this.#registration?.confirmNotFenced(signal)) === true,
      onFailure: this.#onFailure,
      guardedClock: this.#guardedClock,
    }
    // After the components, which give their buffers back when they stop.
    this.#running.defer(() => env.buffers?.freeSpares())
    this.#components = this.#running.use(new BrokerComponents(env, options, stores, context))
  }

  get brokerId(): number {
    return this.#options.brokerId
  }

  /** The bound listener addresses with their actual ports, in the order of the options. */
  get addresses(): readonly Address[] {
    return this.#components.listeners.addresses
  }

  /** Undefined without a schema registry. */
  get schemaRegistryPort(): number | undefined {
    return this.#schemaRegistryPort
  }

  /** All local replicas. For tests and tools. */
  get partitions(): PartitionManager {
    return this.#components.partitions
  }

  /** Exposed so that the simulation tests can check the fetch session cache. */
  get fetchSessions(): BrokerComponents['fetchSessions'] {
    return this.#components.fetchSessions
  }

  /** For fault injection. */
  get clientConnections(): readonly ClientConnection[] {
    return this.#components.listeners.clientConnections
  }

  get quorum(): Quorum {
    return this.#components.quorum
  }

  get activity(): BrokerActivity {
    return this.#components.activity
  }

  get incarnationId(): string {
    return this.#components.incarnationId
  }

  async start(): Promise<void> {
    const { cleaner } = this.#options
    this.#components.disk.start()
    this.#running.use(this.#components.listeners)
    const peerMonitor = this.#running.use(this.#components.peerMonitor)
    await this.#components.listeners.open((connection, frame, owner) =>
      peerMonitor.isStuck && connection.listener === 'client'
        ? Promise.reject(new CloseConnection('the disk does not respond'))
        : this.#components.startGate.answer(connection, frame, owner),
    )
    const { schemaRegistry } = this.#components
    if (schemaRegistry !== undefined) {
      this.#schemaRegistryPort = await schemaRegistry.listen()
      this.#running.defer(() => schemaRegistry.closeClients())
    }
    this.#components.quorum.start()
    this.#registration = this.#running.use(this.#startRegistration(this.addresses))
    this.#running.use(this.#components.startHangingCheck())
    this.#components.backups?.start()
    this.#components.purges.start()
    const { clock, random, log } = this.#env
    this.#running.use(
      startLogTasks({
        clock: this.#options.expiryClock ?? clock,
        pacer: this.#components.pacer,
        random: random.fork('log tasks'),
        log,
        partitions: this.#components.partitions,
        store: this.#components.stores.segments,
        disk: this.#components.disk,
        layers: () => this.#components.layers(),
        producerMemory: this.#components.producerMemory,
        neededFrom: (...given) => this.#components.retentionHolds.neededFrom(...given),
        compactionKeyBytes: this.#memory.limits.compactionKeys,
        cleaner,
        onFailure: this.#onFailure,
      }),
    )
  }

  /** Whether the broker is registered and not fenced. */
  get isServing(): boolean {
    return this.#registration?.isFenced === false
  }

  /** Takes time linear in the number of replicas. */
  get hasVoteOrRecords(): boolean {
    const { id, configuration } = this.quorum.status
    const { segments } = this.#components.stores
    return (
      configuration.voters.some(voter => sameVoter(voter, id)) ||
      segments.corruptLogs.size > 0 ||
      segments.logIds().some(log => segments.find(log)?.logEndOffset !== 0)
    )
  }

  /** For the `lease` of the options, once the broker is ready. */
  asLeased(): LeasedBroker {
    return leasedBroker(this.#components, this.#env.clock)
  }

  /** Checks the free disk space now, instead of at the next periodic check. */
  checkDiskSpace(): void {
    this.#components.disk.check()
  }

  /** For a test cluster's clock: what the replicas with jobs are doing, and when they are due. */
  replicaWork(): ReplicaWork[] {
    return replicaWork(this.#components)
  }

  /** For a test cluster's clock: the end of the committed records of a replica, or else 0. */
  stableOffset(topicId: string, partition: number): number {
    return this.#components.partitions.get(topicId, partition)?.lastStableOffset ?? 0
  }

  /** For a test cluster's clock; see `timeSkipped`. */
  timeSkipped(ms: number, renewedSinceMs: number): void {
    timeSkipped(this.#components, ms, renewedSinceMs)
  }

  /** For metrics and health checks. Takes time linear in the number of partitions. */
  report(): BrokerReport {
    const { brokerId, clusterId, config } = this.#options
    const { quorum, readiness, backups } = this.#components
    const { isStuck, stuckCause } = this.#components.peerMonitor
    const stuckId = isStuck ? brokerId : undefined
    const autopilot = autopilotStatus(quorum.image, quorum.status.configuration.voters)
    return {
      brokerId,
      clusterId,
      isRegistered: this.#brokerEpoch() >= 0,
      isServing: this.isServing,
      ...this.#components.listeners.report(),
      disk: this.#components.diskReport(),
      uncleanElections: this.#components.uncleanElections.count,
      schedules: this.#components.schedules.report(),
      sharePartitions: this.#components.sharePartitions.report(),
      jobStores: this.#components.jobStores.report(),
      memory: this.#memory.report(),
      noController: quorum.noController,
      clockSkews: clockSkews(quorum.image),
      demoted: demotionReport(quorum.image, { stuckId, stuckCause }),
      staysReady: this.#components.demotionWatch.staysReady,
      upgradeWarning: upgradeWarning(quorum.image),
      notices: healthNotices(this.#options, quorum.image, this.#components),
      certificates: this.#options.certificates?.() ?? [],
      ...(backups && { backup: backups.status() }),
      ...(autopilot && { autopilot: { ...autopilot, notReady: readiness.reason } }),
      ...stateReport({
        brokerId,
        staticConfigs: config,
        partitions: this.#components.partitions,
        groups: this.#components.groups,
        quorum: this.#components.quorum,
      }),
    }
  }

  /** Resolves when the controller has unfenced this broker, and it serves clients. */
  async ready(): Promise<void> {
    await this.#registration?.whenUnfenced()
    await this.#components.whenOpen()
  }

  /**
   * Asks the autopilot to move this broker's replicas, leaderships and vote to other brokers, and
   * resolves when that is done. The caller then calls `stop`, and the cluster forgets the broker.
   * Rejects if the autopilot is off or no other broker stays, and with `signal.reason` if `signal`
   * aborts. After a rejection the broker is an ordinary member.
   */
  async leave(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    if (this.#isLeaving) throw new Error(`broker ${this.brokerId} is already leaving`)
    this.#isLeaving = true
    this.#hasFailedToLeave = true
    this.#registration?.setFinishing(false)
    try {
      await leave(this.#departure(), signal)
      this.#hasFailedToLeave = false
    } finally {
      this.#isLeaving = false
    }
  }

  /**
   * Says that `stop` will follow. If the broker stops `alone`, the autopilot begins the hand-over,
   * while the broker still serves; should the others stop too, they wait for this one's `stop`.
   * If `all` stop, the exits of the others are no news.
   */
  announceStop(how: 'alone' | 'all'): void {
    this.#components.backups?.lastPoint.announce('finishing')
    if (how === 'all') this.#components.quorum.controller.expectExits()
    else if (this.#brokerEpoch() >= 0 && !this.#isStopping && announceStop(this.#departure()))
      this.#registration?.setFinishing(true)
  }

  /** Calls `tell` whenever it changes whether ending without a hand-over may leave data behind. */
  onHandOverDue(tell: (isDue: boolean) => void): void {
    this.#components.handOverDuty.watch(tell, this.quorum.image)
  }

  /**
   * Shuts down gracefully: transfers leadership, waiting at most `handOverMs` (0 if no other broker
   * is left), flushes all data, and writes the clean shutdown marker. With the autopilot, a standby
   * first takes over the broker's vote, and as many of its replicas as that time allows. Logs and
   * resolves with anything that other brokers need and did not get.
   */
  async stop(handOverMs: number): Promise<LeftBehind | undefined> {
    // An unregistered broker leads no partitions. A failed broker skips the leadership transfer,
    // because exiting is the fastest way for the other brokers to detect the failure.
    const mayHandOver = this.#brokerEpoch() >= 0 && !this.#hasFailed
    this.#isStopping = true
    this.#registration?.setFinishing(false)
    this.#components.backups?.lastPoint.announce('stopping')
    const isAlone = this.#components.backups?.isAlone === true
    const isLast = isAlone && this.#makesLastPoint
    const unsaved = mayHandOver && isLast ? await this.#makeLastPoint() : undefined
    if (handOverMs === 0) this.announceStop('all')
    let left: LeftBehind | undefined
    if (handOverMs > 0 && mayHandOver) left = await this.#handOver(handOverMs, isAlone, unsaved)
    else if (handOverMs > 0 && !this.#hasFailed && this.quorum.controllerId !== -1)
      left = this.#logged(leftByUnregistered(this.#departure()))
    if (!this.#hasFailed) this.#components.stores.closeCleanly(this.#brokerEpoch())
    await this.#shutDownOnce()
    return left ?? unsaved
  }

  /**
   * Before a whole cluster stops, every broker takes the first step and then the second, so that
   * the last restore point has every acknowledged write. Only the controller's upload has a result.
   */
  async closeBackup(step: BackupCloseStep): Promise<BackupClosed | undefined> {
    const { listeners, quorum, schemaRegistry } = this.#components
    if (step === 'closeClients') {
      await listeners.closeClients()
      await schemaRegistry?.closeClients()
    }
    if (step !== 'upload' || quorum.controller.activeTerm === undefined) return undefined
    return { problem: await this.#uploadNow() }
  }

  /** Stops immediately, like a crash, but releases its resources. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true
    await this.#shutDownOnce()
  }

  /** Handles a disk failure or a bug, after which the broker's state cannot be trusted. */
  failed(error: unknown): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    this.#components.stores.markUnclean()
    this.#env.log.error('fatal error: the broker must stop', { error })
    // Closing the rest may wait for a hung disk, and until then clients should go to other brokers.
    this.#components.listeners[Symbol.asyncDispose]().catch(() => {})
    this.#components.schemaRegistry?.closeClients().catch(() => {})
    this.#options.onFailure(error)
  }

  /** Closes the listeners first, so that the point has every write that was acknowledged. */
  async #makeLastPoint(): Promise<LeftBehind | undefined> {
    await this.#components.listeners[Symbol.asyncDispose]()
    await this.#components.schemaRegistry?.closeClients()
    return this.#unsaved(await this.#uploadNow())
  }

  #unsaved(problem: string | undefined): LeftBehind | undefined {
    if (problem === undefined) return undefined
    this.#env.log.error('the backup lacks the last writes', { problem })
    return { problem: 'writes that the backup lacks', hasSurvivors: false }
  }

  /** Resolves with the problem, if no point was made. */
  async #uploadNow(): Promise<string | undefined> {
    using deadline = new Deadline(this.#env.clock, lastPointMs, 'the upload')
    const uploading = this.#components.backups?.makeLastPoint(deadline.signal)
    return await uploading?.catch((error: Error) => error.message)
  }

  async #handOver(
    timeoutMs: number,
    isAlone: boolean,
    unsaved: LeftBehind | undefined,
  ): Promise<LeftBehind | undefined> {
    const { clock } = this.#env
    const endMs = clock.monotonicMs() + timeoutMs
    const keptMs = Math.min(timeoutMs * transfer.share, transfer.keptMs)
    const departure = this.#departure()
    const isBackedUp = isAlone && unsaved === undefined
    const left =
      (await handOver(departure, timeoutMs - keptMs, leaderlessMs)) ??
      (this.#hasFailedToLeave && !isBackedUp ? leftByLastBroker(departure) : undefined)
    if (this.#logged(left) === undefined) this.#components.handOverDuty.fulfilled()
    const pointMs = Math.max(keptMs / 2, endMs - keptMs - clock.monotonicMs())
    const { backups } = this.#components
    const needsPoint = backups && !isAlone && !this.#hasFailed && this.#makesLastPoint
    const lacking = needsPoint ? this.#unsaved(await backups.lastPoint.make(pointMs)) : undefined
    await this.#transferLeadership(Math.max(1, endMs - clock.monotonicMs()), keptMs)
    return left ?? lacking
  }

  /** A single instance with a lease has made it already, or must not. */
  get #makesLastPoint(): boolean {
    const { lease } = this.#options
    return lease === undefined || lease.isShared === true
  }

  #logged(left: LeftBehind | undefined): LeftBehind | undefined {
    const advice = 'keep its data directory, and start an instance on it again'
    if (left !== undefined) this.#env.log.error(`the broker stops with ${left.problem}: ${advice}`)
    return left
  }

  #departure(): Departure {
    return {
      brokerId: this.brokerId,
      clock: this.#env.clock,
      registration: present(this.#registration, 'the broker has not been started'),
      image: () => this.#components.quorum.image,
      voterIds: () => this.#components.quorum.status.configuration.voters.map(each => each.nodeId),
      layers: () => this.#components.layers(),
      isStopping: () => this.#isStopping,
      hasFailed: () => this.#hasFailed,
    }
  }

  /** The controller first lets demoted brokers rejoin the ISRs, until only `keptMs` are left. */
  async #transferLeadership(timeoutMs: number, keptMs: number): Promise<void> {
    const { clock, log } = this.#env
    const { quorum } = this.#components
    const startMs = clock.monotonicMs()
    let controllerSeenMs = startMs
    let heldMs = startMs
    let isForced = false
    const { promise: stopWaiting, resolve } = Promise.withResolvers<void>()
    const checkDemoted = (nowMs: number): void => {
      const demoted = isForced ? [] : awaitedByShutdown(quorum.image, this.brokerId)
      if (demoted.length === 0) return
      if (heldMs === startMs)
        log.info('the shutdown waits until a demoted broker is in sync', { demoted })
      heldMs = nowMs
      isForced = nowMs >= startMs + timeoutMs - keptMs
      if (!isForced) return
      const effect = 'writes may fail until it is, or until this broker runs again'
      log.error(`the broker stops before a demoted broker is in sync: ${effect}`, { demoted })
      this.#registration?.forceShutDown()
    }
    const checkTimeouts = (): void => {
      const nowMs = clock.monotonicMs()
      checkDemoted(nowMs)
      const endMs = Math.min(startMs + timeoutMs, heldMs + transfer.mostMs)
      if (quorum.controllerId !== -1) controllerSeenMs = nowMs
      if (this.#hasFailed || nowMs >= endMs || nowMs - controllerSeenMs >= leaderlessMs) resolve()
      else timer = clock.setTimer(Math.min(controllerCheckMs, endMs - nowMs), checkTimeouts)
    }
    let timer = clock.setTimer(Math.min(controllerCheckMs, timeoutMs), checkTimeouts)
    quorum.resign()
    await Promise.race([this.#registration?.requestShutDown(), stopWaiting])
    timer.cancel()
  }

  readonly #onFailure = (error: unknown): void => this.failed(error)
  readonly #brokerEpoch = (): number => this.#registration?.brokerEpoch ?? -1

  #startRegistration(bound: readonly Address[]): Registration {
    const { brokerId, clusterId, zone } = this.#options
    const features = [...supportedFeatures, autopilotFeature]
    if (this.#env.storage.durability === 'fsync') features.push(fsyncFeature)
    return Registration.start({
      clock: this.#env.clock,
      log: this.#env.log,
      controller: this.#components.controllerChannel,
      request: {
        brokerId,
        clusterId,
        incarnationId: this.#components.incarnationId,
        listeners: advertisedEndpoints(this.#options, bound),
        features: features.map(({ name, minLevel, maxLevel }) => {
          return { name, minSupportedVersion: minLevel, maxSupportedVersion: maxLevel }
        }),
        rack: zone,
        isMigratingZkBroker: false,
        logDirs: [this.#components.stores.directoryId],
        previousBrokerEpoch: this.#components.stores.cleanBrokerEpoch,
      },
      // A controller that is elected but not yet active refuses, and the backoff would take a large
      // part of a test cluster's reset.
      after: this.#options.resumption && this.#components.quorum.firstImage,
      heartbeatIntervalMs: brokerTimes(this.#options.config).heartbeatIntervalMs,
      mayUnfence: () =>
        this.#components.partitions.mayUnfence && hasRequiredLevels(this.#components.quorum.image),
      hasDiskSpace: () => !this.#components.disk.isFull,
      publishedEpoch: () => this.#components.partitions.brokerEpoch,
      wallMs: () => this.#guardedClock?.machineWallMs() ?? 0,
      metadataOffset: () => this.#components.quorum.image.position.offset,
      onFailure: this.#onFailure,
    })
  }
}
