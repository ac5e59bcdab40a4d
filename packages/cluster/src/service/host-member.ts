// An instance with a data directory. Of the processes that use the directory, one is the owner and
// runs the broker. The others are connected to the owner, and one of them takes over when it exits.

import { backgroundClock } from '@klamm/base/clock'
import { ConfigError, Deadline, Notifier } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { LeftBehind } from '@klamm/broker'
import { brokerName } from '@klamm/node/metrics/health'
import { newPrivatePort } from '@klamm/node/peers/private-port'
import {
  type BrokerStatus,
  type Member,
  type RegistryUrls,
  type Replacement,
  type Route,
  type ServiceHealth,
  type StopOptions,
  unknownHealth,
} from './member.ts'
import { type HostOptions, OwnBroker } from './own-broker.ts'
import { hostRoute } from './routes.ts'
import type { Intent } from './sharing/messages.ts'
import type { OwnerLink } from './sharing/owner-link.ts'
import { isEmptyDirectory, readContact, useDirectory, usedTwice } from './sharing/owner-lock.ts'
import { OwnerServer } from './sharing/owner-server.ts'
import { findRole, type Role } from './sharing/ownership.ts'
import { differenceOf, digestOf, type SettingsDigest } from './sharing/settings-digest.ts'

/** How long a closing owner waits for other closing processes, as long as for a worker, in ms. */
const defaultDrainMs = 30_000

/** How long a broker may take to leave its cluster, in ms. */
const defaultLeaveMs = 60_000

/**
 * A process that is closing, or older than `youngMs`, lets others try first for `yieldMs`. During a
 * reload it is about to exit too, and the broker should move only once.
 */
const takeover = { youngMs: 30_000, yieldMs: 100, retryMs: 1_000 }

/** How long unused processes leave the directory to one that has called `startBroker`, in ms. */
const replacementMs = 10_000

/** How often they look for its contact file meanwhile, in ms. */
const contactPollMs = 50

interface Ownership {
  readonly lock: Disposable
  readonly broker: OwnBroker
  readonly server: OwnerServer
}

export class HostMember implements Member {
  readonly host: NonNullable<Member['host']>
  readonly #options: HostOptions
  readonly #digest: SettingsDigest
  readonly #use: Disposable
  readonly #changed = new Notifier(nodeClock)
  readonly #loss = Promise.withResolvers<Error>()
  readonly #stopped = new AbortController()
  /** Aborts at the first use. */
  readonly #used = new AbortController()
  #route: Route | undefined
  #owned: Ownership | undefined
  #link: OwnerLink | undefined
  /** The last that is known, also while no process is the owner. */
  #status: BrokerStatus = { phase: 'opening', hasBeenReady: false }
  /** That of the owner from which `#status` is. */
  #portSecret: string | undefined
  /** Why no process runs the broker. */
  #vacancy = 'it is starting'
  #following: Promise<void> | undefined
  #closingSinceMs: number | undefined

  private constructor(options: HostOptions) {
    const { settings } = options
    this.#options = options
    this.#digest = digestOf(settings)
    const wasEmpty = isEmptyDirectory(settings.dataDirectory)
    this.host = { settings, wasEmpty, use: () => this.#onUse() }
    this.#use = useDirectory(settings.dataDirectory)
  }

  /** Resolves when the host's broker listens. Rejects with ConfigError. */
  static async start(options: HostOptions): Promise<HostMember> {
    const member = new HostMember(options)
    try {
      await member.#start()
      return member
    } catch (error) {
      member.#stopped.abort()
      await member.#following
      await member.#release()
      throw error
    }
  }

  get name(): string {
    return brokerName(this.id)
  }

  get id(): number {
    return this.#status.ids?.brokerId ?? -1
  }

  get clusterId(): string {
    return this.#status.ids?.clusterId ?? ''
  }

  get route(): Route {
    const owner = { status: () => this.#status, portSecret: () => this.#portSecret }
    this.#route ??= hostRoute(this.#options.settings, owner, this.#options)
    return this.#route
  }

  get registry(): RegistryUrls | string {
    const { registry, phase } = this.#status
    if (registry !== undefined) return registry
    if (this.#options.settings.schemaRegistry === undefined)
      return 'start it with schemaRegistry: true'
    return phase === 'ready'
      ? 'the process that runs it has no schemaRegistry option'
      : 'it has not chosen its port yet; await ready() first'
  }

  get lost(): Promise<Error> {
    return this.#loss.promise
  }

  async ready(signal: AbortSignal): Promise<void> {
    while (this.#owned === undefined) {
      const { phase, hasBeenReady, error } = this.#link?.status ?? {}
      if (phase === 'ready') return
      if (phase === 'lost' || (phase === 'crashed' && !hasBeenReady)) throw new Error(error)
      await this.#changed.wait(undefined, signal)
    }
    await this.#owned.broker.ready(signal)
  }

  async startProblem(): Promise<string | undefined> {
    const { hasBeenReady, phase } = this.#status
    if (hasBeenReady || (phase !== 'opening' && phase !== 'starting')) return undefined
    return (await this.health()).reasons.join('; ') || 'it is starting'
  }

  async health(): Promise<ServiceHealth> {
    return await ((this.#owned?.broker ?? this.#link)?.health() ?? unknownHealth(this.#vacancy))
  }

  async metrics(): Promise<string> {
    return await ((this.#owned?.broker ?? this.#link)?.metrics() ?? '')
  }

  announceClosing(): void {
    this.#closingSinceMs ??= nodeClock.monotonicMs()
    this.#link?.announceClosing()
    // Other processes of the host may need the broker for as long as this one takes to close.
    if (this.#owned?.server.isNeeded === false) this.#owned.broker.beginHandOver()
  }

  async stop(options: StopOptions): Promise<LeftBehind | undefined> {
    let left: LeftBehind | undefined
    try {
      await this.#prepareStop(options)
    } finally {
      left = await this.#release(options)
    }
    return left
  }

  async #prepareStop(options: StopOptions): Promise<void> {
    const { leave, replacement, timeoutMs, signal } = options
    const { log } = this.#options
    if (leave && !replacement) await this.#untilSettled(options)
    this.#stopped.abort()
    if (replacement) await this.#vacateHost(replacement)
    this.#link?.close()
    await this.#following
    const owned = this.#owned
    if (owned === undefined) {
      if (leave && !this.#status.isAbandoned)
        log.info('the broker does not leave yet: another process of this host runs it')
      return
    }
    using drain = new Deadline(nodeClock, timeoutMs ?? defaultDrainMs, 'draining', signal)
    if (!owned.broker.status.isUnused)
      await owned.server.drain(this.#closingSinceMs ?? 0, drain.signal)
    owned.broker.announceStop()
    if (leave && owned.server.isNeeded && !owned.broker.status.isYielding)
      log.info('the broker does not leave yet: another process of this host takes it over')
    else if (leave) {
      using limit = new Deadline(nodeClock, timeoutMs ?? defaultLeaveMs, 'leaving', signal)
      await owned.broker.leave(limit.signal)
    }
    await owned.broker.letGroupsRebalance(options)
  }

  get #isUnused(): boolean {
    return this.#options.isUnused === true && !this.#used.signal.aborted
  }

  get #intent(): Intent {
    if (!this.#options.isOnDemand && this.#closingSinceMs === undefined) return 'replace'
    return this.#isUnused ? 'none' : 'use'
  }

  #onUse(): void {
    this.#used.abort()
    this.#owned?.broker.use()
    this.#link?.announceIntent('use')
  }

  #onIntent(intent: Intent): void {
    const owned = this.#owned
    if (!owned?.broker.status.isUnused) return
    if (intent === 'use') owned.broker.use()
    if (intent !== 'replace' && intent !== 'move' && intent !== 'leave') return
    const opened = owned.broker.announceYield(intent !== 'replace')
    if (this.#stopped.signal.aborted) return
    const { log } = this.#options
    this.#vacancy = 'another process restarts the broker with the options of startBroker'
    log.info(this.#vacancy)
    this.#owned = undefined
    this.#following = opened
      .then(async () => {
        using limit = new Deadline(nodeClock, replacementMs, 'leaving')
        if (intent === 'leave') await owned.broker.leave(limit.signal)
        await stopOwning(owned, { timeoutMs: replacementMs })
      })
      .catch((error: unknown) => log.error('the graceful shutdown failed', { error }))
      .then(() => this.#follow())
  }

  /** The next broker needs the ports of an unused one, even if it has another directory. */
  async #vacateHost(replacement: Replacement): Promise<void> {
    this.#onIntent(replacement)
    // The owner has `replacementMs` to leave and again to hand over, and then closes its files.
    using limit = new Deadline(nodeClock, 3 * replacementMs, 'the replacement')
    this.#link?.announceIntent(replacement)
    while (this.#link?.status.isUnused && !limit.signal.aborted)
      await this.#changed.wait(undefined, limit.signal).catch(() => undefined)
  }

  async #start(): Promise<void> {
    const { dataDirectory } = this.#options.settings
    for (;;) {
      const { lock, link, isThisProcess } = await this.#findRole()
      if (lock !== undefined) return await this.#own(lock).start()
      if (link.status.isYielding) {
        await link.closed
        continue
      }
      this.#link = link
      // Threads that start their brokers on demand share one, as processes do.
      if (isThisProcess && !this.#options.isOnDemand) throw usedTwice(dataDirectory)
      this.#checkSettings(link)
      // If the owner cannot start the broker, it lets go, and this process meets the same error.
      const isOpen = async (): Promise<boolean> => {
        while (link.status.phase === 'opening') await this.#changed.wait(undefined)
        return true
      }
      if (await Promise.race([isOpen(), link.closed])) break
    }
    this.#onStatus()
    this.#following = this.#follow()
  }

  /** Runs until this process is the owner, or stops. Never rejects. */
  async #follow(): Promise<void> {
    const { log } = this.#options
    const { signal } = this.#stopped
    while (!signal.aborted) {
      const pid = this.#link?.pid
      if (pid !== undefined) {
        log.info('using the broker of another process', { pid })
        await this.#link?.closed
        this.#link = undefined
        this.#changed.notify()
        this.#vacancy = `process ${pid} has stopped running the broker: another is taking over`
      }
      try {
        if (this.#isUnused && this.#status.isYielding) await this.#untilReplaced()
        const isYoung = process.uptime() * 1_000 < takeover.youngMs
        if (!isYoung || this.#closingSinceMs !== undefined)
          await nodeClock.sleep(takeover.yieldMs, signal)
        if (this.#options.development?.isDeleted()) return
        const { lock, link } = await this.#findRole()
        if (lock !== undefined) {
          log.info('taking over the broker from another process', { pid })
          return await this.#own(lock).takeOver()
        }
        this.#link = link
        if (signal.aborted) return link.close()
        if (this.#closingSinceMs !== undefined) link.announceClosing()
        this.#onStatus()
      } catch (error) {
        if (signal.aborted) return
        const vacancy = `no process can take over the broker: ${(error as Error).message}`
        if (vacancy !== this.#vacancy) log.error('cannot take over the broker', { error })
        this.#vacancy = vacancy
        await nodeClock.sleep(takeover.retryMs, signal).catch(() => undefined)
      }
    }
  }

  /** Waits for the next owner. A broker in an abandoned directory would find its ports taken. */
  async #untilReplaced(): Promise<void> {
    const ended = AbortSignal.any([this.#stopped.signal, this.#used.signal])
    const { isAbandoned } = this.#status
    const pauseMs = isAbandoned ? takeover.retryMs : contactPollMs
    for (let waitedMs = 0; isAbandoned || waitedMs < replacementMs; waitedMs += pauseMs) {
      if (ended.aborted || readContact(this.#options.settings.dataDirectory)) return
      await backgroundClock.sleep(pauseMs, ended).catch(() => undefined)
    }
  }

  async #findRole(): Promise<Role> {
    const { settings, log, development } = this.#options
    const role = await findRole(settings.dataDirectory, {
      log,
      intent: this.#intent,
      onStatus: () => this.#onStatus(),
      signal: this.#stopped.signal,
      waitsForOwner: development !== undefined,
    })
    if (this.#used.signal.aborted) role.link?.announceIntent('use')
    if (this.#options.isOnDemand) role.link?.unref()
    return role
  }

  #own(lock: Disposable): OwnBroker {
    const { settings, log } = this.#options
    const privatePort = settings.peers.isPrivate && newPrivatePort()
    const broker: OwnBroker = new OwnBroker({
      ...this.#options,
      settings: { ...settings, privatePort },
      isUnused: this.#isUnused,
      inherited: this.#status,
      isHostClosing: () => this.#closingSinceMs !== undefined && !server.isNeeded,
      onStatus: () => this.#onStatus(),
      onLost: this.#loss.resolve,
    })
    const server: OwnerServer = new OwnerServer(broker, {
      settings: this.#digest,
      privatePort,
      log,
      onIntent: intent => this.#onIntent(intent),
    })
    this.#link = undefined
    this.#owned = { lock, broker, server }
    server.open(settings.dataDirectory, this.#options.isOnDemand).catch((error: unknown) => {
      log.warn('other processes of this host cannot use this broker', { error })
    })
    this.#onStatus()
    return broker
  }

  #checkSettings({ pid, settings }: OwnerLink): void {
    const { conflicts, others } = differenceOf(this.#digest, settings)
    if (conflicts.length > 0) {
      throw new ConfigError(
        `data directory ${this.#options.settings.dataDirectory} is in use by process ${pid}, ` +
          `which differs in ${conflicts.join(', ')}: give processes that share a broker the ` +
          'same settings, and each other broker its own directory',
      )
    }
    if (others.length === 0) return
    const message = 'the broker keeps the settings of the process that runs it, until that exits'
    this.#options.log.warn(message, { pid, different: others })
  }

  #onStatus(): void {
    const status = (this.#owned?.broker ?? this.#link)?.status
    if (status === undefined) return
    this.#portSecret = (this.#owned?.server ?? this.#link)?.portSecret
    const before = this.#status
    this.#status = {
      ...status,
      hasBeenReady: status.hasBeenReady || before.hasBeenReady,
      ids: status.ids ?? before.ids,
      addresses: status.addresses ?? before.addresses,
      registry: status.phase === 'opening' ? (status.registry ?? before.registry) : status.registry,
    }
    if (status.phase === 'lost' && this.#owned === undefined)
      this.#loss.resolve(new Error(status.error))
    this.#owned?.server.announce()
    this.#changed.notify()
  }

  /** Waits while the broker changes hands: if this process gets it, it is the one to leave. */
  async #untilSettled({ timeoutMs = defaultLeaveMs, signal }: StopOptions): Promise<void> {
    using limit = new Deadline(nodeClock, timeoutMs, 'the takeover', signal)
    const isMoving = (): boolean =>
      this.#owned === undefined && (this.#link?.status.phase ?? 'stopping') === 'stopping'
    while (isMoving() && !this.#status.isAbandoned && !limit.signal.aborted)
      await this.#changed.wait(undefined, limit.signal).catch(() => undefined)
  }

  async #release(options?: StopOptions): Promise<LeftBehind | undefined> {
    using _use = this.#use
    this.#link?.close()
    return this.#owned && (await stopOwning(this.#owned, options))
  }
}

async function stopOwning(
  { lock, broker, server }: Ownership,
  options?: Partial<StopOptions>,
): Promise<LeftBehind | undefined> {
  // In reverse order: the others must find the lock free when their connections close.
  await using _server = server
  using _lock = lock
  try {
    const left = await broker.stop(options)
    // A process that takes the broker over has its data directory. Ask only now, because that
    // process may have begun to close during the hand-over.
    return server.isNeeded ? undefined : left
  } finally {
    server.withdraw()
  }
}
