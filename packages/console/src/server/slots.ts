// Limits how many requests of one kind are in progress. Further ones are refused, not queued.

import { ApiError } from '@klamm/cluster/http/json-api'

export class Slots {
  readonly #refusal: string
  #free: number

  constructor(max: number, refusal: string) {
    this.#free = max
    this.#refusal = refusal
  }

  /** The slot is free again when the result is disposed of, which must happen exactly once. */
  take(): Disposable {
    if (this.#free === 0) throw new ApiError('TOO_MANY_REQUESTS', this.#refusal)
    this.#free -= 1
    return { [Symbol.dispose]: () => void this.#free++ }
  }
}

export function slotsFor(max: number, what: string): Slots {
  return new Slots(max, `${max} ${what} are in progress; try again when one has finished`)
}
