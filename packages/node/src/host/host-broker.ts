// Runs one broker of a multi-host cluster in this thread, for `klamm broker` and `startBroker`.

import { accessSync, constants, mkdirSync } from 'node:fs'
import { present } from '@klamm/base'
import {
  ConfigError,
  type Logger,
  type Network,
  type StorageEngine,
  type Timer,
} from '@klamm/base/env'
import { nodeClock, SocketNetwork, systemRandom, systemSecrets } from '@klamm/base/node'
import {
  type Broker,
  type BrokerOptions,
  type LeftBehind,
  newUsers,
  type ProbePeers,
} from '@klamm/broker'
import { tuningOf } from '@klamm/broker/config'
import type { RestoreWatch } from '@klamm/broker/lease'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import type { BackupOptions } from '../config/backup-option.ts'
import { warnOfIgnoredConfigs } from '../config/ignored-configs.ts'
import { marksFor } from '../config/platform-marks.ts'
import { isUnused } from '../directory/first-start.ts'
import { fullDiskAdvice } from '../directory/full-disk.ts'
import { generationFile, repairGenerationFile } from '../directory/generation.ts'
import { keepPrivate } from '../directory/private-directory.ts'
import { adoptRestoredBroker } from '../directory/restored.ts'
import { systemResolve } from '../join/addresses.ts'
import {
  Membership,
  type MembershipOptions,
  type OpenMember,
  type Place,
} from '../join/membership.ts'
import { peerProber } from '../join/probe-peers.ts'
import type { NodeState } from '../metrics/health.ts'
import { nodeReport } from '../metrics/node-report.ts'
import { Fence } from '../peers/fence.ts'
import { type PeerNetworkOptions, peerNetwork, peerSockets } from '../peers/peer-network.ts'
import { privateListener } from '../peers/private-port.ts'
import { listenError } from '../run/listen-error.ts'
import type { MemoryPlacement } from '../run/memory-budget.ts'
import type { NodeOptions } from '../run/node-options.ts'
import { openNode, openStorage, operatorError } from '../run/open-node.ts'
import type { LoadedCertificates } from '../security/tls/expiry.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import { FixedMembership } from './fixed-membership.ts'
import type { LeasedHost } from './leased-host.ts'
import { RecoveryRestart } from './recovery-restart.ts'
import type { RestoringCluster } from './restoring-cluster.ts'

export interface HostBrokerOptions extends PeerNetworkOptions {
  /** Aborts the wait for other instances; `opened` then rejects with `signal.reason`. */
  readonly signal?: AbortSignal
  /** See `MembershipOptions`. Default: the check that the backup is the cluster's own. */
  readonly checkCluster?: (clusterId: string) => Promise<void>
  /** Where the broker runs. Default: on an application's event loop. */
  readonly mode?: MemoryPlacement['mode']
  /** See `BrokerOptions` of `startBroker`. Resolves with the problem, if it has failed. */
  readonly beforeTakeOver?: (() => Promise<string | undefined>) | undefined
  /**
   * The ids of the clusters to which this process has applied `users`. The process has read the
   * list only once, so applying it again could undo the newer list of another broker.
   */
  readonly declaredIn?: { has(clusterId: string): boolean; add(clusterId: string): void }
}

/** A broker's ids, which it has from its settings, its data directory or the controller. */
export interface HostIds {
  readonly brokerId: number
  readonly clusterId: string
}

/**
 * The pauses before the lines in which a broker that is not ready logs what it waits for, in ms. By
 * the second line, an open broker has found the cause. Instances never start at the same moment, so
 * the first two lines are no warnings.
 */
const waitingLogMs = { first: [3_000, 2_500, 9_500], next: 30_000 }

/** How long `ready` waits for the other voters of a new cluster, and the poll interval, in ms. */
const firstVotersMs = { most: 10_000, poll: 10 }

/** How long an instance that cannot start tries to release its backup's lease, in ms. */
const releaseMs = 3_000

/** A single instance's last upload gets at least this many ms, however short the hand-over is. */
const lastPointMs = 10_000

const adviceOnLoss =
  'If all disks are lost, start the instances with KLAMM_BROKER_BACKUP_RESTORE_IF_EMPTY=true ' +
  'and expect, to restore the backup'

export class HostBroker {
  readonly #log: Logger
  readonly #stopped = new AbortController()
  readonly #failure = Promise.withResolvers<Error>()
  #membership!: Membership | FixedMembership
  #opened: Promise<void> = Promise.resolve()
  #formed: Promise<void> | undefined
  #broker: Broker | undefined
  /** Set for a single instance that hands over through its backup. */
  #leased: LeasedHost | undefined
  /** Set for one of several instances with `backup.restoreIfEmpty`. */
  #restoring: RestoringCluster | undefined
  #startOver: (() => void) | undefined
  #tellIds: (() => void) | undefined
  #tellRegistryPort: (() => void) | undefined
  #watchHandOver: (() => void) | undefined
  #watchCutOff: (() => void) | undefined
  #restoreWatch: RestoreWatch | undefined
  #recovery: RecoveryRestart | undefined
  /** The latest restart for a recovery. Never rejects. */
  #restarted: Promise<void> | undefined
  #error: Error | undefined
  #waitingLog: Timer | undefined
  #stopping: Promise<LeftBehind | undefined> | undefined

  private constructor(log: Logger) {
    this.#log = log
  }

  /**
   * Resolves when the broker listens, without waiting for other brokers. Rejects with ConfigError
   * for problems that the operator can fix. `settings` must have passed `withOwnAddress`.
   */
  static async start(settings: BrokerSettings, options: HostBrokerOptions): Promise<HostBroker> {
    warnOfSettings(settings, options.log)
    checkWritable(settings.dataDirectory)
    keepPrivate(settings.dataDirectory)
    const self = new HostBroker(options.log)
    try {
      if (settings.backup?.restoreIfEmpty)
        await self.#startRestored(settings, settings.backup, options)
      else await self.#open(settings, options)
    } catch (error) {
      await self.#leased?.close(releaseMs)
      const findsPeers = (settings.join?.length ?? 0) > 0
      throw operatorError(error, { ...settings, voters: [], findsPeers })
    }
    const { signal } = self.#stopped
    self.#restoreWatch?.run(signal).catch(error => signal.aborted || self.#fail(error))
    return self
  }

  /** Settles when the broker has a cluster and its storage is open. */
  get opened(): Promise<void> {
    return this.#opened
  }

  /** Undefined until an instance with an empty data directory has joined a cluster. */
  get ids(): HostIds | undefined {
    return this.#membership.identity
  }

  /** Calls `tell` as soon as the broker has its ids, which may be now. */
  onIds(tell: (ids: HostIds) => void): void {
    const tellIds = (): void => this.ids && tell(this.ids)
    this.#tellIds = tellIds
    if (this.ids !== undefined) tellIds()
    else this.#opened.then(tellIds, tellIds)
  }

  /** Calls `tell` when the schema registry listens, which is before the broker is ready. */
  onRegistryPort(tell: (port: number) => void): void {
    const tellPort = (): void => {
      const port = this.#broker?.schemaRegistryPort
      if (port !== undefined) tell(port)
    }
    this.#tellRegistryPort = tellPort
    this.#opened.then(tellPort, tellPort)
  }

  /** See `Broker.onHandOverDue`. */
  onHandOverDue(tell: (isDue: boolean) => void): void {
    const watch = (): void => this.#broker?.onHandOverDue(tell)
    this.#watchHandOver = watch
    this.#opened.then(watch, watch)
  }

  /** See `Quorum.onCutOff`. */
  onCutOff(tell: (isCutOff: boolean) => void): void {
    const watch = (): void => this.#broker?.quorum.onCutOff(tell)
    this.#watchCutOff = watch
    this.#opened.then(watch, watch)
  }

  /** Resolves on a fatal error. The caller must then stop the broker. */
  get failure(): Promise<Error> {
    return this.#failure.promise
  }

  /**
   * Resolves when the controller has unfenced the broker. Rejects if the broker fails or stops
   * before that.
   */
  async ready(): Promise<void> {
    if (this.#error !== undefined) throw this.#error
    // The stop that follows a failure must not hide it.
    const serving = this.#whenServing().catch(error => Promise.reject(this.#error ?? error))
    await Promise.race([serving, this.failure.then(error => Promise.reject(error))])
  }

  state(): NodeState {
    const brokerId = this.ids?.brokerId ?? -1
    // Making the report can itself find a fatal error.
    const report = this.#error ? undefined : this.#broker && nodeReport(this.#broker)
    if (this.#error !== undefined)
      return { brokerId, report: undefined, trouble: `it crashed: ${this.#error.message}` }
    const warning = this.#warning()
    const lease = this.#broker?.isServing ? this.#restoring?.lease : undefined
    const refusal = (this.#leased?.instance ?? lease)?.reason
    return {
      brokerId,
      report,
      trouble: this.#waitingFor(),
      refusal,
      ...(warning && { warning }),
    }
  }

  readonly #warning = (): string | undefined =>
    this.#membership.warning ?? this.#leased?.instance.warning

  readonly #notices = (own: readonly CodedNotice[]): readonly CodedNotice[] => [
    ...withWarning(own, this.#warning()),
    ...((this.#leased?.instance ?? this.#restoring?.lease)?.notices ?? []),
    ...(this.#restoreWatch?.notices ?? []),
  ]

  /** See `Broker.leave`. An instance that has not joined has nothing to hand over. */
  async leave(signal: AbortSignal): Promise<void> {
    if (this.ids === undefined) return
    await this.#restarted
    await this.#opened
    await this.#broker?.leave(signal)
  }

  /** See `Broker.announceStop`. */
  announceStop(): void {
    this.#broker?.announceStop('alone')
  }

  /** Shuts down gracefully. See `Broker.stop` for the meaning of `handOverMs`. */
  stop(handOverMs: number): Promise<LeftBehind | undefined> {
    this.#waitingLog?.cancel()
    this.#stopped.abort(new Error('the broker stopped before it was ready'))
    const opened = this.#restarted?.then(() => this.#opened) ?? this.#opened
    this.#stopping ??= opened
      .then(
        async () => {
          const limitMs = this.#error === undefined ? Math.max(lastPointMs, handOverMs) : undefined
          const problem = await this.#leased?.close(limitMs)
          await this.#membership[Symbol.asyncDispose]()
          const left = await this.#broker?.stop(handOverMs)
          return problem === undefined ? left : { problem, hasSurvivors: true }
        },
        // A restore may have taken the lease.
        async () => void (await this.#leased?.close(releaseMs)),
      )
      .finally(() => this.#restoring?.lease[Symbol.asyncDispose]())
    return this.#stopping
  }

  async #startRestored(
    given: BrokerSettings,
    wanted: BackupOptions,
    options: HostBrokerOptions,
  ): Promise<void> {
    const { LeasedHost, prepareBackup, restoreWatch } = await import('./leased-host.ts')
    const settings = await prepareBackup(given, wanted, options)
    const { backup } = settings
    this.#restoreWatch = backup && restoreWatch(settings, backup, () => this.#broker)
    if (settings.join?.length) {
      const { restoringCluster, checkPreviewsCluster } = await import('./restoring-cluster.ts')
      const checkCluster = (id: string): Promise<void> => checkPreviewsCluster(wanted, id)
      if (backup === undefined) return await this.#open(settings, { ...options, checkCluster })
      const prepare = async (): Promise<void> => {
        this.#restoring = await restoringCluster(settings, backup, this.#log, it => this.#fail(it))
      }
      await prepare()
      // A one-off process only joins, because its end would take a restored cluster with it.
      const expect = marksFor(backup, settings.marks).oneOff ? undefined : settings.expect
      this.#startOver = () => {
        const keepsCopy = this.#broker?.hasVoteOrRecords === true
        this.#restart({ ...settings, expect }, options, async () => {
          await this.#restoring?.lease[Symbol.asyncDispose]()
          await (await import('../directory/leased.ts')).discardData(
            settings.dataDirectory,
            keepsCopy,
          )
          await prepare()
        })
      }
      return await this.#open({ ...settings, expect }, options)
    }
    if (backup === undefined || backup.lease === false) return await this.#open(settings, options)
    this.#leased = new LeasedHost(settings, backup, options, error => this.#fail(error))
    await this.#leased.prepare(options.signal)
    await this.#open(settings, options)
    this.#leased.run({
      ready: async () => {
        await this.#opened
        const broker = present(this.#broker, 'the broker is open')
        await broker.ready()
        return broker
      },
      stop: () => this.#closeBroker(),
      start: () => this.#reopen(settings, options),
    })
  }

  async #closeBroker(): Promise<void> {
    const broker = this.#broker
    this.#broker = undefined
    await this.#membership[Symbol.asyncDispose]()
    await broker?.stop(0)
  }

  async #reopen(settings: BrokerSettings, options: HostBrokerOptions): Promise<void> {
    await this.#open(settings, options)
    await this.#opened
    this.#tellIds?.()
    this.#tellRegistryPort?.()
    this.#watchHandOver?.()
    this.#watchCutOff?.()
  }

  #restart(
    settings: BrokerSettings,
    options: HostBrokerOptions,
    between: () => Promise<void>,
  ): void {
    const { signal } = this.#stopped
    if (signal.aborted || this.#error !== undefined || this.#broker === undefined) return
    const restart = async (): Promise<void> => {
      await this.#closeBroker()
      await between()
      if (!signal.aborted) await this.#reopen(settings, options)
    }
    this.#restarted = restart().catch(error => {
      if (error !== signal.reason) this.#fail(error)
    })
  }

  #newRecovery(settings: BrokerSettings, options: HostBrokerOptions): RecoveryRestart {
    return new RecoveryRestart({
      clock: nodeClock,
      log: this.#log,
      generations: generationFile(settings.dataDirectory),
      restart: between => this.#restart(settings, options, between),
      rewrite: async backup =>
        (await import('./recover-directory.ts')).recoverOwnDirectory(
          settings,
          backup,
          this.#stopped.signal,
        ),
    })
  }

  async #open(settings: BrokerSettings, options: HostBrokerOptions): Promise<void> {
    const { signal } = options
    await adoptRestoredBroker(settings.dataDirectory)
    const lease = this.#leased?.instance ?? this.#restoring?.lease
    this.#recovery ??= this.#newRecovery(settings, options)
    const onFailure = (error: unknown): void => {
      // A restored cluster may have given this broker's id to another.
      if (this.#restoring || !this.#recovery?.rejoins(this.#broker, error)) this.#fail(error)
    }
    this.#membership = await membershipOf(
      settings,
      options,
      lease,
      this.#restoring && { ...this.#restoring, startOver: this.#startOver },
      this.#recovery,
      this.#notices,
      onFailure,
    )
    this.#waitingLog?.cancel()
    const ended = signal ? AbortSignal.any([signal, this.#stopped.signal]) : this.#stopped.signal
    const { opened } = await this.#membership.start(ended)
    this.#opened = opened.then(broker => {
      this.#broker = broker
    })
    this.#opened.catch((error: unknown) => {
      this.#waitingLog?.cancel()
      if (!ended.aborted) this.#fail(error)
    })
    this.#logWaiting(0)
  }

  async #whenServing(): Promise<void> {
    await this.#leased?.instance.whenServing(this.#stopped.signal)
    await this.#opened
    await this.#whenUnfenced()
    await this.#restoring?.lease.whenValid(this.#stopped.signal)
    this.#formed ??= this.#whenFormed()
    await this.#formed
  }

  /** Waits through the restart for a recovery. */
  async #whenUnfenced(): Promise<void> {
    const restarted = this.#restarted
    await restarted
    if (this.#broker === undefined && restarted !== undefined)
      throw this.#error ?? this.#stopped.signal.reason
    await this.#broker?.ready().catch((error: unknown) => {
      return restarted === this.#restarted ? Promise.reject(error) : this.#whenUnfenced()
    })
  }

  async #whenFormed(): Promise<void> {
    const endMs = nodeClock.monotonicMs() + firstVotersMs.most
    const broker = this.#broker
    while (broker && this.#membership.isForming(broker) && nodeClock.monotonicMs() < endMs) {
      await nodeClock.sleep(firstVotersMs.poll, this.#stopped.signal)
    }
  }

  /** Why the broker is not ready, if it is waiting for other brokers. */
  #waitingFor(): string | undefined {
    if (this.#broker?.isServing) return undefined
    if (this.#broker === undefined && this.#restarted !== undefined && this.ids !== undefined)
      return 'it is restarting for the recovery of the cluster'
    const { peers, waitingFor } = this.#membership
    const refusal = peers?.moves.ownRefusal
    if (refusal !== undefined) return refusal
    // Until the diagnosis has read the stored addresses, a broker that restarted knows none.
    const known = [...(peers?.problems ?? [])].filter(([, text]) => !text.startsWith('no address'))
    // The diagnosis connects as a guest, and so does not see why a handshake is rejected.
    const isRejected = known.some(([, text]) => /certificate|recover|belongs to/.test(text))
    const diagnosis = this.#broker?.quorum.noController
    if (diagnosis !== undefined && !isRejected) return diagnosis
    const problems = known.map(([id, text]) => `broker ${id} (${text})`)
    const missing = problems.length === 0 ? '' : `; cannot reach ${problems.sort().join(', ')}`
    if (this.#broker === undefined) return waitingFor && waitingFor + missing
    return missing === '' ? undefined : `waiting for a majority of the voters${missing}`
  }

  #logWaiting(count: number): void {
    this.#waitingLog = nodeClock.setTimer(waitingLogMs.first[count] ?? waitingLogMs.next, () => {
      if (this.#broker?.isServing) return
      const reason = this.#waitingFor()
      const level = count < 2 ? 'info' : 'warn'
      if (reason !== undefined) this.#log[level]('the broker is not ready', { reason })
      this.#logWaiting(count + 1)
    })
  }

  #fail(error: unknown): void {
    this.#error ??= error instanceof Error ? error : new Error(String(error))
    const first = this.#error
    // The caller may end this thread at once, and a fenced broker has yet to tell the others.
    const report = (): void => this.#failure.resolve(first)
    this.#membership[Symbol.asyncDispose]().then(report, report)
  }
}

async function membershipOf(
  settings: BrokerSettings,
  options: HostBrokerOptions,
  lease: BrokerOptions['lease'],
  restoring: (RestoringCluster & Pick<MembershipOptions, 'startOver'>) | undefined,
  recovery: RecoveryRestart,
  withHost: (own: readonly CodedNotice[]) => readonly CodedNotice[],
  onFailure: (error: unknown) => void,
): Promise<Membership | FixedMembership> {
  const { log, mode = 'inline', checkCluster = id => checkBackup(settings, id, log) } = options
  const certificates: LoadedCertificates = new Map()
  const opener =
    (storage?: StorageEngine): OpenMember =>
    async ({ beforeStart, notices: own, ...place }, peers, brokerLog) => {
      const node = await nodeOptions(settings, place, options)
      const probePeers = proberOf(settings, place, sockets)
      const notices = () => withHost(own?.() ?? [])
      const hooks = {
        lease,
        beforeStart,
        notices,
        certificates,
        probePeers,
        recoveryHost: recovery.host(),
        onUsersApplied: () => options.declaredIn?.add(place.clusterId),
      }
      const env = { peers, clients: peers.clients, log: brokerLog, ...hooks }
      const broker = await openNode(node, env, onFailure, storage)
      const { listeners } = settings
      brokerLog.info('listening', { listeners, peers: settings.peers.advertised })
      return broker
    }
  const checkPorts = (): Promise<void> => checkPortsAreFree(settings)
  repairGenerationFile(settings.dataDirectory)
  const generations = generationFile(settings.dataDirectory)
  // Any other instance learns its cluster from its storage or from its peers.
  const isClusterKnown =
    settings.join === undefined || (settings.join.length === 0 && isUnused(settings.dataDirectory))
  if (isClusterKnown) await checkBackup(settings, settings.clusterId, log)
  const { privatePort } = settings
  const tcp = await peerSockets(settings.peers, options, certificates)
  const sockets = privatePort ? privateListener(tcp, settings.peers.listen, privatePort, log) : tcp
  if (settings.join === undefined) {
    const watched = settings.voters.has(settings.brokerId) ? [] : [...settings.voters.keys()]
    const fence = new Fence(generations, isUnused(settings.dataDirectory), watched)
    const peers = await peerNetwork(settings, { ...options, fence, sockets })
    return new FixedMembership({
      settings,
      peers,
      fence,
      log,
      open: opener(),
      checkPorts,
      onFailure,
    })
  }
  const storage = await openStorage(settings, log, mode)
  return new Membership({
    join: settings.join,
    expect: settings.mayBootstrap === false && !restoring ? undefined : settings.expect,
    bootstrapUntilMs: settings.bootstrapUntilMs,
    ...restoring,
    adviceOnLoss: settings.backup && !restoring ? adviceOnLoss : undefined,
    listen: settings.peers.listen,
    advertised: settings.peers.advertised,
    sockets,
    resolve: systemResolve,
    storage,
    generations,
    clock: nodeClock,
    random: systemRandom(),
    log,
    open: opener(storage),
    checkPorts,
    ...(!isClusterKnown && { checkCluster }),
    onFailure,
  })
}

/** The command line and the console learn of the host's warning through its broker. */
function withWarning(
  notices: readonly CodedNotice[],
  message: string | undefined,
): readonly CodedNotice[] {
  return message === undefined
    ? notices
    : [...notices, { code: 'second_cluster', message, isDegrading: true }]
}

function proberOf(settings: BrokerSettings, { clusterId }: Place, sockets: Network): ProbePeers {
  const { join = [], voters: contacts, dataDirectory } = settings
  const { lineage } = generationFile(dataDirectory).read()
  const env = { sockets, resolve: systemResolve, clock: nodeClock }
  return peerProber({ ...env, clusterId, lineage, join, contacts })
}

async function checkBackup(
  { backup }: BrokerSettings,
  clusterId: string | undefined,
  log: Logger,
): Promise<void> {
  if (backup === undefined) return
  await (await import('../objects/check-prefix.ts')).checkPrefix(backup, clusterId, () => log)
}

function warnOfSettings(settings: BrokerSettings, log: Logger): void {
  warnOfIgnoredConfigs(settings.config, settings.listeners, () => log)
  if (settings.voters.size === 2) {
    log.warn('two voters tolerate no failure, because a majority needs both; use three voters')
  }
}

/**
 * Detects an unusable data directory at startup. A new broker would otherwise detect it only after
 * the bootstrap handshake, when it opens its storage.
 */
function checkWritable(directory: string): void {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    accessSync(directory, constants.R_OK | constants.W_OK)
  } catch (error) {
    const message = (error as Error).message + fullDiskAdvice(error)
    throw new ConfigError(`the data directory ${directory} cannot be used: ${message}`, {
      cause: error,
    })
  }
}

/**
 * Checks at startup that no client port is in use. A new broker would otherwise detect a port
 * conflict only after the bootstrap handshake, when it opens its client ports.
 */
async function checkPortsAreFree({ listeners }: BrokerSettings): Promise<void> {
  for (const { host, port } of listeners) {
    const listener = await new SocketNetwork()
      .listen({ kind: 'tcp', host, port }, stream => stream.end())
      .catch((error: unknown) => Promise.reject(listenError(error)))
    await listener.close()
  }
}

async function nodeOptions(
  settings: BrokerSettings,
  place: Place,
  { mode = 'inline', declaredIn }: HostBrokerOptions,
): Promise<NodeOptions> {
  const { listeners, peers, dataDirectory } = settings
  return {
    ...place,
    zone: settings.zone ?? `broker-${place.brokerId}`,
    listeners,
    firstUsers: await newUsers(settings.users, systemSecrets()),
    declaredUsers: declaredIn?.has(place.clusterId) ? [] : settings.users,
    peerEndpoint: peers.advertised,
    dataDirectory,
    durability: settings.durability,
    config: [...settings.config],
    logLevel: settings.logLevel,
    ...tuningOf(settings),
    backup: settings.backup,
    schemaRegistry: settings.schemaRegistry,
    memory: placementOf(settings, mode),
  }
}

function placementOf(settings: BrokerSettings, mode: MemoryPlacement['mode']): MemoryPlacement {
  return { bytes: settings.memoryBytes, mode, brokerCount: 1 }
}
