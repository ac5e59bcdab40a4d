// Manages this broker's replicas of job stores. They share one storage environment for their
// tables, one page cache, one timer and one queue of work.

import {
  type Clock,
  LogThrottle,
  NextTurn,
  Notifier,
  type StorageEngine,
  StorageError,
  TaskScope,
} from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type { BrokerLayers } from '../config/effective.ts'
import type { MetadataChanges } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { JobStoreReport } from '../metrics/report.ts'
import type { Partition } from '../partition/partition.ts'
import { DueTimes } from '../schedule/due-times.ts'
import { type IndexChanges, IndexStore, type IndexTable } from '../schedule/index-store.ts'
import { PageCache } from './core/page-cache.ts'
import { Feeders, type FeedServices } from './feeders.ts'
import type { SenderServices } from './outbox-sender.ts'
import { reportOf } from './report.ts'
import { bytesPerStep, StoreReplica } from './store-replica.ts'
import { storeRules } from './store-rules.ts'
import { TableReplica, tableFormat } from './table-replica.ts'

export interface JobStoresOptions extends Omit<SenderServices, 'warnings' | 'release'> {
  readonly clock: Clock
  readonly storage: StorageEngine
  readonly handOver: FeedServices['handOver']
  readonly layers: () => BrokerLayers
  /** For the pages of all tables. */
  readonly cacheBytes: number
  /** Whether the broker has opened the replicas that the metadata assigns to it. */
  readonly hasReplicas: () => boolean
  readonly hasDiskSpace: () => boolean
  readonly confirmNotFenced: (signal: AbortSignal) => Promise<boolean>
}

/** Checkpoints are written this often, or once changed pages fill a third of the cache. */
const checkpointMs = 2_000
const urgentCheckpointMs = 5
/**
 * LMDB never shrinks a file. So the tables are built again in a new one when they have been this
 * large, and their logs are now small enough to be read in a moment.
 */
const shrinking = { peakLength: 64 * 1024 * 1024, factor: 8, logBytes: 128 * 1024 * 1024 }

export class JobStores implements MetadataPublisher, AsyncDisposable {
  readonly name = 'job stores'
  readonly feeders: Feeders
  readonly #options: JobStoresOptions
  readonly #tables: IndexStore<Uint8Array>
  readonly #cache: PageCache
  readonly #scope: TaskScope
  readonly #warnings: LogThrottle
  /** By log id. */
  readonly #replicas = new Map<string, StoreReplica>()
  readonly #runnable = new Set<StoreReplica>()
  readonly #nextTurn: NextTurn
  readonly #dueTimes: DueTimes<StoreReplica>
  readonly #unstored = new Set<StoreReplica>()
  readonly #storeNow: Notifier
  #isStoring = false
  #hasDeletedStrays = false
  #hasNewRules = false
  #confirmedMs = Number.NEGATIVE_INFINITY
  /** What the tables that were deleted since the start have added to the file. */
  #deletedLength = 0

  constructor(options: JobStoresOptions) {
    const { clock, storage, onFailure } = options
    this.#options = options
    this.#tables = new IndexStore(storage, tableFormat)
    this.#cache = new PageCache(options.cacheBytes)
    this.#scope = new TaskScope((_task, error) => onFailure(error))
    this.#warnings = new LogThrottle(clock, 60_000)
    this.#nextTurn = new NextTurn(clock, () => this.#run())
    this.#dueTimes = new DueTimes(clock, replica => this.#wake(replica))
    this.#storeNow = new Notifier(clock)
    this.feeders = new Feeders({ ...options, release: owned => this.#release(owned) })
  }

  /** Undefined unless the partition is a job store. */
  replicaOf(partition: Partition): StoreReplica | undefined {
    return this.#replicas.get(partition.key)
  }

  replicas(): Iterable<StoreReplica> {
    return this.#replicas.values()
  }

  report(): JobStoreReport[] {
    const reports = [...this.#replicas.values()].map(reportOf)
    this.#cache.trim()
    return reports
  }

  /** Call when a replica is opened or removed, and when its config changes. */
  onReplica(partition: Partition, exists: boolean): void {
    if (this.#scope.signal.aborted) return
    this.feeders.onReplica(partition, exists)
    const replica = this.replicaOf(partition)
    const isStore = exists && partition.config.isJobStore
    if (isStore && replica === undefined) this.#guarded(() => this.#open(partition), partition)
    if (isStore || replica === undefined) return
    this.#deletedLength += replica.table.peakLength
    this.#close(replica)
    this.#tables.delete(partition.key)
    this.#storeLater()
  }

  leadershipChanged(partition: Partition): void {
    this.feeders.onReplica(partition)
    const replica = this.replicaOf(partition)
    if (replica !== undefined) this.#wake(replica)
  }

  /** Must be called after the partition manager has received the same changes. */
  publish({ topics, configs }: MetadataChanges): void {
    if (!this.#hasDeletedStrays && this.#options.hasReplicas()) {
      this.#hasDeletedStrays = true
      this.#guarded(() => this.#tables.deleteOthers(logId => this.#replicas.has(logId)))
      this.#storeLater()
    }
    if (topics.length + configs.length > 0) this.feeders.metadataChanged()
    if (this.#replicas.size === 0 || (topics.length === 0 && configs.length === 0)) return
    // The new metadata becomes current only after all publishers have returned.
    this.#hasNewRules = true
    this.#nextTurn.schedule()
  }

  /** Call after reading a table outside of a change. */
  trimCache(): void {
    this.#cache.trim()
  }

  /** Stops without a checkpoint. The next start reads the end of each log again. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const replica of [...this.#replicas.values()]) this.#close(replica)
    this.#dueTimes.stop()
    await this.feeders[Symbol.asyncDispose]()
    await this.#scope[Symbol.asyncDispose]()
    await this.#tables[Symbol.asyncDispose]()
  }

  #open(partition: Partition): void {
    const { image, layers } = this.#options
    const replica: StoreReplica = new StoreReplica({
      ...this.#options,
      partition,
      table: new TableReplica(partition, this.#tables, this.#cache),
      warnings: this.#warnings,
      rules: () => storeRules(partition, image(), layers()),
      confirm: maxAgeMs => this.#confirm(maxAgeMs),
      wake: () => this.#wake(replica),
      onChanged: dueMs => {
        this.#dueTimes.noteTime()
        this.#dueTimes.set(replica, dueMs)
        this.#afterWork(replica)
      },
      onError: error => this.#handleError(error),
      release: owned => this.#release(owned),
    })
    this.#replicas.set(partition.key, replica)
    this.#wake(replica)
  }

  #release(owned: AsyncDisposable): void {
    this.#scope.spawn('stop sending', async () => owned[Symbol.asyncDispose]())
  }

  #close(replica: StoreReplica): void {
    this.#replicas.delete(replica.partition.key)
    replica.close()
    for (const each of [this.#runnable, this.#unstored]) each.delete(replica)
  }

  #isOpen(replica: StoreReplica): boolean {
    return this.replicaOf(replica.partition) === replica
  }

  async #confirm(maxAgeMs: number): Promise<boolean> {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - this.#confirmedMs < maxAgeMs) return true
    const isConfirmed = await this.#options.confirmNotFenced(this.#scope.signal).catch(() => false)
    if (isConfirmed) this.#confirmedMs = Math.max(this.#confirmedMs, nowMs)
    return isConfirmed
  }

  #wake(replica: StoreReplica): void {
    if (!this.#isOpen(replica)) return
    this.#runnable.add(replica)
    this.#nextTurn.schedule()
  }

  #run(): void {
    if (this.#hasNewRules) for (const replica of this.#replicas.values()) replica.rulesChanged()
    this.#hasNewRules = false
    let bytes = 0
    for (const replica of [...this.#runnable]) {
      if (bytes >= bytesPerStep) break
      if (!this.#runnable.delete(replica)) continue
      try {
        bytes += 1_000 + replica.step()
        this.#afterWork(replica)
      } catch (error) {
        // A leader has reported its error already, and a corrupt log has closed its replica.
        if (this.#isOpen(replica) && !(error instanceof KafkaError)) this.#handleError(error)
      }
    }
    if (this.#runnable.size > 0) this.#nextTurn.schedule()
  }

  #afterWork(replica: StoreReplica): void {
    this.#cache.trim()
    if (this.#isOpen(replica) && replica.table.hasUnstoredChanges) this.#unstored.add(replica)
    this.#storeLater()
  }

  get #isUrgent(): boolean {
    return this.#tables.needsCommit || this.#cache.needsCheckpoint
  }

  #storeLater(): void {
    if (this.#isUrgent) this.#storeNow.notify()
    if (this.#isStoring || (this.#unstored.size === 0 && !this.#tables.needsCommit)) return
    this.#isStoring = true
    this.#scope.spawn('store the job tables', async signal => {
      const { clock, hasDiskSpace } = this.#options
      while (this.#unstored.size > 0 || this.#tables.needsCommit) {
        if (this.#isUrgent) await clock.sleep(urgentCheckpointMs, signal)
        else await this.#storeNow.wait(checkpointMs, signal)
        // A storage commit that fails on a full disk stops the broker.
        if (hasDiskSpace() || this.#replicas.size === 0) await this.#checkpoint()
        else await clock.sleep(checkpointMs, signal)
      }
      this.#isStoring = false
    })
  }

  async #checkpoint(): Promise<void> {
    const changed = new Map<IndexTable<Uint8Array>, IndexChanges<Uint8Array>>()
    const replicas: StoreReplica[] = []
    try {
      for (const replica of this.#unstored) {
        const taken = replica.table.takeChanges()
        if (taken === undefined) continue
        changed.set(...taken)
        replicas.push(replica)
      }
      if (changed.size > 0 || this.#tables.needsCommit) await this.#tables.commit(changed)
    } catch (error) {
      this.#handleError(error)
      return
    }
    for (const { table } of replicas) table.stored()
    for (const replica of this.#unstored) {
      if (!replica.table.hasUnstoredChanges) this.#unstored.delete(replica)
      if (replicas.length > 0) this.#wake(replica)
    }
    for (const replica of replicas) this.#wake(replica)
    if (this.#isMostlyEmpty()) this.#rebuildAll()
  }

  #isMostlyEmpty(): boolean {
    let [peakLength, logBytes] = [this.#deletedLength, 0]
    for (const { table, partition } of this.#replicas.values()) {
      peakLength += table.peakLength
      logBytes += partition.log.sizeBytes
    }
    const maxLogBytes = Math.min(shrinking.logBytes, peakLength / shrinking.factor)
    return peakLength >= shrinking.peakLength && logBytes <= maxLogBytes
  }

  #guarded(work: () => void, opening?: Partition): void {
    try {
      work()
    } catch (error) {
      this.#handleError(error, opening)
    }
  }

  /** Any error but corruption is fatal. */
  #handleError(error: unknown, opening?: Partition): void {
    if (!(error instanceof StorageError && error.code === 'corrupt')) {
      for (const replica of [...this.#replicas.values()]) this.#close(replica)
      this.#options.onFailure(error)
      return
    }
    this.#options.log.warn('the job tables are corrupt; rebuilding them from the logs', { error })
    this.#rebuildAll(opening)
  }

  #rebuildAll(opening?: Partition): void {
    const replicas = [...this.#replicas.values()]
    for (const replica of replicas) this.#close(replica)
    this.#tables.discard()
    this.#deletedLength = 0
    for (const { partition } of replicas) this.#open(partition)
    if (opening !== undefined) this.#open(opening)
    this.#storeLater()
  }
}
