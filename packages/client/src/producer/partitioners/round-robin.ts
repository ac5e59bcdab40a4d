// Sends each record to the next partition: an even distribution, at the cost of small batches.

import type { Random } from '@klamm/base'
import type { Partitioner, PartitionsView, RecordToPlace } from './partitioner.ts'

export class RoundRobinPartitioner implements Partitioner {
  readonly #random: Random
  readonly #turns = new Map<string, number>()

  /** Starts at a random partition so that producers do not all start with the same one. */
  constructor(random: Random) {
    this.#random = random
  }

  partition({ topic }: RecordToPlace, { available, count }: PartitionsView): number {
    const turn = this.#turns.get(topic) ?? this.#random.below(count)
    this.#turns.set(topic, (turn + 1) % Number.MAX_SAFE_INTEGER)
    if (available.length === 0) return turn % count
    return available[turn % available.length] as number
  }
}
