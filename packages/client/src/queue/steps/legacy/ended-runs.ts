// Settles the `step.run` calls of a run that is over, because each may hold a lock, or a slot of a
// limiter that other jobs need (invariant STEP-7). Job threads import this file.

import { AsyncLocalStorage } from 'node:async_hooks'
import { errorFields, partsOf, stackText } from '../../errors/thrown.ts'
import { stepError } from '../step-function.ts'
import { exactAdvice } from './guess-warning.ts'

/** A handler that keeps catching the error gets no further answer, which ends its loop. */
const [maxRefusalsOfName, maxRefusals] = [10, 2_000]
/** The same for calls that follow each other at once, as those in the queue of a limiter do. */
const maxQueuedRefusals = 100_000
/** The promise reactions in which a limiter passes a slot on. Common ones take fewer than 10. */
const handOverTicks = 32

const endErrors = new WeakSet<object>()
let filter: unknown
let ticksLeft = 0

const contexts = new AsyncLocalStorage<RunContext | undefined>()
/** Infinite once a run has rejected a call, because its branches can fail at any later time. */
let openContexts = 0

/**
 * The asynchronous context of a run. A branch may replace the error of an ended run with its own,
 * and then nothing else shows where that came from. Create it in the handler's context.
 */
export class RunContext {
  /**
   * Each rejected call accounts for one unhandled rejection. A pool or a timer that the run has
   * created keeps this context, and its errors must not be hidden for good.
   */
  #rejections = 0
  #isOpen = true

  constructor() {
    openContexts += 1
    this.enter()
  }

  /** For a branch that the handler has started before it first read `step`. */
  enter(): void {
    if ((this.#isOpen || this.#rejections > 0) && contexts.getStore() !== this)
      contexts.enterWith(this)
  }

  /** Whether a rejected call accounts for one more unhandled rejection. */
  takeRejection(): boolean {
    if (this.#rejections === 0) return false
    this.#rejections -= 1
    return true
  }

  rejected(): void {
    this.#rejections += 1
    openContexts = Number.POSITIVE_INFINITY
    // This enables the storage again.
    contexts.run(this, () => {})
  }

  close(): void {
    // Before Node.js 24, an enabled storage slows every promise. From 24, `disable` would clear
    // the context of its caller.
    if (this.#isOpen && --openContexts === 0) contexts.run(undefined, () => contexts.disable())
    this.#isOpen = false
  }
}

/** Counts the calls that a run makes after its abort or its end. */
export class Refusals {
  #counts: Map<unknown, number> | undefined
  #total = 0

  /** Whether to reject a further call. */
  allows(name: unknown): boolean {
    this.#counts ??= new Map()
    const count = (this.#counts.get(name) ?? 0) + 1
    const max = isHandOver() ? maxQueuedRefusals : maxRefusals
    const isAllowed = ++this.#total <= max && count <= maxRefusalsOfName
    if (isAllowed) this.#counts.set(name, count)
    return isAllowed
  }
}

export function runEndedError(): unknown {
  return neverUnhandled(stepError('this run of the job handler has ended', 'ERR_ABORTED'))
}

/**
 * The error reaches branches that the handler no longer awaits, and must not end the process there.
 * A listener of our own would not keep it from those of the application, which often exit.
 */
export function neverUnhandled<T>(error: T): T {
  if (typeof error === 'object' && error !== null) endErrors.add(error)
  // A library may have put back the function that it had found.
  if (process.emit === filter) return error
  const { emit } = process
  const isOurs = (reason: unknown): boolean =>
    [...partsOf(reason)].some(part => endErrors.has(part as object)) || warnedOf(reason)
  Reflect.set(process, 'emit', function (this: unknown, ...args: unknown[]): unknown {
    return (args[0] === 'unhandledRejection' && isOurs(args[1])) || Reflect.apply(emit, this, args)
  })
  filter = process.emit
  return error
}

/** The error of such a branch may be unrelated to the end of its run, so it is still shown. */
function warnedOf(reason: unknown): boolean {
  if (!contexts.getStore()?.takeRejection()) return false
  process.emitWarning(
    `a branch that a job handler no longer awaits has failed after its run ended; ${exactAdvice}`,
    {
      code: 'KLAMM_ABANDONED_BRANCH',
      detail: stackText(errorFields(reason), 1_000),
    },
  )
  return true
}

/** Call when the promise of a `step.run` is settled. */
export function noteSettled(): void {
  if (ticksLeft === 0) void Promise.resolve().then(countDown)
  ticksLeft = handOverTicks
}

/**
 * Whether the current code runs because a `step.run` has just been settled. Code of a suspended run
 * has then been waiting for something that it shares with another job.
 */
export function isHandOver(): boolean {
  return ticksLeft > 0
}

function countDown(): void {
  if (--ticksLeft > 0) void Promise.resolve().then(countDown)
}

/** A value that was not read back from the store, in the form that the handler expects. */
export function asJson(value: unknown): unknown {
  return value === undefined ? undefined : JSON.parse(JSON.stringify(value))
}
