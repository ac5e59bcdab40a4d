// Decides how long a replay waits for a step that the handler has not begun again. Time cannot tell
// changed code from a slow await, so the handler's reaction to the end that was held back decides:
// one that was blocked on it goes on at once. Job threads import this file, which imports nothing.

/** How long a replay waits for a step to begin, beyond twice the time that took before. */
const missingStepMs = 1_000
/** The same, if going on without the step could change the path of a handler that is only slow. */
const slowHandlerMs = 60_000
/** A step that began later than this after the last end has followed an ordinary await. */
const awaitMs = 10

export class MissingSteps {
  /** What the last run has needed to go on. */
  readonly #neededMs: number
  /** When the job times out. */
  readonly #endMs: number
  #hasChanged = false
  /** Set from the first step that is skipped until the handler is heard from. */
  #silentSinceMs: number | undefined

  constructor(patienceMs: number, endMs: number) {
    this.#neededMs = patienceMs / 2
    this.#endMs = endMs
  }

  /** When to skip a step that has been missing since `sinceMs`. */
  skipAtMs(sinceMs: number, gapMs: number, mayChangeRace: boolean): number {
    if (this.#hasChanged && !(mayChangeRace && gapMs > awaitMs)) return sinceMs
    const isPatient = mayChangeRace && !this.#hasChanged
    return this.dueAtMs(sinceMs, Math.max(gapMs, this.#neededMs), isPatient)
  }

  /** Leaves the handler half of the time that it does not need for this step. */
  dueAtMs(sinceMs: number, neededMs: number, isPatient: boolean): number {
    const leftMs = this.#endMs - sinceMs
    const ms = (isPatient ? slowHandlerMs : missingStepMs) + 2 * neededMs
    return sinceMs + Math.min(ms, (leftMs + neededMs) / 2, 0.9 * leftMs)
  }

  skipped(sinceMs: number, nowMs: number): void {
    if (nowMs > sinceMs || !this.#hasChanged) this.#silentSinceMs ??= sinceMs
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
    return this.#hasChanged ? undefined : Math.ceil(2 * Math.max(nowMs - sinceMs, this.#neededMs))
  }
}
