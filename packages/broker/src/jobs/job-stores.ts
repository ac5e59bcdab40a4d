// Manages this broker's replicas of job stores, whose tables share one page cache.

import type { BufferPool } from '@klamm/base'
import { LogThrottle, NextTurn, type Timer } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type { BrokerLayers } from '../config/effective.ts'
import type { IndexStore } from '../log-index/index-store.ts'
import { IndexedReplicas, type IndexServices } from '../log-index/indexed-replicas.ts'
import { demotedBrokers } from '../metadata/image/demotions.ts'
import { silentBrokers } from '../metadata/image/silent-brokers.ts'
import type { MetadataChanges } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { JobStoreReport } from '../metrics/report.ts'
import type { Partition } from '../partition/partition.ts'
import { bullmqRules } from './bullmq/store-rules.ts'
import { Forwarders, type ForwardingServices } from './forwarding/forwarders.ts'
import { hasJobsToRun, reportOf } from './report.ts'
import { SharedCommits } from './serving/core/shared-commits.ts'
import { instancesOf } from './serving/instances-of.ts'
import { MetadataReaders } from './serving/metadata-readers.ts'
import type { SenderServices } from './serving/outbox-sender.ts'
import { rewriteBytesOf } from './serving/reclaimer.ts'
import { ruleSources, storeRules } from './serving/store-rules.ts'
import { bytesPerStep, StoreReplica } from './store-replica.ts'
import { StuckLog } from './stuck-log.ts'
import { PageCache } from './table/core/page-cache.ts'
import { TableReplica, tableFormat } from './table/table-replica.ts'

export interface JobStoresOptions
  extends IndexServices,
    Omit<SenderServices, 'warnings' | 'release' | keyof IndexServices> {
  readonly buffers: BufferPool | undefined
  readonly handOver: ForwardingServices['handOver']
  readonly layers: () => BrokerLayers
  readonly voterIds: () => readonly number[]
  readonly isSpaceWanted: () => boolean
  readonly isSpaceScarce: () => boolean
  readonly headroomBytes: () => number
  /** For the pages of all tables. */
  readonly cacheBytes: number
  readonly confirmNotFenced: (signal: AbortSignal) => Promise<boolean>
}

/**
 * LMDB never shrinks a file. So the tables move to a new one when they have been this
 * large, have lost most of that, and their logs are small enough to be read in a moment.
 */
const shrinking = { peakLength: 16 * 1024 * 1024, factor: 3 }
/** Such logs may have an eighth of the greatest length, within these limits. */
const rereadBytes = { least: 64 * 1024 * 1024, most: 128 * 1024 * 1024 }
/** A page that is unused for this long leaves the cache. Most of a backlog is read only once. */
const unusedPageMs = 2_000
/** A checkpoint is one step. So it is kept small while background work yields to requests. */
const pacedCheckpointBytes = 2 * 1024 * 1024
/** The pages that one step of `dropDeletedKeys` reads. */
const leavesPerStep = 32

export class JobStores implements MetadataPublisher, AsyncDisposable {
  readonly name = 'job stores'
  readonly forwarders: Forwarders
  readonly #options: JobStoresOptions
  readonly #replicas: IndexedReplicas<StoreReplica, Uint8Array>
  readonly #cache: PageCache
  readonly #warnings: LogThrottle
  readonly #stuckLog: StuckLog
  readonly #readers = new MetadataReaders<StoreReplica>()
  readonly #sharedCommits = new SharedCommits()
  readonly #rereadRules: NextTurn
  /** What all tables since the start, also deleted ones, have added to the file. */
  readonly #file = { peakLength: 0 }
  /** The replica with the largest log, when all were last compared. */
  #largest: StoreReplica | undefined
  #silent: readonly number[] = []
  #evicting: Timer | undefined
  #confirmedMs = Number.NEGATIVE_INFINITY

  constructor(options: JobStoresOptions) {
    const { clock } = options
    this.#options = options
    this.#cache = new PageCache(options.cacheBytes)
    this.#warnings = new LogThrottle(clock, 60_000)
    this.#stuckLog = new StuckLog(options, () => this.report(hasJobsToRun))
    this.#rereadRules = new NextTurn(clock, () => {
      for (const replica of this.#readers.takeOutdated()) replica.rulesChanged()
    })
    this.#replicas = new IndexedReplicas(options, {
      name: 'the file of the job tables',
      format: tableFormat,
      workPerTurn: bytesPerStep,
      open: (partition, tables) => this.#open(partition, tables),
      close: replica => {
        this.#readers.set(replica, [])
        if (this.#largest === replica) this.#largest = undefined
        replica.close()
      },
      indexOf: replica => replica.table,
      step: (replica, hasTurn) => 1_000 + this.#step(replica, hasTurn),
      isUrgent: () => this.#cache.needsCheckpoint,
      onStored: (stored, unstored) => {
        // All of them may have been waiting for room in the cache.
        if (stored.length > 0)
          for (const each of [...unstored, ...stored]) this.#replicas.wake(each)
        this.trimCache()
        if (this.#isMostlyEmpty()) this.#shrinkFile()
      },
      onDiscarded: () => {
        this.#file.peakLength = 0
      },
    })
    this.forwarders = new Forwarders({
      ...options,
      release: owned => this.#replicas.release(owned),
    })
  }

  /** Undefined unless the partition is a job store. */
  replicaOf(partition: Partition): StoreReplica | undefined {
    return this.#replicas.of(partition)
  }

  replicas(): Iterable<StoreReplica> {
    return this.#replicas.all()
  }

  /** The disk space that must stay free, so that the space of finished jobs can be freed. */
  get rewriteBytes(): number {
    let bytes = 0
    for (const { partition, table } of this.replicas()) bytes += rewriteBytesOf(partition, table)
    return bytes
  }

  report(isWanted: (replica: StoreReplica) => boolean = () => true): JobStoreReport[] {
    const reports = [...this.replicas()].filter(isWanted).map(reportOf)
    this.trimCache()
    return reports
  }

  /** Call when a replica is opened or removed, and when its config changes. */
  onReplica(partition: Partition, exists: boolean): void {
    if (this.#replicas.scope.signal.aborted) return
    this.forwarders.onReplica(partition, exists)
    const isStore = exists && partition.config.isJobStore
    const admitted = () => this.replicaOf(partition)?.leading?.arrivals.whenAdmitted('anywhere')
    partition.hooks.afterProduce = isStore ? admitted : undefined
    this.#replicas.set(partition, isStore)
  }

  leadershipChanged(partition: Partition): void {
    this.forwarders.onReplica(partition)
    this.#replicas.wake(this.replicaOf(partition))
  }

  /** Must be called after the partition manager has received the same changes. */
  publish(changes: MetadataChanges): void {
    this.#replicas.deleteStrays()
    this.forwarders.metadataChanged(changes)
    const silent = silentBrokers(changes.after)
    if (silent.join() !== this.#silent.join()) {
      this.#silent = silent
      for (const replica of this.replicas()) if (replica.leading) this.#replicas.wake(replica)
    }
    // The new metadata becomes current only after all publishers have returned.
    if (this.#readers.changed(changes)) this.#rereadRules.schedule()
  }

  /** About the size of a new file with the tables. Short rows take twice their length there. */
  get fileBytes(): number {
    return [...this.replicas()].reduce((sum, { table }) => sum + 2 * table.tree.root.length, 0)
  }

  /** See `IndexedReplicas.rewriteFile`. */
  async rewriteFile(hasRoom: () => boolean, signal: AbortSignal): Promise<boolean> {
    if (!(await this.#replicas.rewriteFile(hasRoom, signal))) return false
    this.#file.peakLength = 0
    for (const { table } of this.replicas()) table.movedToNewFile()
    return true
  }

  /**
   * Takes the keys of deleted rows out of the table's inner pages, and asks for a checkpoint.
   * Resolves with false if the table was replaced meanwhile.
   */
  async dropDeletedKeys(replica: StoreReplica, signal: AbortSignal): Promise<boolean> {
    const { table } = replica
    const { tree } = table
    let next: string | undefined = ''
    const step = (): boolean => {
      if (!this.#replicas.isOpen(replica) || table.tree !== tree) return false
      try {
        if (replica.rebuildIfRepaired()) return false
        next = tree.renewBounds(next ?? '', leavesPerStep)
      } catch (error) {
        this.#replicas.handleError(error)
        return false
      }
      table.requestCheckpoint()
      this.#afterWork(replica)
      return true
    }
    while (next !== undefined) if (!(await this.#options.pacer.run(step, signal))) return false
    return true
  }

  /** Call after a test has made the wall clock jump by `ms`. */
  timeSkipped(ms: number): void {
    for (const replica of this.replicas()) {
      if (replica.leading === undefined) continue
      replica.rulesChanged()
      replica.leading.claims.timeSkipped(ms)
      this.#replicas.wake(replica)
    }
  }

  /** Call after reading a table outside of a change. */
  trimCache(): void {
    this.#cache.trim()
    if (!this.#cache.isLarge) return
    this.#evicting ??= this.#options.clock.setTimer(unusedPageMs, () => {
      this.#evicting = undefined
      this.#cache.evictUnused()
      this.trimCache()
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#replicas.closeAll()
    this.#evicting?.cancel()
    this.#stuckLog[Symbol.dispose]()
    await this.forwarders[Symbol.asyncDispose]()
    await this.#replicas[Symbol.asyncDispose]()
  }

  #open(partition: Partition, tables: IndexStore<Uint8Array>): StoreReplica {
    const { clock, image, layers } = this.#options
    const replicas = this.#replicas
    const replica: StoreReplica = new StoreReplica({
      ...this.#options,
      partition,
      table: new TableReplica(partition, tables, this.#cache, this.#file),
      sharedCommits: this.#sharedCommits,
      warnings: this.#warnings,
      rules: () => {
        this.#readers.set(replica, ruleSources(partition, image(), layers()))
        const rules = storeRules(partition, image(), layers(), Boolean(clock.skippedMs?.()))
        return partition.config.isBullmqQueue ? bullmqRules(rules, partition, image()) : rules
      },
      instances: () => instancesOf(partition, image(), layers(), this.#options.voterIds()),
      demoted: () => demotedBrokers(image()),
      silent: () => this.#silent,
      confirm: maxAgeMs => this.#confirm(maxAgeMs),
      wake: () => replicas.wake(replica),
      wakeInBackground: () => replicas.wakeInBackground(replica),
      onChanged: dueMs => {
        replicas.dueTimes.noteTime()
        replicas.dueTimes.set(replica, dueMs)
        this.#afterWork(replica)
      },
      onError: error => replicas.handleError(error),
      release: owned => replicas.release(owned),
    })
    return replica
  }

  async #confirm(maxAgeMs: number): Promise<boolean> {
    const { clock, confirmNotFenced } = this.#options
    const nowMs = clock.monotonicMs()
    if (nowMs - this.#confirmedMs < maxAgeMs) return true
    const isConfirmed = await confirmNotFenced(this.#replicas.scope.signal).catch(() => false)
    if (isConfirmed) this.#confirmedMs = Math.max(this.#confirmedMs, nowMs)
    return isConfirmed
  }

  #step(replica: StoreReplica, hasTurn: boolean): number {
    try {
      const bytes = replica.step(hasTurn)
      this.#afterWork(replica)
      return bytes
    } catch (error) {
      // A leader has reported its error already.
      if (error instanceof KafkaError) return 0
      throw error
    }
  }

  #afterWork(replica: StoreReplica): void {
    this.trimCache()
    this.#replicas.changed(replica)
    if (hasJobsToRun(replica)) this.#stuckLog.watch()
    const isLarge = this.#cache.unstoredBytes >= pacedCheckpointBytes
    if (isLarge && this.#options.pacer.pauseMs > 0) this.#replicas.storeEarly()
  }

  /** A copy keeps the queues running. Building the tables again needs no free space. */
  #shrinkFile(): void {
    if (this.#replicas.isRewriting) return
    const { headroomBytes } = this.#options
    const hasRoom = (): boolean => headroomBytes() > 0
    if (headroomBytes() <= this.fileBytes) this.#replicas.rebuildAll()
    else {
      this.#replicas.scope.spawn('shrink the file of the job tables', async signal => {
        await this.rewriteFile(hasRoom, signal)
      })
    }
  }

  /** Visits all replicas only if the file is large, and the log that was largest no longer is. */
  #isMostlyEmpty(): boolean {
    const { peakLength } = this.#file
    const maxLogBytes = Math.min(Math.max(peakLength / 8, rereadBytes.least), rereadBytes.most)
    const sizeOf = (replica?: StoreReplica): number => replica?.partition.log.sizeBytes ?? 0
    if (peakLength < shrinking.peakLength || sizeOf(this.#largest) > maxLogBytes) return false
    let [logBytes, length] = [0, 0]
    for (const replica of this.replicas()) {
      logBytes += sizeOf(replica)
      length += replica.table.tree.root.length
      if (sizeOf(replica) > sizeOf(this.#largest)) this.#largest = replica
    }
    return logBytes <= maxLogBytes && length <= peakLength / shrinking.factor
  }
}
