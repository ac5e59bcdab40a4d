// An instance with a data directory, and the state machine's driver for that directory: its lock,
// the broker of the process that has the lock, and the connections between the host's processes.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { present } from '@klamm/base/assert'
import { ConfigError, Deadline, Notifier } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { LeftBehind } from '@klamm/broker'
import { brokerName } from '@klamm/node/metrics/health'
import { newPrivatePort } from '@klamm/node/peers/private-port'
import type { Handlers, LifecycleRunner } from './lifecycle-runner.ts'
import {
  type BrokerStatus,
  type Member,
  type RegistryUrls,
  type Route,
  type ServiceHealth,
  type StopOptions,
  unknownHealth,
  unknownMetrics,
} from './member.ts'
import { type HostOptions, OwnBroker } from './own-broker.ts'
import { hostRoute } from './routes.ts'
import { findRole } from './sharing/find-role.ts'
import type { OwnerLink } from './sharing/owner-link.ts'
import { useDirectory, usedTwice } from './sharing/owner-lock.ts'
import { OwnerServer } from './sharing/owner-server.ts'
import { differenceOf, digestOf, type SettingsDigest } from './sharing/settings-digest.ts'

interface Owned {
  readonly lock: Disposable
  readonly broker: OwnBroker
  readonly server: OwnerServer
}

export class HostMember implements Member {
  readonly settings: HostOptions['settings']
  readonly #options: HostOptions
  readonly #digest: SettingsDigest
  readonly #use: Disposable
  readonly #changed = new Notifier(nodeClock)
  readonly #loss = Promise.withResolvers<Error>()
  readonly #runner: LifecycleRunner
  readonly #started = Promise.withResolvers<void>()
  readonly #seeking = new AbortController()
  /** The lock that the last search has taken. */
  #lock: Disposable | undefined
  #route: Route | undefined
  #owned: Owned | undefined
  #link: OwnerLink | undefined
  /** The last that is known, also while no process is the owner. */
  #status: BrokerStatus = { phase: 'opening', hasBeenReady: false }
  /** That of the owner from which `#status` is. */
  #portSecret: string | undefined

  private constructor(options: HostOptions, runner: LifecycleRunner) {
    const { settings } = options
    this.#options = options
    this.#runner = runner
    this.#digest = digestOf(settings)
    this.settings = settings
    this.#use = useDirectory(settings.dataDirectory)
  }

  /** Resolves when the host's broker listens. Rejects with ConfigError. */
  static async start(options: HostOptions, runner: LifecycleRunner): Promise<HostMember> {
    const member = new HostMember(options, runner)
    runner.handle(member.#handlers())
    runner.send({ kind: 'start' })
    try {
      await member.#started.promise
      return member
    } catch (error) {
      await member.stop()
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

  get isCutOff(): Member['isCutOff'] {
    return this.#options.mode === 'worker' ? () => this.#status.isCutOff === true : undefined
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
    const { vacancy } = this.#runner.machine.ownership
    return await ((this.#owned?.broker ?? this.#link)?.health() ?? unknownHealth(vacancy))
  }

  async metrics(): Promise<string> {
    return (await (this.#owned?.broker ?? this.#link)?.metrics()) || (await unknownMetrics())
  }

  announceClosing(): void {
    this.#link?.announceClosing()
    // Other processes of the host may need the broker for as long as this one takes to close.
    if (this.#owned?.server.isNeeded === false) this.#owned.broker.beginHandOver()
  }

  async stop(options?: StopOptions): Promise<LeftBehind | undefined> {
    using _use = this.#use
    this.#link?.close()
    if (options !== undefined) await this.#owned?.broker.letGroupsRebalance(options)
    return this.#owned && (await stopOwning(this.#owned, options))
  }

  get #isStarting(): boolean {
    return this.#runner.machine.ownership.isStarting
  }

  #handlers(): Handlers {
    const { send } = this.#runner
    const owned = (): Owned => present(this.#owned, 'this process is the owner')
    return {
      seek: () => this.#seek().catch((error: Error) => send({ kind: 'seekFailed', error })),
      cancelSeek: () => this.#seeking.abort(),
      launch: () => {
        const broker = this.#own(present(this.#lock, 'a launch has the lock'))
        return (this.#isStarting ? broker.start() : broker.takeOver()).then(
          () => send({ kind: 'launched' }),
          (error: Error) => send({ kind: 'launched', error }),
        )
      },
      started: ({ error }) => (error ? this.#started.reject(error) : this.#started.resolve()),
      drain: async ({ sinceMs, timeoutMs }) => {
        using limit = new Deadline(nodeClock, timeoutMs, 'draining')
        await owned().server.drain(sinceMs, limit.signal)
        owned().broker.announceStop()
        send({ kind: 'drained', isNeeded: owned().server.isNeeded })
      },
      leave: async ({ timeoutMs }) => {
        using limit = new Deadline(nodeClock, timeoutMs, 'leaving')
        await owned().broker.leave(limit.signal)
        send({ kind: 'left' })
      },
    }
  }

  async #seek(): Promise<void> {
    const { settings, log, development, isOnDemand } = this.#options
    const { dataDirectory: directory } = settings
    const { send } = this.#runner
    if (!this.#isStarting) {
      if (development) development.check()
      else if (!existsSync(directory)) send({ kind: 'directoryLost', directory })
      // The machine may cancel the search for that.
      await undefined
    }
    const { lock, link, isThisProcess } = await findRole(directory, {
      log,
      onStatus: () => this.#onStatus(),
      signal: this.#seeking.signal,
      waitsForOwner: development !== undefined,
    })
    this.#lock = lock
    if (link === undefined) return send({ kind: 'locked' })
    if (isOnDemand) link.unref()
    this.#link = link
    if (this.#isStarting) {
      // Threads that start their brokers on demand share one, as processes do.
      if (isThisProcess && !isOnDemand) throw usedTwice(directory)
      this.#checkSettings(link)
    }
    send({ kind: 'linked', pid: link.pid, status: link.status })
    this.#onStatus()
    void link.closed.then(() => {
      this.#link = undefined
      send({ kind: 'unlinked' })
    })
  }

  #own(lock: Disposable): OwnBroker {
    const { settings, log } = this.#options
    const { send, machine } = this.#runner
    const privatePort = settings.peers.isPrivate && newPrivatePort()
    const broker: OwnBroker = new OwnBroker({
      ...this.#options,
      settings: { ...settings, privatePort },
      application: this.#runner.application,
      inherited: this.#status,
      isHostClosing: () => machine.ownership.closingSinceMs !== undefined && !server.isNeeded,
      onStatus: () => this.#onStatus(),
      onUnfinishedExit: () => server.isNeeded || send({ kind: 'exitLeftData' }),
      onLost: this.#loss.resolve,
    })
    const server: OwnerServer = new OwnerServer(broker, this.#digest, privatePort?.secret)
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
    this.#runner.send({ kind: 'status', status })
    if (status.phase === 'crashed' && status.hasBeenReady) this.#checkDirectory()
  }

  /** A broker crashes when its files are gone. Its restart would wait for a cluster to copy. */
  #checkDirectory(): void {
    const { dataDirectory: directory } = this.#options.settings
    if (this.#options.development || existsSync(join(directory, 'meta'))) return
    this.#runner.send({ kind: 'directoryLost', directory })
  }
}

async function stopOwning(
  { lock, broker, server }: Owned,
  options: StopOptions | undefined,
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
