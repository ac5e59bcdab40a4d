// Looks for other owners of a controller's history. A restore follows the one that made a point
// last, so the owner that keeps running answers every point of another with one of its own.

import type { Clock } from '@klamm/base/env'
import { compareRounds, type Round } from './core/names.ts'
import { newestPoint } from './core/owners.ts'
import type { ManifestWriter } from './manifest-writer.ts'

const checkMs = 60_000
/** A later owner that has answered no point for this long has ended. */
const silenceMs = 2.5 * checkMs

export class RivalWatch {
  readonly #clock: Clock
  #dueMs: number
  /** The newest manifest of a later owner, and the monotonic time at which it was first listed. */
  #seen: { readonly name: Round; readonly atMs: number } | undefined
  #isBeaten = false

  constructor(clock: Clock) {
    this.#clock = clock
    this.#dueMs = clock.monotonicMs() + checkMs
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#dueMs
  }

  /** Whether the next restore may lack this owner's points. */
  get isContested(): boolean {
    const seenMs = this.#seen?.atMs ?? Number.NEGATIVE_INFINITY
    return this.#isBeaten || this.#clock.monotonicMs() < seenMs + silenceMs
  }

  /** Call it before `round` runs. Rejects with ObjectStoreError. */
  async check(manifests: ManifestWriter, round: Round, signal: AbortSignal): Promise<void> {
    const names = await manifests.history.manifests(signal)
    const nowMs = this.#clock.monotonicMs()
    this.#dueMs = nowMs + checkMs
    const last = names.at(-1)
    const known = this.#seen?.name ?? manifests.lastListed
    if (last !== undefined && last.term > round.term && !isSame(last, known)) {
      this.#seen = { name: last, atMs: nowMs }
    }
    const answer = { ...round, timeMs: this.#clock.wallMs(), isFull: false, isPoint: true }
    this.#isBeaten = newestPoint([...names, answer].sort(compareRounds)) !== answer
    if (!this.#isBeaten && !isSame(newestPoint(names), manifests.point)) manifests.outdate()
  }
}

function isSame(a: Round | undefined, b: Round | undefined): boolean {
  return a?.term === b?.term && a?.round === b?.round
}
