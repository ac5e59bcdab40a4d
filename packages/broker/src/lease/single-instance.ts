// One instance with `backup.restoreIfEmpty`, across the brokers that it runs. It serves while it
// holds the lease, hands over when a successor asks, and comes back if that ends
// (docs/internals/design/backup.md#the-lease).

import { assert, present, uuidFrom } from '@klamm/base'
import { Deadline, Notifier, type ObjectStore, ObjectStoreError, TaskScope } from '@klamm/base/env'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import type { ManifestName } from '../backup/core/names.ts'
import { type DiskPlace, hasMoved, writerTimesMs } from '../backup/core/writer-rules.ts'
import type { Refusal, ServingLease } from '../request/lease-gate.ts'
import type { RestoredBroker, RestoreEnv } from '../restore/broker-disk.ts'
import type { StoreSizes } from '../storage/segments/store-api.ts'
import { isHeldByCopy, type LeasedDisk, lacksPoints } from './copied-disk.ts'
import {
  declineMs,
  type Instance,
  isFree,
  isOutdated,
  type LeaseEntry,
} from './core/lease-rules.ts'
import { Lease, UnfitStoreError } from './lease.ts'
import { type Restoration, restoreAsSuccessor, type TakeOverOptions } from './successor.ts'

export interface SingleInstanceOptions extends RestoreEnv, TakeOverOptions {
  readonly store: ObjectStore
  /** Undefined unless it is configured. */
  readonly clusterId?: string | undefined
  /** See `Instance`. It must be durable. */
  readonly diskId: string
  readonly place?: DiskPlace | undefined
  readonly leaseMs: number
  readonly storeSizes?: StoreSizes | undefined
  readonly onFailure: (error: unknown) => void
}

/** What the instance needs of a broker that is ready. */
export interface LeasedBroker extends LeasedDisk {
  /** Lets the requests in flight finish if that is quick, and closes every client connection. */
  disconnectClients(signal: AbortSignal): Promise<void>
  /** Resolves with a point that has every write so far, or with the problem. */
  makePoint(signal: AbortSignal): Promise<ManifestName | string>
}

/** Why the data directory must be replaced. */
export interface Outdated {
  /** Whether it may have acknowledged writes that the backup lacks. */
  readonly mayHaveOwnWrites: boolean
}

/** The pause before a close tries its last upload again, in ms. */
const retryMs = 500

/** Platforms stop the old instance of a deploy within this many ms. */
const deployMs = 600_000

const copyText = 'a copy of the data directory tried to take the lease, and was refused'

export class SingleInstance implements ServingLease, AsyncDisposable {
  readonly #options: SingleInstanceOptions
  readonly #self: Instance
  readonly #scope: TaskScope
  readonly #updated: Notifier
  /** Ends `serve`. */
  readonly #closing = new AbortController()
  #lease: { readonly lease: Lease; readonly scope: TaskScope } | undefined
  #broker: LeasedBroker | undefined
  #serving: Promise<unknown> = Promise.resolve()
  /**
   * - `waiting`: for the lease, with data that is not known to be current.
   * - `serving`: clients are served while the lease is valid.
   * - `paused`: the data is current, but clients are refused for the last point.
   * - `replaced`: another instance has held the lease, so this broker never serves again.
   */
  #phase: 'waiting' | 'serving' | 'paused' | 'replaced' = 'waiting'
  /** Whether this process has acknowledged writes that the backup may lack. */
  #hasUnsavedWrites = false
  /** Whether the backup is known to have all that the disk has. */
  #isDiskSaved = false
  /** Only a new instance asks for the lease. Otherwise two would alternate for ever. */
  #hasServed = false
  /** How often the lease has gone to a successor. If this instance serves, all have ended. */
  #successorCount = 0
  /** The last answer to a copy of the directory, and its monotonic time. */
  #refused: { readonly entry: LeaseEntry; readonly atMs: number } | undefined

  constructor(options: SingleInstanceOptions) {
    this.#options = options
    const { random, diskId, place, leaseMs } = options
    this.#self = { runId: uuidFrom(random), diskId, place, leaseMs }
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
    this.#updated = new Notifier(options.clock)
  }

  get isValid(): boolean {
    const isCurrent = this.#phase === 'serving' || this.#phase === 'paused'
    return isCurrent && this.#lease?.lease.isValid === true
  }

  get followsKill(): boolean {
    return this.#lease?.lease.takenFrom?.kind === 'asked'
  }

  get refusal(): Refusal | undefined {
    if (this.#phase === 'replaced') return 'handedOver'
    return this.#phase === 'serving' && this.isValid ? undefined : 'paused'
  }

  /** Why the instance serves no clients, for health. */
  get reason(): string | undefined {
    if (this.refusal === undefined) return undefined
    if (this.#phase === 'replaced') return 'another instance has taken over through the backup'
    const failure = this.#lease?.lease.failure
    if (failure !== undefined) return `it cannot use the backup's lease: ${failure.error.message}`
    if (this.#phase === 'paused') return 'it is handing over to another instance'
    return "it is waiting for the backup's lease"
  }

  /** For health. */
  get warning(): string | undefined {
    const { entry, atMs = 0 } = this.#refused ?? {}
    const isRecent = this.#options.clock.monotonicMs() < atMs + writerTimesMs.warning
    return entry && isRecent ? `${copyText} (${entry.copy})` : undefined
  }

  /** For health. Its predecessor asks too, for as long as a deploy overlaps. */
  get notices(): CodedNotice[] {
    return this.#lease?.lease.rivalNotices(deployMs) ?? []
  }

  /** For how long it declines hand-overs when it next gets the lease. */
  get declinesForMs(): number {
    return declineMs(this.#successorCount, this.#self)
  }

  /** Resolves when the instance serves clients. */
  async whenServing(signal: AbortSignal): Promise<void> {
    while (this.refusal !== undefined) await this.#updated.wait(undefined, signal)
  }

  /**
   * Fills an empty disk, and takes the lease. Rejects with ConfigError, RestoreError,
   * ObjectStoreError or StorageError.
   */
  async restore(broker: RestoredBroker, signal: AbortSignal): Promise<Restoration> {
    assert(this.#broker === undefined, 'no broker runs during a restore')
    const restoration = await restoreAsSuccessor(
      {
        ...this.#options,
        // An outdated disk has shown which history is this instance's, among concurrent ones.
        ownHistory: this.#phase === 'replaced' ? this.#lease?.lease.history : undefined,
        broker,
        isNew: !this.#hasServed,
        leaseOf: history => this.#leaseOf(history),
        updated: this.#updated,
      },
      signal,
    )
    this.#phase = 'waiting'
    this.#hasUnsavedWrites = false
    this.#isDiskSaved = true
    return restoration
  }

  /**
   * Lets the broker serve whenever it may. Resolves when its data is outdated and this instance
   * should restore: the caller then stops the broker and empties the disk. Resolves with undefined
   * after `close`.
   */
  serve(broker: LeasedBroker): Promise<Outdated | undefined> {
    const { signal } = this.#closing
    if (signal.aborted) return Promise.resolve(undefined)
    this.#broker = broker
    const serving = this.#serve(broker, signal).catch((error: unknown) => {
      if (signal.aborted) return undefined
      throw error
    })
    this.#serving = serving.catch(() => undefined)
    return serving
  }

  /**
   * Makes a last point and releases the lease, within `limitMs`. Resolves with the problem if
   * acknowledged writes are not in the backup. Call it before the broker stops gracefully, and
   * after aborting a restore.
   */
  async close(limitMs: number): Promise<string | undefined> {
    const { clock } = this.#options
    using deadline = new Deadline(clock, limitMs, 'the last upload')
    const { signal } = deadline
    this.#closing.abort()
    await this.#serving
    const isCurrent = this.#phase === 'serving' || this.#phase === 'paused'
    let point = isCurrent && !this.#isDiskSaved ? await this.#lastPoint(signal) : undefined
    while (typeof point === 'string' && this.isValid) {
      await clock.sleep(retryMs, signal).catch(() => undefined)
      if (signal.aborted) break
      point = await this.#lastPoint(signal)
    }
    // After a failure the lease stays, so that a restart on this disk is ahead of a successor.
    if (typeof point === 'string') return point
    // Without a broker, only a restore that was aborted can have taken the lease.
    if (this.#isDiskSaved || this.#phase === 'replaced' || this.#broker === undefined)
      await this.#release(point, signal)
    return this.#hasUnsavedWrites ? this.reason : undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort()
    this.#phase = this.#phase === 'replaced' ? 'replaced' : 'waiting'
    await this.#serving
    await this.#lease?.scope[Symbol.asyncDispose]()
    await this.#scope[Symbol.asyncDispose]()
  }

  async #serve(broker: LeasedBroker, signal: AbortSignal): Promise<Outdated> {
    const { clock, log } = this.#options
    const lease = await this.#leaseOf(broker.history)
    const { term } = broker
    let isLapsed = false
    /** On the monotonic clock. Undefined unless it declines hand-overs. */
    let declinesUntilMs: number | undefined
    lease.pursue({ kind: 'serve', term, hasMoved: hasMoved(broker.disk) })
    for (; ; await this.#updated.wait(undefined, signal)) {
      signal.throwIfAborted()
      if (lease.failure?.error instanceof UnfitStoreError) throw lease.failure.error
      const { observed } = lease
      if (observed !== undefined && isOutdated(observed, this.#self, term)) break
      if (observed !== undefined && isHeldByCopy(observed, this.#self, broker)) break
      if (this.#phase === 'waiting' && lease.isValid && this.#mayBeStale(broker, lease)) {
        const isStale = await lacksPoints(this.#options.store, broker, signal).catch(
          ignoreStoreError,
        )
        if (isStale === true) break
        if (isStale !== false) continue
      }
      if (lease.isHeld) this.#reportCopy(observed?.entry)
      if (this.#phase !== 'serving' && lease.isValid) {
        this.#resume(broker, lease)
        declinesUntilMs = this.#decline(lease, term)
      }
      if (declinesUntilMs !== undefined && clock.monotonicMs() >= declinesUntilMs) {
        declinesUntilMs = undefined
        lease.pursue({ kind: 'serve', term })
      }
      if (this.#phase === 'serving' && isLapsed === lease.isValid) {
        isLapsed = !lease.isValid
        if (isLapsed) log.warn('the broker refuses clients', { reason: this.reason })
        else log.info('the broker serves clients again')
      }
      if (!this.isValid || observed?.entry?.successor === undefined) continue
      if (declinesUntilMs !== undefined) continue
      await this.#handOver(broker, lease, signal)
      lease.pursue({ kind: 'serve', term })
    }
    await this.#standBy(broker, lease, signal)
    this.#broker = undefined
    return { mayHaveOwnWrites: !this.#isDiskSaved }
  }

  /** Whether another copy of this directory may have held the lease last. */
  #mayBeStale({ disk }: LeasedBroker, { takenFrom }: Lease): boolean {
    const { place = this.#self.place, diskId } = takenFrom?.holder ?? {}
    if (this.#isDiskSaved || diskId !== this.#self.diskId) return false
    return hasMoved(disk) || place?.id !== this.#self.place?.id
  }

  #reportCopy(entry: LeaseEntry | undefined): void {
    if (entry?.kind !== 'held' || entry.copy === undefined || entry === this.#refused?.entry) return
    this.#refused = { entry, atMs: this.#options.clock.monotonicMs() }
    this.#options.log.warn(copyText, { copy: entry.copy })
  }

  #resume(broker: LeasedBroker, lease: Lease): void {
    if (this.#phase === 'paused') this.#options.log.warn('the hand-over has failed: serving again')
    this.#phase = 'serving'
    this.#hasServed = true
    this.#hasUnsavedWrites = true
    this.#isDiskSaved = false
    this.#updated.notify()
    this.#scope.spawn('first point', async signal => {
      // The backup's rounds have been failing, and would wait for up to an interval.
      await broker.makePoint(signal)
      await lease.trim(signal).catch(ignoreStoreError)
    })
  }

  /** If a successor has ended, declines the next for a while. Returns until when. */
  #decline(lease: Lease, term: number): number | undefined {
    const { clock, log } = this.#options
    const forMs = this.declinesForMs
    if (forMs === 0) return undefined
    log.warn('the new instance has ended: the next one must wait to take over', { forMs })
    lease.pursue({ kind: 'serve', term, declines: true })
    return clock.monotonicMs() + forMs
  }

  /** Resolves when the lease is released, or the attempt has failed. */
  async #handOver(broker: LeasedBroker, lease: Lease, signal: AbortSignal): Promise<void> {
    const { clock, log, leaseMs } = this.#options
    log.info('another instance asks to take over')
    // Clients are still served during this one, which leaves little for the last.
    let point = await broker.makePoint(signal)
    if (typeof point !== 'string') {
      using deadline = new Deadline(clock, leaseMs, 'the last upload', signal)
      point = await this.#lastPoint(deadline.signal)
    }
    signal.throwIfAborted()
    if (typeof point === 'string') {
      log.warn('cannot hand over to another instance', { problem: point })
      if (this.#phase === 'paused' && lease.isValid) this.#resume(broker, lease)
      await lease.trim(signal).catch(ignoreStoreError)
      return await clock.sleep(leaseMs / 4, signal)
    }
    this.#successorCount += 1
    lease.pursue({ kind: 'release', point })
    while (lease.isHeld) await this.#updated.wait(undefined, signal)
  }

  async #lastPoint(signal: AbortSignal): Promise<ManifestName | string> {
    const broker = present(this.#broker, 'an instance that has served has a broker')
    this.#phase = 'paused'
    await broker.disconnectClients(signal)
    const point = await broker.makePoint(signal)
    // A successor that has taken the lease meanwhile may have restored an earlier point.
    if (!this.isValid) return this.reason ?? ''
    if (typeof point === 'string') return point
    this.#hasUnsavedWrites = false
    this.#isDiskSaved = true
    return point
  }

  /** Resolves when this instance should replace its data. */
  async #standBy(broker: LeasedBroker, lease: Lease, signal: AbortSignal): Promise<void> {
    const { log } = this.#options
    this.#phase = 'replaced'
    lease.pursue({ kind: 'probe' })
    await broker.disconnectClients(signal)
    if (!this.#hasServed) return
    const advice = 'if this is not a deploy, stop that process, and set backup.runsAs for it'
    const taken = 'another instance has taken over'
    if (!this.#hasUnsavedWrites) log.warn(`${taken}, with every write`, { advice })
    else log.error(`${taken}, without the writes since the last point`)
    for (; ; await this.#updated.wait(undefined, signal)) {
      const { observed } = lease
      // An emptied prefix does not show that the holder has ended.
      if (observed?.entry !== undefined && isFree(observed, this.#self)) break
      await lease.trim(signal).catch(ignoreStoreError)
    }
    log.warn('the instance that took over has ended: restoring its last point')
  }

  /** If this fails, nothing is lost. The successor only waits for the lease to run out. */
  async #release(point: ManifestName | undefined, signal: AbortSignal): Promise<void> {
    const lease = this.#lease?.lease
    if (lease === undefined) return
    lease.pursue({ kind: 'release', point })
    // At least one update, because a request that takes the lease may be under way.
    do await this.#updated.wait(undefined, signal).catch(() => undefined)
    while (lease.isHeld && lease.failure === undefined && !signal.aborted)
  }

  async #leaseOf(history: string): Promise<Lease> {
    if (this.#lease?.lease.history === history) return this.#lease.lease
    await this.#lease?.scope[Symbol.asyncDispose]()
    const { clock, store, onFailure } = this.#options
    const onUpdate = (): void => this.#updated.notify()
    const lease = new Lease({
      clock,
      store,
      history,
      self: this.#self,
      checksStore: true,
      onUpdate,
    })
    const scope = new TaskScope((_task, error) => onFailure(error))
    this.#lease = { lease, scope }
    scope.spawn('lease', signal => lease.run(signal))
    return lease
  }
}

/** For work that a later attempt makes up for. */
export function ignoreStoreError(error: unknown): void {
  if (!(error instanceof ObjectStoreError)) throw error
}
