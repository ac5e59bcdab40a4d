// Keeps a run replayable. Users' code runs only in the simulation's events, with its process's time
// and random numbers. Real work is awaited with `real`; any other fails the run.

import type { Random } from '@klamm/base'
import type { Clock, Env, Timer } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Scheduler, SimNode, SimWorld } from '@klamm/sim'
import { callPlace } from './call-place.ts'
import { caller, type Owner, owners, runAs, type SimulatedProcess } from './node-globals.ts'
import { RealLocks } from './real-locks.ts'

/** A function that starts real I/O, or the promise of I/O that has just been started. */
export type RealWork<T> = Promise<T> | (() => Promise<T>)

/** A process that runs users' code. */
export interface GuardedProcess {
  readonly env: Env
  /** The caller of `start` fills it in. */
  readonly owner: Owner
  /** Runs code of this process, within the current event. */
  enter<T>(run: () => T): T
  real<T>(work: RealWork<T>, place?: () => string): Promise<T>
}

interface RealCall {
  name(): string
  /** Whether the simulation has stopped waiting for its end. */
  isBlocked: boolean
}

/** What users' code has done in one event. */
interface EventNotes {
  readonly event: number
  /** Whether it has passed a promise to `real`, to which the rest may belong. */
  hasPromise: boolean
  clockReads: number
  readonly started: { readonly error: Error; readonly isPending: () => boolean }[]
  readonly waits: Set<Wait>
}

/** A virtual timer that can also be fired in real time. */
interface Wait extends Timer {
  readonly delayMs: number
  fire(): void
}

/** A loop that waits for the clock would never end, because time stands still during an event. */
const maxClockReads = 1_000_000
/** After this long in real time, a promise given to `real` is taken to wait for a virtual timer. */
const stalledMs = 250
/** The same, for an inner call of `real`. */
const nestedStalledMs = 5_000

/** In real time: how long a call stops virtual time with `locks`, and else until a warning. */
const blockedMs = 200
const stuckMs = 10_000
const blockedPollMs = 5
/** The default of `realTimeout`, once a fault may have left a lock behind. */
const afterFaultMs = 60_000

const stuck = 'has taken 10 s; it must not wait for a broker'
const lockAdvice = '. If it waits for a lock that spans several calls, set the option locks: true'
const advice = 'Await real I/O as real(() => …), and keep no reference to a timer function'

export class ReplayGuard {
  locks = new RealLocks()
  /** Called in events, for as long as a real call is blocked. */
  onBlocked: (() => void) | undefined
  /** The real calls in progress, with their real timers. */
  readonly #calls = new Map<RealCall, Timer[]>()
  readonly #world: SimWorld
  readonly #scheduler: Scheduler
  #notes: EventNotes | undefined
  #failure: Error | undefined
  #hasStalled = false

  constructor(world: SimWorld) {
    this.#world = world
    this.#scheduler = world.scheduler
  }

  /** Why the run cannot be replayed. Read it between events. */
  get failure(): Error | undefined {
    const notes = this.#notes
    if (notes === undefined || notes.hasPromise) return this.#failure
    this.#failure ??= notes.started.find(({ isPending }) => isPending())?.error
    return this.#failure
  }

  /** Fails the run unless an event has led to the call. */
  requireEvent(): void {
    if (this.#scheduler.isInEvent || owners.getStore()?.lateCalls !== undefined) return
    const problem = 'simulated code was resumed by real I/O or a real timer'
    this.#failure ??= new Error(`${problem}, so the run could not be replayed. ${advice}`)
  }

  /** Starts a process on the node. `who` names it in errors. */
  start(node: SimNode, who: string): GuardedProcess {
    const owner: Owner = { isAlive: () => node.isUp && node.incarnation === incarnation }
    const enter = <T>(run: () => T): T => owners.run(owner, () => runAs(process, run))
    const env = node.start(enter)
    const { incarnation } = node
    const random = this.#world.random(`globals/${node.name}/${incarnation}`)
    const process = this.#processOf(env.clock, random, who, owner)
    const real: GuardedProcess['real'] = (work, place = callPlace()) =>
      this.#real(env.clock, owner, work, () => `a real() call of ${who}${place()}`)
    return { env, owner, enter, real }
  }

  #processOf(clock: Clock, random: Random, who: string, owner: Owner): SimulatedProcess {
    const scheduler = this.#scheduler
    const read = (ms: number): number => {
      if (++this.#current.clockReads <= maxClockReads) return ms
      throw new Error(
        `${who} waits for the clock in a loop, but virtual time passes only in awaits`,
      )
    }
    return {
      get isInEvent() {
        // A killed process must not get real timers, with which it would run forever.
        return scheduler.isInEvent || owner.lateCalls !== undefined
      },
      random,
      setTimer: (delayMs, run) => this.#setTimer(clock, delayMs, run),
      monotonicMs: () => read(clock.monotonicMs()),
      wallMs: () => read(clock.wallMs()),
      onRealWork: (what, isPending) => {
        const problem = `${who} has started ${what} outside real()`
        const error = new Error(`${problem}, so the run could not be replayed. ${advice}`)
        this.#current.started.push({ error, isPending })
      },
    }
  }

  get #current(): EventNotes {
    const event = this.#scheduler.eventCount
    if (this.#notes?.event !== event) {
      this.#notes = { event, hasPromise: false, clockReads: 0, started: [], waits: new Set() }
    }
    return this.#notes
  }

  #setTimer(clock: Clock, delayMs: number, run: () => void, realDelayMs = delayMs): Wait {
    const { waits } = this.#current
    const timer = clock.setTimer(delayMs, run)
    const cancel = (): void => {
      timer.cancel()
      waits.delete(wait)
    }
    const fire = (): void => {
      cancel()
      run()
    }
    const wait = { delayMs: realDelayMs, fire, cancel }
    waits.add(wait)
    return wait
  }

  /** Results arrive as events, in the order of the calls, whichever work has ended first. */
  #real<T>(clock: Clock, owner: Owner, work: RealWork<T>, name: () => string): Promise<T> {
    const { locks } = this
    if (owner.lateCalls !== undefined) return locks.lateCall(owner, work)
    const isPromise = typeof work !== 'function'
    const started = isPromise ? Promise.resolve(work) : runAs(undefined, async () => await work())
    // This call is a part of other real work.
    if (caller() === undefined) return started
    owner.hasMadeRealCall = true
    const ended = started.catch(() => {})
    const call: RealCall = { name, isBlocked: false }
    void this.#scheduler.outside(runAs(undefined, () => this.#untilEndedOrBlocked(call, ended)))
    return new Promise(resolve => {
      const resume = locks.hold(owner, () => resolve(started))
      const deliver = (): void => {
        if (!call.isBlocked) return void resume()
        // The holder of the lock needs virtual time, which must not outrun a slow call.
        this.onBlocked?.()
        locks.finishKilled()
        void this.#scheduler.outside(runAs(undefined, () => nodeClock.sleep(blockedPollMs)))
        clock.setTimer(blockedPollMs, deliver)
      }
      const own = this.#setTimer(clock, 0, deliver, nestedStalledMs)
      if (isPromise) void this.#watch(ended, this.#current, own)
    })
  }

  #untilEndedOrBlocked(call: RealCall, ended: Promise<unknown>): Promise<void> {
    const { locks } = this
    const { promise, resolve } = Promise.withResolvers<void>()
    const block = (): void => {
      call.isBlocked = true
      resolve()
    }
    const timeoutMs = locks.timeoutMs ?? (locks.lastFault === undefined ? undefined : afterFaultMs)
    const timeOut = (): void => {
      this.#failure ??= new Error(`a real() call did not end within ${timeoutMs} ms (realTimeout)`)
      block()
    }
    const notice = (): void => {
      if (!locks.areExpected) {
        const message = `${call.name()} ${stuck}${lockAdvice}`
        process.emitWarning(message, { code: 'KLAMM_REAL_STUCK' })
      }
      if (locks.areExpected || this.#failure !== undefined) block()
    }
    const timers = timeoutMs === undefined ? [] : [nodeClock.setTimer(timeoutMs, timeOut)]
    timers.push(nodeClock.setTimer(locks.areExpected ? blockedMs : stuckMs, notice))
    this.#calls.set(call, timers)
    void ended.then(() => {
      for (const timer of timers) timer.cancel()
      this.#calls.delete(call)
      call.isBlocked = false
      resolve()
    })
    return promise
  }

  /** Ends the run. Returns an explanation if a real call is still blocked. */
  close(): string | undefined {
    for (const timer of [...this.#calls.values()].flat()) timer.cancel()
    const call = [...this.#calls.keys()].find(({ isBlocked }) => isBlocked)
    if (call === undefined) return undefined
    const { lastFault } = this.locks
    const cause =
      lastFault === undefined
        ? 'It may wait for a broker, or for a lock that is never released'
        : `${lastFault}, and may have kept a lock. The option locks: true prevents such faults`
    return `${call.name()} is stuck. ${cause}`
  }

  /**
   * The work of a promise has begun as simulated code. If it waits for a timer that it set then, it
   * would wait forever, because virtual time is paused. So such timers fire in real time.
   */
  async #watch(ended: Promise<unknown>, notes: EventNotes, own: Wait): Promise<void> {
    notes.hasPromise = true
    const fireLater = async (): Promise<void> => {
      // The event may set more timers.
      await nodeClock.sleep(0)
      for (const wait of notes.waits) {
        if (wait === own) continue
        const delayMs = Math.max(wait.delayMs, this.#hasStalled ? 0 : stalledMs)
        const timer = nodeClock.setTimer(delayMs, () => {
          if (!notes.waits.has(wait)) return
          if (!this.#hasStalled) warnOfStall()
          this.#hasStalled = true
          wait.fire()
        })
        void ended.then(() => timer.cancel())
      }
    }
    await runAs(undefined, fireLater)
  }
}

function warnOfStall(): void {
  const problem =
    'a promise given to real() seems to wait for a timer, which now fires in real time'
  const message = `${problem}, so the run may not replay. Pass a function instead: real(() => …)`
  process.emitWarning(message, { code: 'KLAMM_REAL_PROMISE' })
}
