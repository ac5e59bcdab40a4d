// Writes the data directory of one restored broker. No broker starts on it before `finish`.

import { type Env, Notifier, type StorageEngine, StorageError } from '@klamm/base/env'
import type { VoterId } from '@klamm/raft'
import { appendRepairs } from '../disaster/append-repairs.ts'
import type { Repair } from '../disaster/core/coordinator-state.ts'
import { ReplicaLog } from '../log/replica-log.ts'
import { lastErasureOf } from '../metadata/image/erasures.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { encodeImage } from '../quorum/metadata-codec.ts'
import {
  lastErasureKey,
  recordCleanShutdown,
  unfinishedRestoreKey,
} from '../storage/broker-stores.ts'
import {
  eraseStorage,
  type MetaStore,
  openMetaStore,
  readMetaStore,
  storedIdentity,
} from '../storage/meta-store.ts'
import { raftEnvironment } from '../storage/raft/raft-state.ts'
import { openRaftStore } from '../storage/raft/raft-store.ts'
import {
  openSegmentStore,
  type SegmentStore,
  type StoreSizes,
} from '../storage/segments/segment-store.ts'
import type { NewBroker } from './core/restored-metadata.ts'
import type { LogPart } from './download.ts'

export type RestoreEnv = Pick<Env, 'clock' | 'random' | 'log'>

export interface RestoredBroker extends NewBroker {
  /** Empty, or left by a restore that did not finish. The caller closes it. */
  readonly storage: StorageEngine
}

const mebibyte = 1024 * 1024
/** The download waits while more than this is on its way to the disk. */
const maxQueuedBytes = 16 * mebibyte
/** The segment store pauses its writes below about this much free space. */
const fullBelowBytes = 9 * mebibyte
/** How often a wait for the disk checks whether it is full, in ms. */
const checkMs = 1_000

/** Whether the storage holds anything but an unfinished restore. */
export async function holdsData(storage: StorageEngine): Promise<boolean> {
  if ((await storedIdentity(storage)) === undefined) return false
  return (await readMetaStore(storage)).facts.get(unfinishedRestoreKey) !== true
}

export class BrokerDisk implements AsyncDisposable {
  readonly #env: RestoreEnv
  readonly #broker: RestoredBroker
  readonly #meta: MetaStore
  readonly #written: Notifier
  #segments!: SegmentStore
  #failure: { readonly error: unknown } | undefined
  #log: ReplicaLog | undefined
  /** Logs that have all their batches, and wait for the disk to get their high watermark. */
  readonly #complete: ReplicaLog[] = []
  #isFinished = false

  private constructor(env: RestoreEnv, broker: RestoredBroker, meta: MetaStore) {
    this.#env = env
    this.#broker = broker
    this.#meta = meta
    this.#written = new Notifier(env.clock)
  }

  /** Erases the storage. */
  static async create(
    env: RestoreEnv,
    broker: RestoredBroker,
    { clusterId, storeSizes }: { clusterId: string; storeSizes: StoreSizes | undefined },
  ): Promise<BrokerDisk> {
    const { storage, brokerId, directoryId } = broker
    const { random, log, clock } = env
    await eraseStorage(storage)
    const facts = new Map([[unfinishedRestoreKey, true]])
    const meta = await openMetaStore(storage, { clusterId, brokerId, directoryId, random, facts })
    const disk = new BrokerDisk(env, broker, meta)
    const onFailure = (error: unknown): void => {
      disk.#failure ??= { error }
      disk.#written.notify()
    }
    try {
      const options = { ...storeSizes, cacheBytes: 0, log, clock, onFailure }
      disk.#segments = await openSegmentStore(storage, options)
    } catch (error) {
      await meta.close(false)
      throw error
    }
    return disk
  }

  get brokerId(): number {
    return this.#broker.brokerId
  }

  append(part: LogPart): void {
    const log = this.#log ?? this.#open(part)
    for (const { bytes, header } of part.batches) log.append(bytes, header)
    log.transactions.committed(log.logEndOffset)
    // The start may be inside the first batch.
    const { startOffset } = part.log.stored
    if (startOffset <= log.logEndOffset) log.advanceStart(startOffset)
    this.#log = part.isLast ? undefined : log
    if (part.isLast) this.#complete.push(log)
  }

  /** Rejects with StorageError. */
  makeRoom(signal: AbortSignal): Promise<void> {
    return this.#until(() => this.#segments.queuedBytes <= maxQueuedBytes, signal)
  }

  /** Call after the last part. All replicas need the same `timestamp`, to get the same bytes. */
  async repair(
    repairs: readonly Repair[],
    image: MetadataImage,
    timestamp: number,
    signal: AbortSignal,
  ): Promise<void> {
    const own = repairs.filter(({ topic, partition }) =>
      image.topics.partition(topic.id, partition)?.replicas.includes(this.brokerId),
    )
    await this.#until(() => this.#complete.length === 0, signal)
    const logs = await appendRepairs(this.#segments, own, image, this.#env.clock, timestamp)
    for (const log of logs) log.transactions.committed(log.logEndOffset)
    this.#complete.push(...logs)
  }

  /**
   * Waits until the logs are durable, and deletes those of `ids`. The others can then be continued,
   * and these written anew.
   */
  async settle(ids: readonly string[], signal: AbortSignal): Promise<void> {
    await this.#until(() => this.#complete.length === 0, signal)
    await Promise.all(ids.map(id => this.#segments.deleteLog(id)))
  }

  /** For reading, after `settle`. */
  *logs(ids: readonly string[]): Iterable<readonly [string, ReplicaLog]> {
    for (const id of ids) yield [id, new ReplicaLog(this.#segments.log(id), this.#env.clock)]
  }

  /** Resolves when the logs and the metadata are durable. */
  async flush(
    image: MetadataImage,
    voters: readonly VoterId[],
    signal: AbortSignal,
  ): Promise<void> {
    await this.#until(() => this.#complete.length === 0, signal)
    await this.#segments.close()
    if (this.#failure !== undefined) throw this.#failure.error
    const erasure = lastErasureOf(image)
    if (erasure > 0) await this.#meta.set(lastErasureKey, erasure)
    const { offset: index, epoch: term } = image.position
    const raft = openRaftStore(this.#broker.storage, raftEnvironment(this.#meta))
    try {
      await raft.format({
        hardState: { term, votedFor: undefined },
        snapshot: { index, term, configuration: { voters }, data: encodeImage(image) },
        logStart: { index, term },
        entries: [],
      })
    } finally {
      await raft.close()
    }
  }

  /** Lets a broker start, as after a clean shutdown in `brokerEpoch`. */
  async finish(brokerEpoch: number): Promise<void> {
    await recordCleanShutdown(this.#meta, brokerEpoch, this.#segments.endSequence)
    this.#isFinished = true
    await this.#meta.close(true, new Map([[unfinishedRestoreKey, false]]))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isFinished) return
    // The caller has the error that matters.
    await this.#segments.close().catch(() => undefined)
    await this.#meta.close(false).catch(() => undefined)
  }

  #open({ log: { id, stored }, batches, retainedHeaders }: LogPart): ReplicaLog {
    const partition = this.#segments.log(id)
    const start = Math.min(stored.startOffset, batches[0]?.header.baseOffset ?? stored.startOffset)
    if (start > 0 && partition.logEndOffset === 0) void partition.restart(start, retainedHeaders)
    const log = new ReplicaLog(partition, this.#env.clock)
    log.onDurable(() => this.#written.notify())
    return log
  }

  async #until(isDone: () => boolean, signal: AbortSignal): Promise<void> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure.error
      const waiting = this.#complete.findIndex(log => log.durableEndOffset < log.logEndOffset)
      for (const log of this.#complete.splice(0, waiting < 0 ? this.#complete.length : waiting)) {
        log.checkpointHighWatermark(log.logEndOffset)
      }
      if (isDone()) return
      if (await this.#written.wait(checkMs, signal)) continue
      if (this.#broker.storage.freeBytes() < fullBelowBytes) {
        throw new StorageError('full', `the disk of broker ${this.brokerId} is full`)
      }
      this.#segments.resume()
    }
  }
}
