// The handlers that are still running after their jobs were cancelled or their claims lost. The
// leader hands out such a job, and the next one of its key, at once. Those jobs wait here.

import type { HeldJob } from '../store/claim-session.ts'

export class RevokedRuns {
  /** By run: what its jobs occupy. */
  readonly #places = new Map<object, string[]>()
  readonly #waiting: HeldJob[] = []

  add(run: object, held: HeldJob): void {
    this.#places.set(run, [...(this.#places.get(run) ?? []), placeOf(held)])
  }

  /** Returns true if the job must wait. It then comes back from `ended` or `takeWaiting`. */
  defers(held: HeldJob): boolean {
    if (this.#places.size === 0) return false
    const place = placeOf(held)
    const isTaken = [...this.#places.values()].some(each => each.includes(place))
    if (isTaken) this.#waiting.push(held)
    return isTaken
  }

  /** Call when the handler of any run has stopped. Returns the jobs to try again. */
  ended(run: object): readonly HeldJob[] {
    return this.#places.delete(run) ? this.takeWaiting() : []
  }

  takeWaiting(): HeldJob[] {
    return this.#waiting.splice(0)
  }
}

function placeOf({ job, session }: HeldJob): string {
  const key = session.isOrdered ? job.rules?.group : undefined
  return key ? `key ${key}` : `job ${session.partition} ${job.claim[0]}`
}
