// The handlers that are still running after their jobs were cancelled or their claims lost. The
// leader may hand out such a job, or the next one of its key, at once. Those jobs wait here.

import { type HeldJob, orderKeyOf } from '../store/claim-session.ts'

interface Revoked {
  readonly held: HeldJob
  onStopped?: () => void
}

export class RevokedRuns {
  readonly #byRun = new Map<object, Revoked[]>()
  readonly #waiting: HeldJob[] = []

  add(run: object, held: HeldJob): void {
    this.#byRun.set(run, [...(this.#byRun.get(run) ?? []), { held }])
  }

  whenStopped(held: HeldJob, listener: () => void): void {
    const revoked = this.#all.find(each => each.held === held)
    if (revoked === undefined) listener()
    else revoked.onStopped = listener
  }

  /** Returns true if the job must wait. It then comes back from `ended` or `takeWaiting`. */
  defers(held: HeldJob): boolean {
    if (this.#byRun.size === 0) return false
    const place = placeOf(held)
    const isTaken = this.#all.some(each => placeOf(each.held) === place)
    if (isTaken) this.#waiting.push(held)
    return isTaken
  }

  /** Call when the handler of any run has stopped. Returns the jobs to try again. */
  ended(run: object): readonly HeldJob[] {
    for (const { onStopped } of this.#byRun.get(run) ?? []) onStopped?.()
    return this.#byRun.delete(run) ? this.takeWaiting() : []
  }

  get #all(): Revoked[] {
    return [...this.#byRun.values()].flat()
  }

  takeWaiting(): HeldJob[] {
    return this.#waiting.splice(0)
  }
}

function placeOf(held: HeldJob): string {
  const key = orderKeyOf(held)
  return key ? `key ${key}` : `job ${held.session.partition} ${held.job.claim[0]}`
}
