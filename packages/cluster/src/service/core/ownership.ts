// The role of a process among those that share a data directory. The one with the lock owns the
// broker. The others follow it, and one of them takes over when it exits.

import { assert, unreachable } from '@klamm/base/assert'
import type { CloseLimits, Event, Facts, Output, OwnerStatus } from './events.ts'

/** The roles that may follow each role. A process without a disk has `none` until it closes. */
export const nextRoles = {
  none: ['seeking', 'releasing'],
  seeking: ['launching', 'following', 'waiting', 'released'],
  following: ['seeking', 'waiting', 'releasing'],
  waiting: ['seeking', 'releasing'],
  launching: ['owning', 'released'],
  owning: ['draining'],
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
const takeover = { youngMs: 30_000, yieldMs: 100, retryMs: 1_000 }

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
  #mayTakeOver = true
  #stop: CloseLimits | undefined
  /** Whether the stop still waits for another owner. */
  #awaitsOwner = false

  constructor(facts: Facts, out: Output) {
    this.#facts = facts
    this.#out = out
  }

  get hasLock(): boolean {
    return ['launching', 'owning', 'draining', 'leaving'].includes(this.role)
  }

  on(event: Event): void {
    this.#on(event)
    this.#advance()
  }

  #on(event: Event): void {
    switch (event.kind) {
      case 'start':
        this.isStarting = true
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
      case 'drained':
        return void this.#onDrained(event.isNeeded)
      case 'left':
        return void this.#release()
      case 'released':
        return void this.#become('released')
      case 'timer':
        if (event.name === 'seek' && this.role === 'waiting' && this.#mayTakeOver) this.#seek()
        if (event.name === 'owner') this.#awaitsOwner = false
        return
      case 'plan':
      case 'close':
      case 'signal':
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
    this.#stop = limits
    this.#awaitsOwner = limits.leave && this.#isOwnerChanging
    const atMs = this.#out.nowMs + this.#limitMs(defaultMs.leave)
    if (this.#awaitsOwner) this.#out.add({ kind: 'timer', name: 'owner', atMs })
    this.#advance()
  }

  /** A process that should leave waits while the broker changes hands, because it may get it. */
  get #isOwnerChanging(): boolean {
    if (!this.#mayTakeOver) return false
    if (this.role === 'following') return this.#status.phase === 'stopping'
    return this.role === 'seeking' || this.role === 'waiting'
  }

  /** Takes the transitions that wait for a condition. */
  #advance(): void {
    // If the owner cannot start the broker, it lets go, and this process meets the same error.
    const isFollowing = this.role === 'following' && this.#status.phase !== 'opening'
    if (this.isStarting && (isFollowing || this.role === 'owning')) {
      this.isStarting = false
      if (isFollowing) this.#logOwner()
      this.#out.add({ kind: 'started' })
    }
    if (this.#stop !== undefined) this.#advanceStop(this.#stop)
  }

  #advanceStop({ leave }: CloseLimits): void {
    this.#awaitsOwner &&= this.#isOwnerChanging
    if (this.#awaitsOwner) return
    this.forbidTakeOver()
    if (this.role === 'owning') {
      this.#become('draining')
      const timeoutMs = this.#limitMs(defaultMs.drain)
      this.#out.add({ kind: 'drain', sinceMs: this.closingSinceMs ?? 0, timeoutMs })
    } else if (['none', 'following', 'waiting'].includes(this.role)) {
      if (leave && this.role !== 'none')
        this.#out.log('info', 'the broker does not leave yet: another process of this host runs it')
      this.#release()
    }
  }

  #seek(): void {
    this.#become('seeking')
    this.#out.add({ kind: 'seek' })
  }

  #onLocked(): void {
    this.#become('launching')
    if (!this.isStarting)
      this.#out.log('info', 'taking over the broker from another process', { pid: this.#ownerPid })
    this.#status = { phase: 'opening' }
    this.#out.add({ kind: 'launch' })
  }

  #onLinked(pid: number, status: OwnerStatus): void {
    this.#become('following')
    this.#ownerPid = pid
    this.#status = status
    if (this.isStarting) return
    this.#logOwner()
    // The process may have begun to close while it connected.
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
    this.#become('waiting')
    this.#takeOverSoon()
  }

  #takeOverSoon(): void {
    if (!this.#mayTakeOver) return
    const { nowMs } = this.#out
    const isYoung = nowMs - this.#facts.processStartMs < takeover.youngMs
    if (isYoung && this.closingSinceMs === undefined) this.#seek()
    else this.#out.add({ kind: 'timer', name: 'seek', atMs: nowMs + takeover.yieldMs })
  }

  #onDrained(isNeeded: boolean): void {
    if (!this.#stop?.leave) return void this.#release()
    if (isNeeded) {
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
