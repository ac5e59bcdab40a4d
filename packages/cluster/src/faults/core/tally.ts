// Decides which of the requests that match a rule it affects (invariant TST-3).

export interface TallyLimits {
  readonly skip?: number | undefined
  readonly count?: number | undefined
  readonly times?: number | undefined
  readonly share?: number | undefined
}

/** Whether one tally must count for all brokers. Otherwise each broker can keep its own. */
export function isClusterWide({ skip, count }: TallyLimits): boolean {
  return skip !== undefined || count !== undefined
}

export class Tally {
  readonly #limits: TallyLimits
  /** By broker id: the matching requests after the skipped ones, for `share` and `times`. */
  readonly #considered = new Map<number, number>()
  #matched = 0
  #selected = 0

  constructor(limits: TallyLimits) {
    this.#limits = limits
  }

  get matched(): number {
    return this.#matched
  }

  /** Call this once for each matching request, in order of arrival. */
  select(brokerId: number): boolean {
    const { skip = 0, count = Infinity, times = Infinity, share = 1 } = this.#limits
    this.#matched += 1
    if (this.#matched <= skip || this.#selected >= count) return false
    const considered = this.#considered.get(brokerId) ?? 0
    const onBroker = Math.floor(considered * share)
    if (onBroker >= times) return false
    this.#considered.set(brokerId, considered + 1)
    if (Math.floor((considered + 1) * share) === onBroker) return false
    this.#selected += 1
    return true
  }

  /** A selected request was not affected after all, so it does not use up `count`. */
  giveBack(): void {
    this.#selected -= 1
  }
}
