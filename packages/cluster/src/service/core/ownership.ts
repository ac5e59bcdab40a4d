// The role of a process among those that share a data directory. The one with the lock owns the
// broker. The others follow it, and one of them takes over when it exits.

import { assert, unreachable } from '@klamm/base/assert'
import type { CloseLimits, Event, Facts, Intent, Output, OwnerStatus } from './events.ts'

/** The roles that may follow each role. A process without a disk has `none` until it closes. */
export const nextRoles = {
  none: ['seeking', 'releasing'],
  seeking: ['launching', 'following', 'waiting', 'released'],
  following: ['seeking', 'waiting', 'releasing'],
  waiting: ['seeking', 'releasing'],
  launching: ['owning', 'released'],
  owning: ['yielding', 'draining'],
  yielding: ['waiting'],
  draining: ['leaving', 'releasing'],
  leaving: ['releasing'],
  releasing: ['released'],
  released: [],
} as const

export type Role = keyof typeof nextRoles

/** How long an owner waits for other closing processes, and may take to leave, by default in ms. */
const defaultMs = { drain: 30_000, leave: 60_000 }

/**
 * A process that is closing, or older than `youngMs`, lets others try first for `yieldMs`. During a
 * reload it is about to exit too, and the broker should move only once.
 */
const takeover = { youngMs: 30_000, yieldMs: 100, retryMs: 1_000, pollMs: 50 }

/** How long unused processes leave the directory to one that has called `startBroker`, in ms. */
export const replacementMs = 10_000

export class Ownership {
  role: Role = 'none'
  isStarting = false
  /** Why no process runs the broker. */
  vacancy = 'it is starting'
  closingSinceMs: number | undefined
  readonly #facts: Facts
  readonly #out: Output
  /** The last that is known, also while no process is the owner. */
  #status: OwnerStatus = { phase: 'opening' }
  #ownerPid: number | undefined
  #isUnused = false
  #mayTakeOver = true
  /** Another process's request, until the broker has opened and can be stopped. */
  #yieldsTo: Intent | undefined
  /** Until then, a waiting process leaves the lock to the one that replaces the broker. */
  #reservedUntilMs: number | undefined
  #stop: CloseLimits | undefined
  /** Whether the stop still waits for another owner. */
  #awaitsOwner = false

  constructor(facts: Facts, out: Output) {
    this.#facts = facts
    this.#out = out
  }

  get hasLock(): boolean {
    return ['launching', 'owning', 'yielding', 'draining', 'leaving'].includes(this.role)
  }

  on(event: Event): void {
    this.#on(event)
    this.#advance()
  }

  #on(event: Event): void {
    switch (event.kind) {
      case 'start':
        this.isStarting = true
        this.#isUnused = event.isUnused
        this.#seek()
        return
      case 'locked':
        return void this.#onLocked()
      case 'linked':
        return void this.#onLinked(event.pid, event.status)
      case 'seekFailed':
        return void this.#onSeekFailed(event.error)
      case 'unlinked':
        if (this.role === 'following') this.#onUnlinked()
        return
      case 'launched':
        if (event.error) this.#failStart(event.error)
        else this.#become('owning')
        return
      case 'status':
        this.#status = event.status
        return
      case 'used':
        return void this.#onUsed()
      case 'intent':
        return void this.#onIntent(event.intent)
      case 'yielded':
        return void this.#onVacant()
      case 'ownerAppeared':
        return void this.#endReservation()
      case 'drained':
        return void this.#onDrained(event.isNeeded)
      case 'left':
        return void this.#release()
      case 'released':
        return void this.#become('released')
      case 'timer':
        if (event.name === 'seek') this.#onSeekTimer()
        if (event.name === 'owner') this.#awaitsOwner = false
        return
      case 'plan':
      case 'close':
      case 'signal':
      case 'applicationSignal':
      case 'secondSignal':
      case 'stepEnded':
      case 'connectionsCut':
      case 'resultsUnconfirmed':
      case 'clientsClosed':
      case 'directoryLost':
      case 'exit':
      case 'exitLeftData':
        // `Lifecycle` handles these.
        return
      default:
        unreachable(event)
    }
  }

  /** The process has begun to shut down, but its clients still work. */
  announceClosing(): void {
    this.closingSinceMs ??= this.#out.nowMs
    this.#out.add({ kind: 'announceClosing' })
  }

  /** Taking the lock would create a lost directory again, and an empty broker in it. */
  forbidTakeOver(): void {
    if (this.#mayTakeOver && this.role === 'seeking') this.#out.add({ kind: 'cancelSeek' })
    this.#mayTakeOver = false
  }

  stop(limits: CloseLimits): void {
    assert(this.#stop === undefined && !this.isStarting, 'a process stops once, after its start')
    const { leave, replacement } = limits
    this.#stop = limits
    if (replacement) {
      this.forbidTakeOver()
      this.#request(replacement)
    }
    this.#awaitsOwner = (leave || replacement !== undefined) && this.#isOwnerChanging
    // The owner has `replacementMs` to leave and again to hand over, and then closes its files.
    const waitMs = replacement ? 3 * replacementMs : this.#limitMs(defaultMs.leave)
    if (this.#awaitsOwner)
      this.#out.add({ kind: 'timer', name: 'owner', atMs: this.#out.nowMs + waitMs })
    this.#advance()
  }

  /**
   * A replacement needs the ports of an unused broker, even if it has another directory. A process
   * that should leave waits while the broker changes hands, because it may get it.
   */
  get #isOwnerChanging(): boolean {
    const { phase, isUnused = false, isAbandoned } = this.#status
    if (this.#stop?.replacement) return this.role === 'following' && isUnused
    if (isAbandoned || !this.#mayTakeOver) return false
    if (this.role === 'following') return phase === 'stopping'
    return ['seeking', 'waiting', 'yielding'].includes(this.role)
  }

  /** Takes the transitions that wait for a condition. */
  #advance(): void {
    const { phase, isYielding } = this.#status
    // If the owner cannot start the broker, it lets go, and this process meets the same error.
    const isFollowing = this.role === 'following' && phase !== 'opening' && !isYielding
    if (this.isStarting && (isFollowing || this.role === 'owning')) {
      this.isStarting = false
      if (isFollowing) this.#logOwner()
      this.#out.add({ kind: 'started' })
    }
    if (this.#stop !== undefined) this.#advanceStop(this.#stop)
    else if (this.role === 'owning' && this.#yieldsTo !== undefined) {
      this.#become('yielding')
      this.vacancy = 'another process restarts the broker with the options of startBroker'
      this.#out.log('info', this.vacancy)
      this.#out.add({ kind: 'yield', leave: this.#yieldsTo === 'leave', timeoutMs: replacementMs })
      this.#yieldsTo = undefined
    }
  }

  #advanceStop({ leave }: CloseLimits): void {
    this.#awaitsOwner &&= this.#isOwnerChanging
    if (this.#awaitsOwner) return
    this.forbidTakeOver()
    if (this.role === 'owning') {
      this.#become('draining')
      const timeoutMs = this.#status.isUnused ? 0 : this.#limitMs(defaultMs.drain)
      this.#out.add({ kind: 'drain', sinceMs: this.closingSinceMs ?? 0, timeoutMs })
    } else if (['none', 'following', 'waiting'].includes(this.role)) {
      if (leave && this.role !== 'none' && !this.#status.isAbandoned)
        this.#out.log('info', 'the broker does not leave yet: another process of this host runs it')
      this.#release()
    }
  }

  #seek(): void {
    this.#become('seeking')
    const replaces = !this.#facts.isOnDemand && this.closingSinceMs === undefined
    const intent = this.#isUnused ? 'none' : 'use'
    this.#out.add({ kind: 'seek', intent: replaces ? 'replace' : intent })
  }

  #onLocked(): void {
    this.#become('launching')
    if (!this.isStarting)
      this.#out.log('info', 'taking over the broker from another process', { pid: this.#ownerPid })
    this.#status = { phase: 'opening', isUnused: this.#isUnused }
    this.#out.add({ kind: 'launch', isUnused: this.#isUnused })
  }

  #onLinked(pid: number, status: OwnerStatus): void {
    this.#become('following')
    this.#ownerPid = pid
    this.#status = status
    if (this.isStarting) return
    this.#logOwner()
    // Either may have changed while the process connected.
    if (status.isUnused && !this.#isUnused) this.#request('use')
    if (this.closingSinceMs !== undefined) this.announceClosing()
  }

  #logOwner(): void {
    this.#out.log('info', 'using the broker of another process', { pid: this.#ownerPid })
  }

  #onSeekFailed(error: Error): void {
    if (this.isStarting) return void this.#failStart(error)
    this.#become('waiting')
    if (!this.#mayTakeOver) return
    const vacancy = `no process can take over the broker: ${error.message}`
    if (vacancy !== this.vacancy) this.#out.log('error', 'cannot take over the broker', { error })
    this.vacancy = vacancy
    this.#out.add({ kind: 'timer', name: 'seek', atMs: this.#out.nowMs + takeover.retryMs })
  }

  #failStart(error: Error): void {
    assert(this.isStarting, 'a failed take-over counts as a crash')
    this.#become('released')
    this.#out.add({ kind: 'started', error })
  }

  #onUnlinked(): void {
    if (this.isStarting) return void this.#seek()
    this.vacancy = `process ${this.#ownerPid} has stopped running the broker: another is taking over`
    this.#onVacant()
  }

  #onVacant(): void {
    this.#become('waiting')
    const { isYielding, isAbandoned } = this.#status
    if (!this.#isUnused || !isYielding) return void this.#takeOverSoon()
    // A broker in an abandoned directory would find its ports taken.
    this.#reservedUntilMs = isAbandoned ? Number.POSITIVE_INFINITY : this.#out.nowMs + replacementMs
    this.#onSeekTimer()
  }

  #onSeekTimer(): void {
    const { nowMs } = this.#out
    if (this.role !== 'waiting' || !this.#mayTakeOver) return
    if (this.#reservedUntilMs === undefined) return void this.#seek()
    if (nowMs >= this.#reservedUntilMs) return void this.#endReservation()
    const atMs = nowMs + (this.#status.isAbandoned ? takeover.retryMs : takeover.pollMs)
    this.#out.add({ kind: 'timer', name: 'seek', atMs, isBackground: true })
    this.#out.add({ kind: 'lookForOwner' })
  }

  #endReservation(): void {
    if (this.#reservedUntilMs === undefined) return
    this.#reservedUntilMs = undefined
    this.#takeOverSoon()
  }

  #takeOverSoon(): void {
    if (!this.#mayTakeOver) return
    const { nowMs } = this.#out
    const isYoung = nowMs - this.#facts.processStartMs < takeover.youngMs
    if (isYoung && this.closingSinceMs === undefined) this.#seek()
    else this.#out.add({ kind: 'timer', name: 'seek', atMs: nowMs + takeover.yieldMs })
  }

  #onUsed(): void {
    this.#isUnused = false
    this.#request('use')
    this.#endReservation()
  }

  #request(intent: Intent): void {
    if (this.role === 'following') this.#out.add({ kind: 'sendIntent', intent })
    else this.#onIntent(intent)
  }

  #onIntent(intent: Intent): void {
    if (!this.hasLock || !this.#status.isUnused || this.#status.isYielding) return
    if (intent === 'use') this.#out.add({ kind: 'markUsed' })
    // A later release may send other intents.
    if (intent !== 'replace' && intent !== 'move' && intent !== 'leave') return
    this.#yieldsTo = intent
    this.#out.add({ kind: 'announceYield', isAbandoned: intent !== 'replace' })
  }

  #onDrained(isNeeded: boolean): void {
    if (!this.#stop?.leave) return void this.#release()
    if (isNeeded && !this.#status.isYielding) {
      const reason = 'another process of this host takes it over'
      this.#out.log('info', `the broker does not leave yet: ${reason}`)
      return void this.#release()
    }
    this.#become('leaving')
    this.#out.add({ kind: 'leave', timeoutMs: this.#limitMs(defaultMs.leave) })
  }

  #release(): void {
    assert(this.#stop !== undefined, 'only a stop releases the directory')
    this.#become('releasing')
    for (const name of ['seek', 'owner'] as const) this.#out.add({ kind: 'timer', name })
    this.#out.add({ kind: 'release', limits: this.#stop })
  }

  #limitMs(usualMs: number): number {
    const { timeoutMs = usualMs, waitUntilMs = Number.POSITIVE_INFINITY } = this.#stop ?? {}
    return Math.max(0, Math.min(timeoutMs, waitUntilMs - this.#out.nowMs))
  }

  #become(role: Role): void {
    const allowed: readonly Role[] = nextRoles[this.role]
    assert(allowed.includes(role), 'a role follows its table', () => `${this.role} to ${role}`)
    this.role = role
  }
}
