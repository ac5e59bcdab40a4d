// Measures how long partitions went without an acknowledgement. Does no I/O and reads no clock.

export interface Gaps {
  /** The longest gap on any partition, in ms. */
  readonly worstMs: number
  readonly medianMs: number
  /** The longest time during which no partition had an acknowledgement. */
  readonly allMs: number
}

/** Measures gaps since the last call to `begin`, including gaps that are still open. */
export class GapMeter {
  readonly #lastMs: number[]
  readonly #longestMs: number[]
  #allLastMs = 0
  #allLongestMs = 0

  constructor(partitionCount: number) {
    this.#lastMs = new Array<number>(partitionCount).fill(0)
    this.#longestMs = [...this.#lastMs]
  }

  begin(nowMs: number): void {
    this.#lastMs.fill(nowMs)
    this.#longestMs.fill(0)
    this.#allLastMs = nowMs
    this.#allLongestMs = 0
  }

  acked(partition: number, nowMs: number): void {
    const gapMs = nowMs - (this.#lastMs[partition] ?? nowMs)
    this.#longestMs[partition] = Math.max(this.#longestMs[partition] ?? 0, gapMs)
    this.#lastMs[partition] = nowMs
    this.#allLongestMs = Math.max(this.#allLongestMs, nowMs - this.#allLastMs)
    this.#allLastMs = nowMs
  }

  /** Whether every partition has had an acknowledgement after `sinceMs`. */
  allAckedSince(sinceMs: number): boolean {
    return this.#lastMs.every(lastMs => lastMs > sinceMs)
  }

  gaps(nowMs: number): Gaps {
    const each = this.#longestMs
      .map((longestMs, i) => Math.max(longestMs, nowMs - (this.#lastMs[i] ?? nowMs)))
      .sort((a, b) => a - b)
    return {
      worstMs: each.at(-1) ?? 0,
      medianMs: each[each.length >> 1] ?? 0,
      allMs: Math.max(this.#allLongestMs, nowMs - this.#allLastMs),
    }
  }
}
