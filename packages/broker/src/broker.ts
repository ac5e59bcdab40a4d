// One broker from its start to its end: starts its parts in order, stops them in reverse. Decides
// nothing.

import { type Address, type Env, once } from '@klamm/base/env'
import { advertisedEndpoints, type BrokerOptions, brokerTimes } from './broker-options.ts'
import { BrokerParts } from './broker-parts.ts'
import { startLogTasks } from './log-tasks.ts'
import { supportedFeatures } from './metadata/index.ts'
import type { BrokerReport } from './observe/report.ts'
import { stateReport } from './observe/reporter.ts'
import type { PartitionManager } from './partition/partition-manager.ts'
import type { Quorum } from './quorum/quorum.ts'
import { Registration } from './quorum/registration.ts'
import { BrokerStores } from './storage/broker-stores.ts'

/**
 * When brokers stop one after the other, the last ones find no quorum, and nobody to take over what
 * they lead. Without a controller for so long, in ms, they wait no more.
 */
const leaderlessMs = 3_000

/** How often that is looked at, in ms. */
const lookMs = 200

/**
 * Starts a broker; it serves when `ready` resolves. Rejects with NetworkError `addressInUse`, and
 * with StorageError `foreign` or `corrupt`; then everything that was opened is closed again.
 */
export async function openBroker(env: Env, options: BrokerOptions): Promise<Broker> {
  let broker: Broker | undefined
  const stores = await BrokerStores.open(env, options, error => broker?.failed(error))
  try {
    broker = new Broker(env, options, stores)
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
  readonly #parts: BrokerParts
  /** What runs once the broker has started. */
  readonly #running = new AsyncDisposableStack()
  /** Whoever stops the broker waits until it has stopped. */
  readonly #end = once(() => this.#running.disposeAsync())
  #registration: Registration | undefined
  #hasFailed = false

  constructor(env: Env, options: BrokerOptions, stores: BrokerStores) {
    this.#env = env
    this.#options = options
    const whole = {
      brokerEpoch: this.#brokerEpoch,
      confirmNotFenced: async (signal: AbortSignal) =>
        (await this.#registration?.confirmNotFenced(signal)) === true,
      onFailure: this.#onFailure,
    }
    this.#parts = this.#running.use(new BrokerParts(env, options, stores, whole))
  }

  get brokerId(): number {
    return this.#options.brokerId
  }

  /** Where clients connect, with the real ports; in the order of the options. */
  get addresses(): readonly Address[] {
    return this.#parts.listeners.addresses
  }

  /** All replicas here. For tests and tools. */
  get partitions(): PartitionManager {
    return this.#parts.partitions
  }

  get quorum(): Quorum {
    return this.#parts.quorum
  }

  async start(): Promise<void> {
    const { cleaner } = this.#options
    this.#parts.disk.start()
    this.#running.use(this.#parts.listeners)
    await this.#parts.listeners.open((connection, frame) =>
      this.#parts.dispatch.answer(connection, frame),
    )
    this.#parts.quorum.start()
    this.#registration = this.#running.use(this.#startRegistration(this.addresses))
    const { clock, random, log } = this.#env
    this.#running.use(
      startLogTasks({
        clock,
        random: random.fork('log tasks'),
        log,
        partitions: this.#parts.partitions,
        store: this.#parts.stores.segments,
        disk: this.#parts.disk,
        layers: () => this.#parts.layers(),
        cleaner,
        onFailure: this.#onFailure,
      }),
    )
  }

  /** Whether the controller lets this broker serve at the moment. */
  get isServing(): boolean {
    return this.#registration?.isFenced === false
  }

  /** Takes note at once of how much room there is, which it else does after some seconds. */
  lookAtDisk(): void {
    this.#parts.disk.look()
  }

  /** For metrics and health. Takes as long as there are partitions. */
  report(): BrokerReport {
    const { brokerId, clusterId, config } = this.#options
    return {
      brokerId,
      clusterId,
      isRegistered: this.#brokerEpoch() >= 0,
      isServing: this.isServing,
      ...this.#parts.listeners.report(),
      disk: this.#parts.diskReport(),
      uncleanElections: this.#parts.uncleanElections.count,
      ...stateReport({
        brokerId,
        staticConfigs: config,
        partitions: this.#parts.partitions,
        groups: this.#parts.groups,
        quorum: this.#parts.quorum,
      }),
    }
  }

  /** Resolves when the controller has let this broker serve. */
  async ready(): Promise<void> {
    await this.#registration?.whenUnfenced()
  }

  /**
   * Stops in order: leadership moves away, which takes at most `handOverMs` (0: nobody is left to
   * take it), everything is flushed, and the proof of a clean stop is written.
   */
  async stop(handOverMs: number): Promise<void> {
    // Who was never registered leads nothing. Of one that has failed the others hear soonest by its
    // end.
    const mayHandOver = this.#brokerEpoch() >= 0 && !this.#hasFailed
    if (handOverMs > 0 && mayHandOver) await this.#handOver(handOverMs)
    if (!this.#hasFailed) this.#parts.stores.closeCleanly(this.#brokerEpoch())
    await this.#end()
  }

  /** Stops at once, as a crash would, but gives back what the process holds. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#end()
  }

  /** A disk failed or a bug showed: nothing here can be trusted any more. */
  failed(error: unknown): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    this.#parts.stores.notClean()
    this.#env.log.error('the broker cannot go on', { error })
    this.#options.onFailure(error)
  }

  async #handOver(timeoutMs: number): Promise<void> {
    const { clock } = this.#env
    const { quorum } = this.#parts
    const endMs = clock.monotonicMs() + timeoutMs
    let ledMs = clock.monotonicMs()
    const { promise: inVain, resolve } = Promise.withResolvers<void>()
    const look = (): void => {
      const nowMs = clock.monotonicMs()
      if (quorum.controllerId !== -1) ledMs = nowMs
      if (this.#hasFailed || nowMs >= endMs || nowMs - ledMs >= leaderlessMs) resolve()
      else timer = clock.setTimer(Math.min(lookMs, endMs - nowMs), look)
    }
    let timer = clock.setTimer(Math.min(lookMs, timeoutMs), look)
    quorum.resign()
    await Promise.race([this.#registration?.requestShutDown(), inVain])
    timer.cancel()
  }

  readonly #onFailure = (error: unknown): void => this.failed(error)
  readonly #brokerEpoch = (): number => this.#registration?.brokerEpoch ?? -1

  #startRegistration(bound: readonly Address[]): Registration {
    const { brokerId, clusterId, zone } = this.#options
    return Registration.start({
      clock: this.#env.clock,
      log: this.#env.log,
      controller: this.#parts.controllerChannel,
      request: {
        brokerId,
        clusterId,
        incarnationId: this.#parts.incarnationId,
        listeners: advertisedEndpoints(this.#options, bound),
        features: supportedFeatures.map(({ name, minLevel, maxLevel }) => {
          return { name, minSupportedVersion: minLevel, maxSupportedVersion: maxLevel }
        }),
        rack: zone,
        isMigratingZkBroker: false,
        logDirs: [this.#parts.stores.directoryId],
        previousBrokerEpoch: this.#parts.stores.cleanBrokerEpoch,
      },
      heartbeatIntervalMs: brokerTimes(this.#options.config).heartbeatIntervalMs,
      mayServe: () => this.#parts.partitions.mayServe,
      hasRoom: () => !this.#parts.disk.isFull,
      publishedEpoch: () => this.#parts.partitions.brokerEpoch,
      metadataOffset: () => this.#parts.quorum.image.position.offset,
      onFailure: this.#onFailure,
    })
  }
}
