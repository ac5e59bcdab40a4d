// The sticky partitioner for keyless records (KIP-794). It sends a fixed number of bytes to one
// partition and then switches to another, which fills batches and still distributes records evenly.

import type { Random } from '@klamm/base'
import type { Partitioner, PartitionsView, RecordToPlace } from './partitioner.ts'

interface Run {
  partition: number
  remainingBytes: number
}

/** The shortest run with `spreads`. A burst of a thousand small records has about twenty. */
const minRunBytes = 1_024

export class StickyPartitioner implements Partitioner {
  readonly #runBytes: number
  readonly #random: Random
  readonly #spreads: boolean
  readonly #runs = new Map<string, Run>()

  /**
   * The partitioner switches to another partition after every `runBytes` bytes of records. With
   * `spreads`, runs are that long only under load: a run doubles its partition's queue, and ends
   * when that is empty, because there is then no batch to fill.
   */
  constructor(runBytes: number, random: Random, spreads = false) {
    this.#spreads = spreads
    this.#runBytes = runBytes
    this.#random = random
  }

  partition({ topic, sizeInBytes }: RecordToPlace, partitions: PartitionsView): number {
    let run = this.#runs.get(topic)
    if (run === undefined) {
      run = { partition: -1, remainingBytes: 0 }
      this.#runs.set(topic, run)
    }
    if (
      run.remainingBytes <= 0 ||
      !isUsable(run.partition, partitions) ||
      (this.#spreads && partitions.queuedBytes(run.partition) === 0)
    ) {
      run.partition = this.#choose(partitions, run.partition)
      const wantedBytes = this.#spreads ? partitions.queuedBytes(run.partition) : Infinity
      run.remainingBytes = Math.min(this.#runBytes, Math.max(minRunBytes, wantedBytes))
    }
    run.remainingBytes -= sizeInBytes
    return run.partition
  }

  /**
   * Picks two random partitions and returns the one with fewer queued bytes. Slow brokers thus
   * receive fewer records, but are not starved. With `spreads`, the first is the next in order.
   */
  #choose(partitions: PartitionsView, current: number): number {
    const next = (current + 1) % partitions.count
    const rotates = this.#spreads && current >= 0 && isUsable(next, partitions)
    const first = rotates ? next : this.#another(partitions, current)
    const second = this.#another(partitions, current)
    return partitions.queuedBytes(second) < partitions.queuedBytes(first) ? second : first
  }

  /**
   * Picks a random partition that has a leader, avoiding `current` if possible. If no partition has
   * a leader, picks from all partitions.
   */
  #another({ available, count }: PartitionsView, current: number): number {
    if (available.length === 0) return this.#random.below(count)
    const at = this.#random.below(available.length)
    const partition = available[at] as number
    if (partition !== current || available.length === 1) return partition
    return available[(at + 1) % available.length] as number
  }
}

function isUsable(partition: number, { available, count }: PartitionsView): boolean {
  if (partition >= count) return false
  if (available.length === count || available.length === 0) return true
  return available.includes(partition)
}
