// Keeps a run replayable. Users' code runs only in the simulation's events, with its process's time
// and random numbers. Real work is awaited with `real`; any other fails the run.

import type { Random } from '@klamm/base'
import type { Clock, Env, Timer } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Scheduler, SimNode, SimWorld } from '@klamm/sim'
import { caller, type Owner, owners, runAs, type SimulatedProcess } from './node-globals.ts'

/** A function that starts real I/O, or the promise of I/O that has just been started. */
export type RealWork<T> = Promise<T> | (() => Promise<T>)

/** A process that runs users' code. */
export interface GuardedProcess {
  readonly env: Env
  /** The caller of `start` fills it in. */
  readonly owner: Owner
  /** Runs code of this process, within the current event. */
  enter<T>(run: () => T): T
  real<T>(work: RealWork<T>): Promise<T>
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

const stuck = 'real() has taken 10 s; it must not wait for a broker, or for a lock of another call'
const advice = 'Await real I/O as real(() => …), and keep no reference to a timer function'

export class ReplayGuard {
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
    if (this.#scheduler.isInEvent) return
    const problem = 'simulated code was resumed by real I/O or a real timer'
    this.#failure ??= new Error(`${problem}, so the run could not be replayed. ${advice}`)
  }

  /** Starts a process on the node. `who` names it in errors. */
  start(node: SimNode, who: string): GuardedProcess {
    const owner: Owner = {}
    const enter = <T>(run: () => T): T => owners.run(owner, () => runAs(process, run))
    const env = node.start(enter)
    const random = this.#world.random(`globals/${node.name}/${node.incarnation}`)
    const process = this.#processOf(env.clock, random, who)
    return { env, owner, enter, real: work => this.#real(env.clock, work) }
  }

  #processOf(clock: Clock, random: Random, who: string): SimulatedProcess {
    const scheduler = this.#scheduler
    const read = (ms: number): number => {
      if (++this.#current.clockReads <= maxClockReads) return ms
      throw new Error(
        `${who} waits for the clock in a loop, but virtual time passes only in awaits`,
      )
    }
    return {
      get isInEvent() {
        return scheduler.isInEvent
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
  #real<T>(clock: Clock, work: RealWork<T>): Promise<T> {
    const isPromise = typeof work !== 'function'
    const started = isPromise ? Promise.resolve(work) : runAs(undefined, async () => await work())
    // This call is a part of other real work.
    if (caller() === undefined) return started
    const ended = this.#scheduler.outside(started).catch(() => {})
    const warn = (): void => process.emitWarning(stuck, { code: 'KLAMM_REAL_STUCK' })
    const watchdog = runAs(undefined, () => nodeClock.setTimer(10_000, warn))
    void ended.then(() => watchdog.cancel())
    return new Promise(resolve => {
      const own = this.#setTimer(clock, 0, () => resolve(started), nestedStalledMs)
      if (isPromise) void this.#watch(ended, this.#current, own)
    })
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
