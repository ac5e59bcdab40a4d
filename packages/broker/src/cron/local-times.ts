// Converts between instants and the local times of a time zone. A local time is written as the ms
// since 1970 at which UTC shows the same date and time.

const dayMs = 86_400_000

/** Keyed in lower case, so that different capitalizations of a name cannot make the map grow. */
const zones = new Map<string, LocalTimes>()

export class LocalTimes {
  readonly #format: Intl.DateTimeFormat

  private constructor(timeZone: string) {
    this.#format = Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
  }

  /** Throws RangeError for an unknown time zone. */
  static of(timeZone: string): LocalTimes {
    const times = zones.get(timeZone.toLowerCase()) ?? new LocalTimes(timeZone)
    zones.set(timeZone.toLowerCase(), times)
    return times
  }

  localAt(ms: number): number {
    return ms + this.#offsetAt(ms)
  }

  /**
   * The first instant at which the zone's clocks show `localMs` or a later time: the first of two
   * if the time is repeated, and the end of the gap if it is skipped.
   */
  firstAt(localMs: number): number {
    const [before, after] = [this.#offsetAt(localMs - dayMs), this.#offsetAt(localMs + dayMs)]
    for (const offset of [before, after]) {
      if (before === after || this.#offsetAt(localMs - offset) === offset) return localMs - offset
    }
    let [low, high] = [localMs - after, localMs - before]
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2)
      if (this.#offsetAt(middle) === before) low = middle
      else high = middle
    }
    return high
  }

  #offsetAt(ms: number): number {
    const [, sign, hours = 0, minutes = 0] =
      /GMT([+-])(\d+):(\d+)/.exec(this.#format.format(ms)) ?? []
    return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes))
  }
}
