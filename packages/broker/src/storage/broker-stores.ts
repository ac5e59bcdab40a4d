// All persistent stores of a broker, opened in this order: the meta store (the data directory's
// identity and clean shutdown marker), the Raft state, and the partition logs.

import { type Env, StorageError } from '@klamm/base/env'
import type { VoterId, Write } from '@klamm/raft'
import { problemWithDevice } from './disk/disk-space.ts'
import { DiskThrottle } from './disk/disk-throttle.ts'
import { type MetaStore, openMetaStore } from './meta-store.ts'
import { factsWithNewRaftStore, openRaftState, type RaftState } from './raft/raft-state.ts'
import { openSegmentStore, type SegmentStore, type StoreSizes } from './segments/segment-store.ts'
import { segmentIds, segmentName } from './segments/segments.ts'

/** The broker epoch of the last clean shutdown is saved under this name in `MetaStore`. */
const lastBrokerEpochKey = 'lastBrokerEpoch'
/**
 * A value that `SegmentStore.endSequence` has reached on disk is saved under this name in
 * `MetaStore`: at a clean shutdown, and for each new segment, so that its loss is noticed.
 */
const endSequenceKey = 'cleanEndSequence'
/** True in `MetaStore` while `klamm recover` rewrites the directory. */
export const unfinishedRecoveryKey = 'unfinishedRecovery'
/** True in `MetaStore` until a restore has written all of the directory. */
export const unfinishedRestoreKey = 'unfinishedRestore'
/** The name of `BrokerStores.lastErasure` in `MetaStore`. */
export const lastErasureKey = 'lastErasure'

/** Stores what a broker must know after a clean shutdown. The marker itself follows on closing. */
export async function recordCleanShutdown(
  meta: MetaStore,
  brokerEpoch: number,
  endSequence: number,
): Promise<void> {
  await meta.set(lastBrokerEpochKey, brokerEpoch)
  await meta.set(endSequenceKey, endSequence)
}

/** The segment store has lost writes if its `endSequence` is below this. */
export function knownEndSequence(facts: { get(name: string): unknown }): number {
  const sequence = facts.get(endSequenceKey)
  return typeof sequence === 'number' ? sequence : 0
}

/** Identifies the data directory, and lists the initial voters of the metadata quorum. */
export interface StoresOptions {
  readonly brokerId: number
  readonly clusterId: string
  /** The directory id under which this broker is listed among the initial voters. */
  readonly directoryId: string
  /**
   * Pass false if this broker has run before. An empty data directory then means that the data was
   * lost, so the directory gets a new id instead of `directoryId`. Default: true.
   */
  readonly mayFormat?: boolean
  /** The initial voters of the metadata quorum. Later changes are in the metadata log. */
  readonly voters: readonly VoterId[]
  /** True if the broker can find other brokers that `voters` does not list. */
  readonly findsPeers?: boolean | undefined
  /** Overrides the size limits of the segment store. */
  readonly storeSizes?: StoreSizes | undefined
  /** Whether the broker's config says how much of the disk stays free. */
  readonly isReserveChosen?: boolean
}

export class BrokerStores implements AsyncDisposable {
  readonly segments: SegmentStore
  readonly raft: RaftState
  /** Throttles writes to partition logs. Raft writes are never throttled. */
  readonly diskThrottle: DiskThrottle
  /** The broker epoch of the last clean shutdown; -1 if none is recorded (KIP-966). */
  readonly cleanBrokerEpoch: number
  readonly #env: Env
  readonly #meta: MetaStore
  /** If set, closing records a clean shutdown under this broker epoch. */
  #cleanEpoch: number | undefined
  #mayBeClean = true
  #allowsJournal = false

  private constructor(
    env: Env,
    meta: MetaStore,
    raft: RaftState,
    {
      segments,
      diskThrottle,
    }: { readonly segments: SegmentStore; readonly diskThrottle: DiskThrottle },
  ) {
    this.#env = env
    this.diskThrottle = diskThrottle
    this.#meta = meta
    this.raft = raft
    this.segments = segments
    const epoch = meta.get(lastBrokerEpochKey)
    this.cleanBrokerEpoch = meta.wasCleanlyClosed && typeof epoch === 'number' ? epoch : -1
  }

  /** Named values that belong to no log. */
  get facts(): Pick<MetaStore, 'get' | 'set'> {
    return this.#meta
  }

  /** Generated when the directory is formatted, so a wiped directory gets a new id. */
  get directoryId(): string {
    return this.#meta.directoryId
  }

  /**
   * Opens all stores. Rejects with a StorageError whose code is `foreign`, `inUse` or `corrupt`.
   * `corrupt` means that the directory's identity is unreadable, or that metadata was lost and no
   * other broker can supply it. `onFailure` is called when a write fails.
   */
  static async open(
    env: Env,
    options: StoresOptions,
    onFailure: (error: unknown) => void,
  ): Promise<BrokerStores> {
    const { storage, log, random, clock } = env
    await using stack = new AsyncDisposableStack()
    stack.defer(() => storage.close())
    const problem = problemWithDevice(storage.deviceBytes, options.isReserveChosen === true)
    if (problem !== undefined) log.warn(problem)
    const { clusterId, brokerId, directoryId, voters, mayFormat = true } = options
    const meta = await openMetaStore(storage, {
      clusterId,
      brokerId,
      ...(mayFormat ? { directoryId } : {}),
      random: random.fork('meta'),
      factsAfterLoss: voters.some(({ nodeId }) => nodeId !== brokerId)
        ? factsWithNewRaftStore(storage.list())
        : undefined,
      log,
    })
    stack.defer(() => meta.close(false))
    if (meta.get(unfinishedRecoveryKey) === true) {
      const message = 'a recovery of the data directory was interrupted: run "klamm recover" again'
      throw new StorageError('foreign', message)
    }
    if (meta.get(unfinishedRestoreKey) === true) {
      const message = 'a restore of the data directory was interrupted: run "klamm restore" again'
      throw new StorageError('foreign', message)
    }
    const raft = await openRaftState({
      storage,
      meta,
      brokerId,
      directoryId,
      voters,
      findsPeers: options.findsPeers,
      random: random.fork('raft directory'),
      log,
    })
    stack.defer(() => raft.store.close())
    // An interrupted commit leaves pages that no index record names. The last file may be unused.
    const interrupted = meta.wasCleanlyClosed ? [] : segmentIds(storage.list()).slice(-2)
    for (const id of interrupted) storage.markForeignBytes?.(segmentName(id))
    const diskThrottle = new DiskThrottle(clock)
    const segments = await openSegmentStore(storage, {
      ...options.storeSizes,
      buffers: env.buffers,
      log,
      clock,
      onFailure,
      minEndSequence: knownEndSequence(meta),
      onSegmentFlushed: sequence => meta.set(endSequenceKey, sequence),
      pace: diskThrottle,
      // Replicas get the same batches, and would otherwise all save at the same moment.
      checkpointDelayMs: 1_000 + 300 * (brokerId % 7),
    })
    stack.move()
    return new BrokerStores(env, meta, raft, { segments, diskThrottle })
  }

  /** Sets the listener that sees each write to the partition logs and the metadata log begin. */
  watchWrites(listener: DiskThrottle['onWrite']): void {
    this.diskThrottle.onWrite = listener
  }

  writeRaft(write: Write): Promise<void> {
    const written = this.raft.store.write(write)
    this.diskThrottle.onWrite?.(written, write.snapshot?.data.byteLength ?? 0)
    return written
  }

  /** Flushes a small write that changes nothing, and that also succeeds on a full disk. */
  probeDisk(): Promise<void> {
    return this.raft.store.write({
      hardState: undefined,
      truncateFrom: undefined,
      snapshot: undefined,
      logStart: undefined,
      entries: [],
    })
  }

  /** When the last periodic rewrite of this directory's files began, by the wall clock. */
  get rewrittenAtMs(): number | undefined {
    const ms = this.#meta.get('rewrittenAt')
    return typeof ms === 'number' ? ms : undefined
  }

  setRewrittenAt(wallMs: number): Promise<void> {
    return this.#meta.set('rewrittenAt', wallMs)
  }

  /** The number of the last erasure after which this directory is known to be clean. */
  get lastErasure(): number {
    return Number(this.#meta.get(lastErasureKey) ?? 0)
  }

  setLastErasure(number: number): Promise<void> {
    return this.#meta.set(lastErasureKey, number)
  }

  /** Lets the storage engine use a journal, once older releases refuse the data directory. */
  async allowJournal(): Promise<void> {
    const { storage } = this.#env
    if (storage.allowJournal === undefined || storage.durability === 'memory') return
    if (this.#allowsJournal) return
    this.#allowsJournal = true
    if (!this.#meta.mayHoldJournal) await this.#meta.raiseFormatForJournal()
    storage.allowJournal()
  }

  /**
   * Marks the coming shutdown as clean. When the stores are closed, their last write will store the
   * clean shutdown marker with this broker epoch.
   */
  closeCleanly(brokerEpoch: number): void {
    if (brokerEpoch >= 0 && this.#mayBeClean) this.#cleanEpoch = brokerEpoch
  }

  /**
   * Prevents the clean shutdown marker from being written. Call after a failure, because
   * acknowledged records may then be missing.
   */
  markUnclean(): void {
    this.#mayBeClean = false
    this.#cleanEpoch = undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using stack = new AsyncDisposableStack()
    stack.defer(() => this.#env.storage.close())
    stack.defer(() => this.#closeMeta())
    stack.defer(() => this.raft.store.close())
    try {
      await this.segments.close()
    } catch (error) {
      this.markUnclean()
      throw error
    }
  }

  async #closeMeta(): Promise<void> {
    const epoch = this.#cleanEpoch
    if (epoch !== undefined) await recordCleanShutdown(this.#meta, epoch, this.segments.endSequence)
    // A write may have failed during the awaits above, so check `#mayBeClean` again.
    await this.#meta.close(epoch !== undefined && this.#mayBeClean)
  }
}
