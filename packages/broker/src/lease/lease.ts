// Reads and writes the lease of one history, towards the goal that its instance sets.

import {
  type Clock,
  Deadline,
  Notifier,
  type ObjectStore,
  ObjectStoreError,
  TimeoutError,
} from '@klamm/base/env'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import { leaseFolder } from '../backup/core/names.ts'
import { NumberedObjects } from '../backup/numbered-objects.ts'
import {
  type Goal,
  type Instance,
  isFree,
  isHeldBy,
  type LeaseEntry,
  nextEntry,
  type Observed,
  ongoing,
  type Questions,
} from './core/lease-rules.ts'
import { MountCheck } from './mount-check.ts'

export interface LeaseOptions {
  readonly clock: Clock
  readonly store: ObjectStore
  readonly history: string
  readonly self: Instance
  /** Whether every attempt fails with UnfitStoreError on a store without conditional writes. */
  readonly checksStore?: boolean
  /** Called after every attempt to read or write, also if nothing has changed. */
  readonly onUpdate: () => void
}

/** On a store without conditional writes, two instances could hold the lease at once. */
export class UnfitStoreError extends ObjectStoreError {
  constructor({ location }: ObjectStore) {
    super(
      'denied',
      `${location} does not support conditional writes (If-None-Match in S3, hard links in a ` +
        'directory), which the lease needs: use another store. A single instance whose deploys ' +
        'never overlap can set backup.lease to false',
    )
  }
}

/** Fractions of `leaseMs`. */
const pauses = {
  /** Between renewals, so that several may fail. It is also how long a question stays unnoticed. */
  renew: 1 / 5,
  /** While no instance may be serving, or after a failure. */
  hurry: 1 / 100,
} as const

/** How often the lease is read in a way that notices an emptied prefix, in ms. */
const syncMs = 60_000

export class Lease {
  readonly history: string
  /** Why the store cannot be read or written, and the monotonic time of the first failure. */
  failure: { readonly error: ObjectStoreError; readonly sinceMs: number } | undefined
  /** The entry that this instance last tried to follow with its own `held`, to get the lease. */
  takenFrom: LeaseEntry | undefined
  readonly #options: LeaseOptions
  readonly #log: NumberedObjects<LeaseEntry>
  readonly #wanted: Notifier
  readonly #mount: MountCheck | undefined
  #goal: Goal = { kind: 'watch' }
  /** The monotonic time until which the store has last been failing. */
  #failedMs = Number.NEGATIVE_INFINITY
  #questions: Questions | undefined
  /** Undefined until the first read. */
  #seen: { entry: LeaseEntry | undefined; number: number; sinceMs: number } | undefined
  #isStoreFit = false
  #hasAsked = false
  #hasHeld = false
  /** When the current holder was first seen, on the monotonic clock. */
  #holderSinceMs = 0
  /** When the last successful read began, and the last `sync`, on the monotonic clock. */
  #readMs = Number.NEGATIVE_INFINITY
  #syncedMs = Number.NEGATIVE_INFINITY
  /** When the read that last renewed the lease began. */
  #renewed: { readonly monotonicMs: number; readonly wallMs: number } | undefined

  constructor(options: LeaseOptions) {
    this.history = options.history
    this.#options = options
    this.#log = new NumberedObjects(options.store, leaseFolder(options.history))
    this.#wanted = new Notifier(options.clock)
    this.#mount = options.store.mayBeUnmounted ? new MountCheck(options, this.#log) : undefined
  }

  /** Undefined until the first read. */
  get observed(): Observed | undefined {
    if (this.#seen === undefined) return undefined
    const ageMs = this.#options.clock.monotonicMs() - this.#seen.sinceMs
    return { entry: this.#seen.entry, ageMs, hasAsked: this.#hasAsked, hasHeld: this.#hasHeld }
  }

  /** Whether the last entry that was read names this instance. It may have been followed since. */
  get isHeld(): boolean {
    return isHeldBy(this.#seen?.entry, this.#options.self)
  }

  /** After an outage of the store, the wait begins again when the holder's requests have ended. */
  get isFree(): boolean {
    const { clock, self } = this.#options
    const { observed } = this
    if (observed === undefined || this.failure !== undefined) return false
    const answerableMs = this.#failedMs + (observed.entry?.holder.leaseMs ?? 0)
    const ageMs = Math.min(observed.ageMs, clock.monotonicMs() - answerableMs)
    return isFree({ ...observed, ageMs }, self)
  }

  /** Whether no other instance can hold the lease now. */
  get isValid(): boolean {
    const { clock, self } = this.#options
    if (this.#renewed === undefined) return false
    const { monotonicMs, wallMs } = this.#renewed
    // The monotonic clock stands still while a machine is suspended.
    const ageMs = Math.max(clock.monotonicMs() - monotonicMs, clock.wallMs() - wallMs)
    return ageMs < Math.min(self.leaseMs, this.#seen?.entry?.holder.leaseMs ?? 0)
  }

  /** For the holder's health, once another instance has been asking for `forMs`. */
  rivalNotices(forMs: number): CodedNotice[] {
    const { clock, store } = this.#options
    const asked = ongoing(this.#questions, clock.monotonicMs(), this.#leaseMs)
    if (!this.isHeld || asked === undefined || asked.lastMs < asked.firstMs + forMs) return []
    const message =
      `an instance outside this cluster is waiting for the lease of ${store.location}, and takes ` +
      'over if this cluster stops or loses the store: stop it, or correct its backup URL or join'
    return [{ code: 'second_cluster', message, isDegrading: false }]
  }

  pursue(goal: Goal): void {
    // A release may take effect although its request fails, and the successor does not wait.
    if (goal.kind === 'release') this.#renewed = undefined
    this.#goal = goal
    this.#wanted.notify()
  }

  /** Runs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, self, onUpdate } = this.#options
    using _mount = this.#mount
    for (;;) {
      const goal = this.#goal
      const beganMs = clock.monotonicMs()
      await this.#attempt(signal)
      onUpdate()
      if (this.#goal !== goal) continue
      const { leaseMs } = self
      const pauseMs = beganMs + leaseMs * (this.#isUrgent ? pauses.hurry : pauses.renew)
      await this.#wanted.wait(Math.max(1, pauseMs - clock.monotonicMs()), signal)
    }
  }

  /** Deletes old entries, if there are many. Rejects with ObjectStoreError. */
  trim(signal: AbortSignal): Promise<void> {
    return this.#log.trim(signal)
  }

  get #leaseMs(): number {
    return this.#seen?.entry?.holder.leaseMs ?? this.#options.self.leaseMs
  }

  get #isUrgent(): boolean {
    const { clock, self } = this.#options
    if (this.failure !== undefined) {
      return clock.monotonicMs() < this.failure.sinceMs + 2 * self.leaseMs
    }
    const entry = this.#seen?.entry
    if (this.isHeld) return entry?.kind === 'asked'
    // A successor is most likely to fail at its start, and then this instance must be back soon.
    if (this.#hasHeld && clock.monotonicMs() < this.#holderSinceMs + self.leaseMs) return true
    return entry?.kind === 'released' || entry?.successor === self.runId
  }

  async #attempt(outer: AbortSignal): Promise<void> {
    const { clock, self, store, checksStore } = this.#options
    try {
      this.#isStoreFit ||= !checksStore || (await store.hasConditionalWrites?.(outer)) !== false
      if (!this.#isStoreFit) throw new UnfitStoreError(store)
      await this.#exchange(undefined, outer)
      const next = this.observed && nextEntry(this.observed, self, this.#goal)
      if (next?.kind === 'held' && !this.isHeld) this.takenFrom = this.#seen?.entry
      if (next !== undefined) await this.#exchange(next, outer)
      this.#hasAsked ||= next?.kind === 'asked'
      if (this.failure !== undefined) this.#failedMs = clock.monotonicMs()
      this.failure = undefined
    } catch (cause) {
      outer.throwIfAborted()
      if (!(cause instanceof ObjectStoreError || cause instanceof TimeoutError)) throw cause
      const error =
        cause instanceof ObjectStoreError
          ? cause
          : new ObjectStoreError('unavailable', `${store.location}: ${cause.message}`)
      this.#failedMs = clock.monotonicMs()
      this.failure = { error, sinceMs: this.failure?.sinceMs ?? this.#failedMs }
    }
  }

  /** Appends `next`, if any, and reads up to the last entry. */
  async #exchange(next: LeaseEntry | undefined, outer: AbortSignal): Promise<void> {
    const { clock, self } = this.#options
    const { leaseMs } = self
    const began = { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() }
    const mayPoll =
      this.#log.last !== undefined &&
      began.monotonicMs < Math.min(this.#readMs + leaseMs, this.#syncedMs + syncMs)
    const isPoll = next === undefined && mayPoll
    // One request that hangs must not use up the lease.
    using deadline = new Deadline(clock, isPoll ? leaseMs / 3 : leaseMs, 'the lease request', outer)
    if (isPoll) await this.#log.poll(deadline.signal)
    else {
      await (next ? this.#log.append(next, deadline.signal) : this.#log.sync(deadline.signal))
      this.#syncedMs = began.monotonicMs
    }
    if (this.#mount !== undefined) await this.#checkMount(this.#mount, isPoll, outer)
    this.#readMs = began.monotonicMs
    this.#noteLast()
    this.#hasHeld ||= this.isHeld
    if (!this.isHeld) this.#renewed = undefined
    else if (this.#seen?.entry?.kind === 'held' && this.#goal.kind !== 'release') {
      this.#renewed = began
    }
  }

  async #checkMount(mount: MountCheck, isPoll: boolean, outer: AbortSignal): Promise<void> {
    const { clock, self } = this.#options
    using deadline = new Deadline(
      clock,
      self.leaseMs / (isPoll ? 3 : 1),
      'the lease request',
      outer,
    )
    const problem = await mount.problem(this.#hasHeld, deadline.signal)
    if (problem === undefined) return
    // Until the lease ran out, the backup would write into the empty mount point.
    this.#renewed = undefined
    this.#syncedMs = Number.NEGATIVE_INFINITY
    throw new ObjectStoreError('unavailable', problem)
  }

  #noteLast(): void {
    const { value: entry, number = 0 } = this.#log.last ?? {}
    const before = this.#seen
    if (before !== undefined && before.entry === entry) return
    const isStillUnanswered =
      entry?.kind === 'asked' && before?.entry?.kind === 'asked' && number === before.number + 1
    const sinceMs = isStillUnanswered ? before.sinceMs : this.#options.clock.monotonicMs()
    if (entry?.holder.runId !== before?.entry?.holder.runId) this.#holderSinceMs = sinceMs
    const wasHeld = this.isHeld
    this.#seen = { entry, number, sinceMs }
    if (!wasHeld || !this.isHeld) return
    // Another broker may have answered already, so any new entry counts.
    const lastMs = this.#options.clock.monotonicMs()
    const { firstMs = lastMs } = ongoing(this.#questions, lastMs, this.#leaseMs) ?? {}
    this.#questions = { firstMs, lastMs }
  }
}
