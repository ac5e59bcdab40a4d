// Lets the instance that would found a cluster restore it instead, once the backup's lease shows
// that no broker of the previous one serves (LEASE-5). The other instances then join it as usual.

import { present, uuidFrom } from '@klamm/base'
import {
  ConfigError,
  Notifier,
  ObjectStoreError,
  type StorageEngine,
  TaskScope,
} from '@klamm/base/env'
import { readClaim } from '../backup/claim.ts'
import { writerFolder } from '../backup/core/names.ts'
import { answerMs, type WriterEntry } from '../backup/core/writer-rules.ts'
import { NumberedObjects } from '../backup/numbered-objects.ts'
import { assignBrokerId } from '../metadata/controller/broker-ids.ts'
import { holdsData } from '../restore/broker-disk.ts'
import {
  type Continued,
  continuedPoint,
  logRestored,
  progressLog,
} from '../restore/continued-point.ts'
import { RestoreError } from '../restore/core/choice.ts'
import { restore } from '../restore/restore.ts'
import { eraseStorage, storedIdentity } from '../storage/meta-store.ts'
import { type ClusterLeaseOptions, newInstance } from './cluster-lease.ts'
import { type Instance, isHolderAlive, lineageOf } from './core/lease-rules.ts'
import { Lease, UnfitStoreError } from './lease.ts'

export interface ClusterRestoreOptions extends ClusterLeaseOptions {
  readonly zone: string | undefined
  /** Whether an empty cluster starts if the backup has no point. */
  readonly mayBootstrap: boolean
}

/** The methods that look for an obstacle resolve with what the instance must wait for, if any. */
export class ClusterRestore implements AsyncDisposable {
  readonly #options: ClusterRestoreOptions
  readonly #self: Instance
  readonly #scope: TaskScope
  readonly #updated: Notifier
  #lease: Lease | undefined
  /** The highest Raft term in the backup. */
  #term = 0
  #hasAnswer = false
  /** Whether `obstacleToFounding` has last found a point to restore. */
  hasPoint = false

  constructor(options: ClusterRestoreOptions) {
    this.#options = options
    this.#self = newInstance(options)
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
    this.#updated = new Notifier(options.clock)
  }

  /** Empties a storage whose restore was interrupted. */
  async prepare(storage: StorageEngine): Promise<void> {
    if ((await storedIdentity(storage)) && !(await holdsData(storage))) await eraseStorage(storage)
  }

  /** A broker without the store would lead partitions, and refuse their clients. */
  obstacleToJoining(signal: AbortSignal): Promise<string | undefined> {
    return readClaim(this.#options.store, signal).then(() => undefined, waitingForStore)
  }

  /** Whether the backup is known to have a point. A store that fails has none for now. */
  async isRestorable(signal: AbortSignal): Promise<boolean> {
    try {
      return (await this.#newest(signal)).point !== undefined
    } catch (error) {
      if (error instanceof ObjectStoreError || error instanceof RestoreError) return false
      throw error
    }
  }

  /** Rejects with ConfigError, RestoreError or ObjectStoreError if waiting cannot help. */
  obstacleToFounding(signal: AbortSignal): Promise<string | undefined> {
    return this.#obstacle(signal).catch(waitingForStore)
  }

  /**
   * Call it when there is no obstacle. Resolves with the new cluster's lineage, which `extend`
   * makes from the previous one's, or with undefined if another instance was first.
   */
  async takeLease(
    extend: (lineage: string) => string,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const lease = present(this.#lease, 'the lease has been read')
    if (lease.isFree) {
      const lineage = extend(lineageOf(lease.observed?.entry?.holder))
      lease.pursue({ kind: 'restore', term: this.#term, mayAsk: false, lineage })
      while (!lease.isHeld && lease.isFree) await this.#updated.wait(undefined, signal)
      // The request may still take effect, so this run must not stay to answer for the lease.
      if (lease.failure !== undefined) throw lease.failure.error
      lease.pursue({ kind: 'probe' })
    }
    return lease.isHeld ? lease.observed?.entry?.holder.lineage : undefined
  }

  /**
   * Call it after `takeLease`. Without a point it writes nothing, and resolves with no `brokerId`.
   * Rejects with ConfigError, RestoreError, ObjectStoreError or StorageError.
   */
  async fill(
    storage: StorageEngine,
    signal: AbortSignal,
  ): Promise<{ readonly clusterId: string | undefined; readonly brokerId?: number }> {
    const env = this.#options
    const lease = present(this.#lease, 'the lease has been taken')
    const found = await this.#newest(signal)
    // A listing with a later holder's terms would make this restore's point win over that one's.
    while (lease.isHeld && !lease.isValid) await this.#updated.wait(undefined, signal)
    if (!lease.isHeld) throw new ConfigError('another instance has restored the cluster meanwhile')
    const { holder } = present(lease.observed?.entry, 'a lease that is held has an entry')
    const { point } = found
    if (point === undefined && this.hasPoint)
      throw new ConfigError(`the restore points in ${env.store.location} have vanished`)
    if (point === undefined) return { clusterId: found.claimedId }
    // With an old id, it would pass for a copy of that broker, which fences nothing.
    const brokerId = assignBrokerId(point.image, []).reply
    const zone = env.zone ?? `broker-${brokerId}`
    const brokers = [{ brokerId, zone, directoryId: uuidFrom(env.random), isVoter: true, storage }]
    const options = { brokers, continuesHistory: true, expectsOthers: true, leaseTerm: holder.term }
    const onProgress = progressLog(env, point)
    // If another takes the lease meanwhile, its term is higher, and this broker never serves.
    await restore(point, env, { ...options, onProgress }, signal)
    logRestored(env.log, found)
    env.log.warn('no instance had data, so the cluster was restored: any later writes are lost', {
      point: point.timeText,
      ageSeconds: Math.max(0, Math.round((env.clock.wallMs() - point.name.timeMs) / 1_000)),
    })
    return { clusterId: point.clusterId, brokerId }
  }

  /** Call it when the broker holds the lease, or the instance has joined another. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]()
  }

  async #obstacle(signal: AbortSignal): Promise<string | undefined> {
    const { store, mayBootstrap } = this.#options
    const lease = this.#lease ?? (await this.#askHolder(signal))
    if (lease.failure !== undefined) throw lease.failure.error
    const alive =
      `another cluster or instance is using the backup in ${store.location}, so none is ` +
      'restored: check join and the network, or stop it'
    if (!lease.isFree)
      return this.#hasAnswer ? alive : "waiting for the backup's lease, to restore the cluster"
    const { point, history, term } = await this.#newest(signal)
    this.#term = term
    this.hasPoint = point !== undefined
    if (point === undefined && !mayBootstrap)
      throw new ConfigError(`${store.location} has nothing to restore, and bootstrap is false`)
    const isLeased = point?.name.isLeased === true && lease.observed?.entry !== undefined
    return !isLeased && (await this.#isWriterAlive(history, signal)) ? alive : undefined
  }

  async #askHolder(signal: AbortSignal): Promise<Lease> {
    const { store } = this.#options
    if ((await store.hasConditionalWrites?.(signal)) === false) throw new UnfitStoreError(store)
    const { history } = await this.#newest(signal)
    const onUpdate = (): void => {
      this.#hasAnswer ||= lease.observed !== undefined && isHolderAlive(lease.observed)
      this.#updated.notify()
    }
    const lease: Lease = new Lease({ ...this.#options, history, self: this.#self, onUpdate })
    this.#lease = lease
    lease.pursue({ kind: 'probe' })
    this.#scope.spawn('lease', each => lease.run(each))
    return lease
  }

  /** A cluster without the option holds no lease, but it answers copies of its disks. */
  async #isWriterAlive(history: string, signal: AbortSignal): Promise<boolean> {
    const { store, clock } = this.#options
    const entries = new NumberedObjects<WriterEntry>(store, writerFolder(history))
    await entries.sync(signal)
    const before = entries.last?.value
    if (before === undefined) return false
    await entries.append({ ...before, askedBy: 'an empty instance with restoreIfEmpty' }, signal)
    // It keeps reading, so that an outage of the store does not pass for silence.
    for (let ms = 0; ms < answerMs(before.writer.pollMs); ms += 1_000) {
      await clock.sleep(1_000, signal)
      await entries.poll(signal)
    }
    const after = entries.last?.value
    return after?.answers !== before.answers || after.writer.id !== before.writer.id
  }

  #newest(signal: AbortSignal): Promise<Continued> {
    const ownHistory = this.#lease?.history
    return continuedPoint(this.#options.store, { ownHistory }, undefined, signal)
  }
}

function waitingForStore(error: unknown): string {
  if (!(error instanceof ObjectStoreError) || error.code !== 'unavailable') throw error
  return `waiting for the backup's store: ${error.message}`
}
