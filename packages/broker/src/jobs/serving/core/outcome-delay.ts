// Decides whether a worker's outcomes may wait for the next commit, instead of making one of their
// own. See docs/internals/design/job-store.md#one-commit-per-job.

import type { Claim, JobOutcome } from '@klamm/protocol/jobs'
import { runOf } from '../../rules/key-runs.ts'
import { readJob } from '../../state/job.ts'
import type { Store } from '../../state/store.ts'
import type { Worker } from '../../state/workers.ts'

/** For how long jobs count as independent after one has started while another was active. */
const independentMs = 10_000
/** Jobs have stopped coming if none has started for this long when a wait runs out. */
const silenceMs = 10
/** A job that starts this soon after such a wait may have been added in reaction to its end. */
const reactionMs = 3
/** Outcomes do not wait after such a job. The pause doubles if it recurs `withinMs` of the last. */
const pause = { firstMs: 25, longestMs: 10_000, withinMs: 200 }

/** Whether the store knows of nobody who waits for the job's end. */
export function isUnawaited(store: Store, outcome: JobOutcome): boolean {
  if (outcome.is !== 'completed' || outcome.enqueued !== undefined) return false
  const job = readJob(store, outcome.claim[0])
  // The extras have a job's flow and its parent.
  if (job === undefined || job.extras !== undefined || store.watchers.has(job.id)) return false
  // The steps of the next job in a run wait for their turn.
  return runOf(store, job) === undefined
}

/** Whether the claims that a request lists or ends are exactly those that the worker has. */
export function agreesOnClaims({ claims }: Worker, listed: readonly Claim[]): boolean {
  if (new Map(listed).size !== claims.size) return false
  return listed.every(([job, start]) => claims.get(job) === start)
}

/**
 * Decides for requests without `outcomeWaitMs`.
 *
 * A program may also wait for its worker's `completed` event before it adds the next job, which the
 * leader can only tell from the times at which jobs start. Times are monotonic.
 */
export class OutcomeDelay {
  #overlapMs = Number.NEGATIVE_INFINITY
  #startMs = Number.NEGATIVE_INFINITY
  #stallMs = Number.NEGATIVE_INFINITY
  #pauseMs = 0
  #pausedUntilMs = Number.NEGATIVE_INFINITY

  isAllowed(nowMs: number): boolean {
    return nowMs - this.#overlapMs < independentMs && nowMs >= this.#pausedUntilMs
  }

  /** A waiting request has got jobs. `overlaps` is set if others had not ended before. */
  started(nowMs: number, overlaps: boolean): void {
    if (overlaps) this.#overlapMs = nowMs
    if (nowMs - this.#stallMs < reactionMs) {
      const recurs = nowMs - this.#pausedUntilMs < pause.withinMs
      this.#pauseMs = recurs ? Math.min(2 * this.#pauseMs, pause.longestMs) : pause.firstMs
      this.#pausedUntilMs = nowMs + this.#pauseMs
      this.#stallMs = Number.NEGATIVE_INFINITY
    }
    this.#startMs = nowMs
  }

  /** Outcomes that have waited are being confirmed without a job. */
  ranOut(nowMs: number): void {
    if (nowMs - this.#startMs >= silenceMs) this.#stallMs = nowMs
  }
}
