// The batches appended last, over all logs, so that those who read at the end of a log (followers,
// and consumers that keep up) need not touch the disk. See also `PartitionLog.uncache`.

import type { Appended } from './appended.ts'
import { Fifo } from './fifo.ts'

/**
 * Always true: everything that is not durable is in it, whatever that takes; beyond that only
 * what is among the last `maxBytes` that were appended. Those that left early count for these too:
 * else the others would stay for longer, and grow old enough to be costly garbage.
 */
export class TailCache {
  readonly #maxBytes: number
  readonly #items = new Fifo<Appended>()
  #bytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  add(item: Appended): void {
    this.#items.push(item)
    this.#bytes += item.sizeInBytes
  }

  /** Lets go of the oldest. To be called when batches have become durable. */
  trim(): void {
    while (this.#bytes > this.#maxBytes) {
      const oldest = this.#items.peek()
      // Durability comes in order, so nothing behind it is durable either.
      if (oldest === undefined || !oldest.isDurable) return
      this.#items.shift()
      this.#bytes -= oldest.sizeInBytes
      oldest.leaveMemory()
    }
  }
}
