// Decides how long a replay waits for a step that the handler has not begun again. Time cannot tell
// changed code from a slow await, so the handler's reaction to the end that was held back decides:
// one that was blocked on it goes on at once. Job threads import this file.

import type { StepStart } from '@klamm/protocol/jobs'
import { type HandlerCode, hashOfSource } from './handler-code.ts'
import type { Races } from './races.ts'

/** How long a replay waits for a step to begin, beyond twice the time that took before. */
export const missingStepMs = 1_000
/** The same, if going on without the step could change the path of a handler that is only slow. */
const slowHandlerMs = 60_000
/** A step that began later than this after the last end has followed an ordinary await. */
const awaitMs = 10

/** What the runs of one handler have shown, by job name and step name. */
interface KnownSteps {
  /** The steps that a run has gone on without, and that none has begun since. */
  readonly removed: Set<string>
  /** The first steps that any run has begun. The code has them, at least for some jobs. */
  readonly begun: Set<string>
}

/** The size of each of those sets. */
const maxKnown = 1_000
/** A longer name is refused later, and must not be kept. */
const maxNameLength = 1_024
const knownByHandler = new WeakMap<object, KnownSteps>()

export class MissingSteps {
  readonly #known: KnownSteps
  readonly #prefix: string
  /** The steps that were skipped since the handler was last heard from. */
  readonly #skipped = new Set<string>()
  /** What the last run has needed to go on. */
  readonly #neededMs: number
  readonly #handler: object
  /** When the job times out. */
  readonly #endMs: () => number
  #hasChanged = false
  /** Set from the first step that is skipped until the handler is heard from. */
  #silentSinceMs: number | undefined

  constructor(patienceMs: number, endMs: () => number, { handler, jobName }: HandlerCode) {
    this.#known = knownByHandler.get(handler) ?? { removed: new Set(), begun: new Set() }
    knownByHandler.set(handler, this.#known)
    this.#prefix = `${jobName.length} ${jobName}`
    this.#neededMs = patienceMs / 2
    this.#endMs = endMs
    this.#handler = handler
  }

  /** Call first for each step that the handler begins, even if that comes too late. */
  begun(name: unknown): void {
    if (typeof name !== 'string' || name.length > maxNameLength) return
    const { removed, begun } = this.#known
    this.#skipped.delete(name)
    if (removed.size > 0) removed.delete(this.#prefix + name)
    if (begun.size < maxKnown) begun.add(this.#prefix + name)
  }

  /**
   * When to skip a step that has been missing since `sinceMs`. If a race is at stake, the job's
   * timeout must not shorten that, and so does not run meanwhile.
   */
  skipAtMs(
    { name, gapMs = 0, code }: StepStart,
    sinceMs: number,
    { mayChangeRace, hasSibling }: Races,
  ): number {
    const neededMs = Math.max(gapMs, this.#neededMs)
    const isRemoved = this.#known.removed.has(this.#prefix + name)
    const patientMs = sinceMs + slowHandlerMs + 2 * neededMs
    if (mayChangeRace && this.isInCode(name)) return patientMs
    const dueMs = this.dueAtMs(sinceMs, neededMs, false)
    // An await that took no time at first, as for a warm cache, may be slow now.
    const mayBeSlow = gapMs > awaitMs || (code === hashOfSource(this.#handler) && !hasSibling)
    if (mayChangeRace && mayBeSlow) return this.#hasChanged || isRemoved ? dueMs : patientMs
    if (this.#hasChanged) return sinceMs
    return isRemoved ? Math.min(dueMs, sinceMs + 2 * neededMs) : dueMs
  }

  isInCode(name: string): boolean {
    if (this.#known.begun.has(this.#prefix + name)) return true
    const source = `${this.#handler}`
    return ["'", '"', '`'].some(quote => source.includes(quote + name + quote))
  }

  /** Leaves the handler half of the time that it does not need for this step. */
  dueAtMs(sinceMs: number, neededMs: number, isPatient: boolean): number {
    const leftMs = this.#endMs() - sinceMs
    const ms = (isPatient ? slowHandlerMs : missingStepMs) + 2 * neededMs
    return sinceMs + Math.min(ms, (leftMs + neededMs) / 2, 0.9 * leftMs)
  }

  skipped(name: string, sinceMs: number, nowMs: number): void {
    if (nowMs === sinceMs && this.#hasChanged) return
    this.#silentSinceMs ??= sinceMs
    this.#skipped.add(name)
  }

  /**
   * Call when the handler is heard from, `delayMs` after it has got an end. If it may have been
   * slow, this returns the patience of a run that must replace this one. That run waits longer, and
   * so either sees the step begin, or sees the handler react to the end again.
   */
  heard(nowMs: number, delayMs: number): number | undefined {
    const sinceMs = this.#silentSinceMs
    if (sinceMs === undefined) return undefined
    this.#silentSinceMs = undefined
    this.#hasChanged = delayMs <= this.#neededMs
    const { removed } = this.#known
    if (removed.size >= maxKnown) removed.clear()
    if (this.#hasChanged) for (const name of this.#skipped) removed.add(this.#prefix + name)
    this.#skipped.clear()
    return this.#hasChanged ? undefined : Math.ceil(2 * Math.max(nowMs - sinceMs, this.#neededMs))
  }
}
