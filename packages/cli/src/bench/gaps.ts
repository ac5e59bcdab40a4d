// Counts the records that were deleted before a consumer could read them. The topic must be new
// and have no transactions, so that every offset from 0 on once had a record.

export interface LogStart {
  readonly partition: number
  readonly low: number
}

export class Gaps {
  readonly #nextOffsets = new Map<number, number>()
  #skipped = 0

  read(partition: number, offset: number): void {
    this.#skipped += this.#unreadBefore(partition, offset)
    this.#nextOffsets.set(partition, offset + 1)
  }

  /** `starts` reveal a gap that no record has followed. */
  count(starts: readonly LogStart[]): number {
    return starts.reduce(
      (sum, { partition, low }) => sum + this.#unreadBefore(partition, low),
      this.#skipped,
    )
  }

  #unreadBefore(partition: number, offset: number): number {
    return Math.max(0, offset - (this.#nextOffsets.get(partition) ?? 0))
  }
}
