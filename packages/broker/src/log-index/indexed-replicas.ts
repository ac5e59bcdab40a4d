// The replicas of one kind that each derive an index from their log. They share one store for the
// indexes, one timer and one queue of work, so an idle one has no timer, task or file of its own.

import { TransientSet } from '@klamm/base'
import {
  type Clock,
  type Logger,
  NextTurn,
  Notifier,
  type StorageEngine,
  StorageError,
  TaskScope,
} from '@klamm/base/env'
import type { Pacer } from '../background/pacer.ts'
import type { Partition } from '../partition/partition.ts'
import { IndexMismatchError } from './core/index-mismatch.ts'
import { DueTimes } from './due-times.ts'
import { type IndexChanges, type IndexFormat, IndexStore, type IndexTable } from './index-store.ts'

export interface IndexServices {
  readonly clock: Clock
  readonly pacer: Pacer
  readonly log: Logger
  readonly storage: StorageEngine
  /** Whether the broker has opened the replicas that the metadata assigns to it. */
  readonly hasReplicas: () => boolean
  readonly hasDiskSpace: () => boolean
  readonly onFailure: (error: unknown) => void
}

interface Index<Value> {
  readonly hasUnstoredChanges: boolean
  /** The changes that are ready for the disk. `stored` is called after the write. */
  takeChanges(): readonly [IndexTable<Value>, IndexChanges<Value>] | undefined
  stored(): void
}

export interface ReplicaKind<Replica, Value> {
  /** For the log. */
  readonly name: string
  readonly format: IndexFormat<Value>
  /** The work after which a turn of the event loop ends, in the unit of `step`. */
  readonly workPerTurn: number
  open(partition: Partition, store: IndexStore<Value>): Replica
  close(replica: Replica): void
  indexOf(replica: Replica): Index<Value>
  /** Does a bounded amount of work, and returns it. `hasTurn` answers `wakeInBackground`. */
  step(replica: Replica, hasTurn: boolean): number
  /** Whether so many changes are in memory that they should be written now. */
  isUrgent(): boolean
  /** Called after a write, with the replicas that it has covered and those that still wait. */
  onStored(stored: readonly Replica[], unstored: ReadonlySet<Replica>): void
  /** Called when the stored indexes have been discarded, before the replicas are opened again. */
  onDiscarded?(): void
}

/** Changes are written this often, unless that is urgent. */
const storeIntervalMs = 2_000
/**
 * Many replicas take turns: a write covers this part of those with changes, or the least count.
 * Requests wait behind it for the disk, and most of its pages would be in the next write again.
 */
const perWrite = { fraction: 1 / 4, leastCount: 4 }
/** A write can stay urgent, because the changes of uncommitted records must wait. */
const urgentIntervalMs = 10

export class IndexedReplicas<Replica extends { readonly partition: Partition }, Value>
  implements AsyncDisposable
{
  readonly scope: TaskScope
  /** When each replica is next woken. */
  readonly dueTimes: DueTimes<Replica>
  readonly #services: IndexServices
  readonly #kind: ReplicaKind<Replica, Value>
  readonly #store: IndexStore<Value>
  /** By log id. */
  readonly #replicas = new Map<string, Replica>()
  readonly #runnable = new TransientSet<Replica>()
  readonly #nextTurn: NextTurn
  /** The replicas that wait for a turn of the pacer. Together they are one of its tasks. */
  readonly #background = new TransientSet<Replica>()
  /** In the order of their turns. */
  readonly #unstored = new Set<Replica>()
  readonly #storeNow: Notifier
  #isStoring = false
  #isRewriting = false
  #hasDeletedStrays = false

  constructor(services: IndexServices, kind: ReplicaKind<Replica, Value>) {
    const { clock, storage, onFailure } = services
    this.#services = services
    this.#kind = kind
    this.#store = new IndexStore(storage, kind.format)
    this.scope = new TaskScope((_task, error) => onFailure(error))
    this.#nextTurn = new NextTurn(clock, () => this.#run())
    this.dueTimes = new DueTimes(clock, replica => this.wake(replica))
    this.#storeNow = new Notifier(clock)
  }

  get isRewriting(): boolean {
    return this.#isRewriting
  }

  of(partition: Partition): Replica | undefined {
    return this.#replicas.get(partition.key)
  }

  all(): Iterable<Replica> {
    return this.#replicas.values()
  }

  isOpen(replica: Replica): boolean {
    return this.of(replica.partition) === replica
  }

  /** Opens the partition's replica, or closes it and deletes its index. */
  set(partition: Partition, isWanted: boolean): void {
    if (this.scope.signal.aborted) return
    const replica = this.of(partition)
    if (isWanted && replica === undefined) this.#guarded(() => this.#open(partition), partition)
    if (isWanted || replica === undefined) return
    this.#close(replica)
    this.#store.delete(partition.key)
    this.#storeLater()
  }

  /** Once the broker has its replicas, deletes the indexes of those that it has lost meanwhile. */
  deleteStrays(): void {
    if (this.#hasDeletedStrays || !this.#services.hasReplicas()) return
    this.#hasDeletedStrays = true
    this.#guarded(() => this.#store.deleteOthers(logId => this.#replicas.has(logId)))
    this.#storeLater()
  }

  /** Requests a call of `step`. */
  wake(replica: Replica | undefined): void {
    if (replica === undefined || !this.isOpen(replica)) return
    this.#runnable.add(replica)
    this.#nextTurn.schedule()
  }

  /** Requests a call of `step` for work that no request waits for. */
  wakeInBackground(replica: Replica): void {
    if (!this.isOpen(replica)) return
    this.#background.add(replica)
    this.#services.pacer.schedule(this.#onTurn)
  }

  /** Call when the replica's index may have changed. */
  changed(replica: Replica): void {
    const isUnstored = this.isOpen(replica) && this.#kind.indexOf(replica).hasUnstoredChanges
    if (isUnstored) this.#unstored.add(replica)
    this.#storeLater()
  }

  /** Writes the changes in the pacer's next turn, without waiting for the interval. */
  storeEarly(): void {
    this.#storeNow.notify()
  }

  /** Disposes of a part of a replica in the background. */
  release(owned: AsyncDisposable): void {
    this.scope.spawn(`stop a part of ${this.#kind.name}`, async () => owned[Symbol.asyncDispose]())
  }

  /** Any error but corruption is fatal. That rebuilds all indexes, because they share a store. */
  handleError(error: unknown, opening?: Partition): void {
    const isCorruption =
      error instanceof IndexMismatchError ||
      (error instanceof StorageError && error.code === 'corrupt')
    if (!isCorruption) {
      this.closeAll()
      this.#services.onFailure(error)
      return
    }
    this.#services.log.warn(`${this.#kind.name} is corrupt; rebuilding it from the logs`, { error })
    this.rebuildAll(opening, 'damaged')
  }

  rebuildAll(opening?: Partition, reason?: 'damaged'): void {
    const replicas = [...this.#replicas.values()]
    this.closeAll()
    this.#store.discard(reason)
    this.#kind.onDiscarded?.()
    for (const { partition } of replicas) this.#open(partition)
    if (opening !== undefined) this.#open(opening)
    this.#storeLater()
  }

  /**
   * Moves the stored indexes to a new file, without the deleted data in the free pages of the old
   * one. Resolves with false if that must be tried again later.
   */
  async rewriteFile(hasRoom: () => boolean, signal: AbortSignal): Promise<boolean> {
    const { pacer } = this.#services
    if (!this.#hasDeletedStrays || this.#store.needsCommit || this.#isRewriting) return false
    this.#isRewriting = true
    const steps = this.#store.rewrite()
    try {
      while (hasRoom()) {
        const step = await pacer.run(() => steps.next(), signal)
        if (step.done === true) return true
        pacer.charge(2 * step.value)
      }
    } catch (error) {
      signal.throwIfAborted()
      this.handleError(error)
    } finally {
      await steps.return()
      this.#isRewriting = false
    }
    return false
  }

  closeAll(): void {
    for (const replica of [...this.#replicas.values()]) this.#close(replica)
  }

  /** Stops without writing the changes. The next start reads the end of each log again. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.closeAll()
    this.dueTimes.stop()
    this.#services.pacer.cancel(this.#onTurn)
    this.#store.abandonCheck()
    await this.scope[Symbol.asyncDispose]()
    await this.#store[Symbol.asyncDispose]()
  }

  #open(partition: Partition): void {
    const replica = this.#kind.open(partition, this.#store)
    this.#replicas.set(partition.key, replica)
    this.wake(replica)
  }

  #close(replica: Replica): void {
    this.#replicas.delete(replica.partition.key)
    for (const each of [this.#runnable, this.#background, this.#unstored]) each.delete(replica)
    this.dueTimes.set(replica, undefined)
    this.#kind.close(replica)
  }

  #run(): void {
    let work = 0
    this.dueTimes.noteTime()
    for (const replica of this.#runnable.values()) {
      if (work >= this.#kind.workPerTurn) break
      if (this.#runnable.delete(replica)) work += this.#step(replica, false)
      if (!replica.partition.log.allowance.mayRead()) break
    }
    if (this.#runnable.size > 0) this.#nextTurn.schedule()
  }

  readonly #onTurn = (): void => {
    const [replica] = this.#background.keys()
    if (replica === undefined) return
    this.#background.delete(replica)
    this.dueTimes.noteTime()
    this.#step(replica, true)
    if (this.#background.size > 0) this.#services.pacer.schedule(this.#onTurn)
  }

  #step(replica: Replica, hasTurn: boolean): number {
    try {
      return this.#kind.step(replica, hasTurn)
    } catch (error) {
      // A read that finds the log corrupt has closed the replica and handled the error.
      if (this.isOpen(replica)) this.handleError(error)
      return 0
    }
  }

  #storeLater(): void {
    const isUrgent = (): boolean => this.#kind.isUrgent() || this.#store.needsCommit
    if (isUrgent()) this.#storeNow.notify()
    if (this.#isStoring || (this.#unstored.size === 0 && !this.#store.needsCommit)) return
    this.#isStoring = true
    this.scope.spawn(`store ${this.#kind.name}`, async signal => {
      const { clock, pacer, hasDiskSpace } = this.#services
      while (this.#unstored.size > 0 || this.#store.needsCommit) {
        if (isUrgent()) await clock.sleep(urgentIntervalMs, signal)
        else await this.#storeNow.wait(storeIntervalMs, signal)
        // Requests soon wait for an urgent write.
        if (!this.#kind.isUrgent()) await pacer.turn(signal)
        // A storage commit that fails on a full disk stops the broker.
        if (hasDiskSpace() || this.#replicas.size === 0) await this.#storeChanges()
        else await clock.sleep(storeIntervalMs, signal)
      }
      this.#isStoring = false
    })
  }

  async #storeChanges(): Promise<void> {
    const changed = new Map<IndexTable<Value>, IndexChanges<Value>>()
    const replicas: Replica[] = []
    const fraction = this.#kind.isUrgent() ? 1 : perWrite.fraction
    const maxCount = Math.max(perWrite.leastCount, this.#unstored.size * fraction)
    try {
      for (const replica of this.#unstored) {
        if (replicas.length >= maxCount) break
        const taken = this.#kind.indexOf(replica).takeChanges()
        if (taken === undefined) continue
        changed.set(...taken)
        replicas.push(replica)
      }
      if (changed.size > 0 || this.#store.needsCommit) await this.#store.commit(changed)
    } catch (error) {
      const isClosed = error instanceof StorageError && error.code === 'closed'
      if (!isClosed || !this.scope.signal.aborted) this.handleError(error)
      return
    }
    for (const replica of replicas) {
      this.#kind.indexOf(replica).stored()
      if (this.#unstored.delete(replica)) this.#unstored.add(replica)
    }
    for (const replica of this.#unstored) {
      if (!this.#kind.indexOf(replica).hasUnstoredChanges) this.#unstored.delete(replica)
    }
    this.#kind.onStored(replicas, this.#unstored)
  }

  #guarded(work: () => void, opening?: Partition): void {
    try {
      work()
    } catch (error) {
      this.handleError(error, opening)
    }
  }
}
