// Makes all background work of a broker yield to requests (invariants PACE-1 to PACE-3). Tasks work
// in short steps, and take turns: one step runs per event loop iteration, in the order of arrival.
// While requests arrive, a pause follows each step, in proportion to what the step has cost.

import { TransientSet } from '@klamm/base'
import type { Clock, Timer } from '@klamm/base/env'

export interface PacerOptions {
  readonly clock: Clock
  /** Whether the disk is full. Requests then wait for the background work, so nothing pauses. */
  readonly isUrgent: () => boolean
}

export const pacing = {
  /** A pause is this many times the cost of its step, so the steps get a fifth of the time. */
  pauseFactor: 4,
  /** Limits the pause after a step that was slow by accident, such as a garbage collection. */
  maxPauseMs: 100,
  /** Steps follow each other without a pause once no request has arrived for this long. */
  idleAfterMs: 200,
  /** Reading or writing this much costs other threads and the disk about 1 ms. */
  bytesPerMs: 256 * 1024,
  /**
   * Each byte of a request pays for this many bytes of background work. So the tasks whose work
   * grows with the load, such as backups and compaction, keep up with any load.
   */
  bytesPerRequestByte: 8,
} as const

export class Pacer {
  readonly #options: PacerOptions
  readonly #waiting = new TransientSet<() => void>()
  /** Set while steps wait. */
  #timer: Timer | undefined
  #isPausing = false
  #pauseEndMs = Number.NEGATIVE_INFINITY
  #lastRequestMs = Number.NEGATIVE_INFINITY

  constructor(options: PacerOptions) {
    this.#options = options
  }

  /** What is left of the present pause, in ms. */
  get pauseMs(): number {
    const { clock, isUrgent } = this.#options
    const endMs = Math.min(this.#pauseEndMs, this.#lastRequestMs + pacing.idleAfterMs)
    const leftMs = Math.floor(endMs - clock.monotonicMs())
    return leftMs <= 0 || isUrgent() ? 0 : leftMs
  }

  /** Call for work that a client waits for: its request, or records for an in-sync follower. */
  noteRequest(bytes: number): void {
    const { pauseFactor, bytesPerRequestByte, bytesPerMs } = pacing
    this.#lastRequestMs = this.#options.clock.monotonicMs()
    this.#pauseEndMs -= (pauseFactor * bytesPerRequestByte * bytes) / bytesPerMs
    if (this.#isPausing && this.pauseMs === 0) this.#setTimer()
  }

  /**
   * Calls `step` once, in its turn. It should take a few ms at most, and must not throw. A function
   * that is waiting already keeps its place.
   */
  schedule(step: () => void): void {
    this.#waiting.add(step)
    if (this.#timer === undefined) this.#setTimer()
  }

  cancel(step: () => void): void {
    if (this.#waiting.delete(step) && this.#waiting.size === 0) this.#setTimer()
  }

  /**
   * Like `schedule`, and settles as `step` does. Only its synchronous part is timed. Rejects with
   * the signal's reason if that aborts before the turn.
   */
  run<T>(step: () => T | Promise<T>, signal: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted()
      const onAbort = (): void => {
        this.cancel(onTurn)
        reject(signal.reason)
      }
      const onTurn = (): void => {
        signal.removeEventListener('abort', onAbort)
        try {
          resolve(step())
        } catch (error) {
          reject(error)
        }
      }
      signal.addEventListener('abort', onAbort, { once: true })
      this.schedule(onTurn)
    })
  }

  /** Like `run`, where the step is the code from `await turn()` to the caller's next `await`. */
  turn(signal: AbortSignal): Promise<void> {
    const { clock } = this.#options
    const turn: Promise<void> = this.run(() => {
      const startMs = clock.monotonicMs()
      // The caller has subscribed first, so this runs just after its step.
      void turn.then(() => this.#extendPause(clock.monotonicMs() - startMs))
    }, signal)
    return turn
  }

  /** Adds the bytes that a step has read, written or sent to its cost. */
  charge(bytes: number): void {
    this.#extendPause(bytes / pacing.bytesPerMs)
  }

  #extendPause(costMs: number): void {
    const nowMs = this.#options.clock.monotonicMs()
    const endMs = Math.max(this.#pauseEndMs, nowMs) + pacing.pauseFactor * costMs
    this.#pauseEndMs = Math.min(endMs, nowMs + pacing.maxPauseMs)
  }

  #setTimer(): void {
    const { pauseMs } = this
    const isNeeded = this.#waiting.size > 0
    this.#timer?.cancel()
    this.#timer = isNeeded ? this.#options.clock.setTimer(pauseMs, () => this.#turn()) : undefined
    this.#isPausing = isNeeded && pauseMs > 0
  }

  #turn(): void {
    const { clock } = this.#options
    const [step] = this.#waiting.keys()
    // Charges during a pause do not prolong it: they could postpone a waiting step for ever.
    if (step !== undefined && (this.#isPausing || this.pauseMs === 0)) {
      const startMs = clock.monotonicMs()
      // Work that was done while no request waited is not paid for later.
      if (this.pauseMs === 0) this.#pauseEndMs = Math.min(this.#pauseEndMs, startMs + 1)
      this.#waiting.delete(step)
      step()
      this.#extendPause(clock.monotonicMs() - startMs)
    }
    this.#setTimer()
  }
}
