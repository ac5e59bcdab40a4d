// Decides which objects of a history may be deleted (BAK-3).

import { compareRounds, type ManifestName, type Round, roundOfData } from './names.ts'
import { isOutlived, isTakeOver } from './owners.ts'

/**
 * The index of the oldest manifest to keep, among names in round order. It starts the chain of the
 * point that a restore to `oldestMs` would use. Nothing of an owner that may still be running
 * expires, and a take-over does not show that the previous one has ended.
 */
export function firstRetained(names: readonly ManifestName[], oldestMs: number): number {
  const point = names.findLastIndex(
    name => name.isPoint && !isTakeOver(name) && name.timeMs <= oldestMs,
  )
  if (isOutlived(names, point, oldestMs)) return 0
  return Math.max(
    0,
    names.findLastIndex(({ isFull }, i) => isFull && i <= point),
  )
}

const filterBits = 8 * 1024 * 1024

/**
 * A Bloom filter, whose size does not depend on the number of objects. An object that it wrongly
 * contains is only kept until a collection with another seed.
 */
export class NamedObjects {
  readonly #bits = new Uint8Array(filterBits / 8)
  readonly #seed: number
  /** Every object of this round or an earlier one counts as named. */
  #upTo: Round | undefined

  constructor(seed: number) {
    this.#seed = seed
  }

  add(name: string): void {
    for (const bit of this.#bitsOf(name)) {
      this.#bits[bit >>> 3] = (this.#bits[bit >>> 3] as number) | (1 << (bit & 7))
    }
  }

  addUpTo(round: Round): void {
    if (this.#upTo === undefined || compareRounds(round, this.#upTo) > 0) this.#upTo = round
  }

  mayHave(name: string): boolean {
    const round = this.#upTo && roundOfData(name)
    if (this.#upTo && round && compareRounds(round, this.#upTo) <= 0) return true
    return this.#bitsOf(name).every(bit => ((this.#bits[bit >>> 3] as number) >> (bit & 7)) & 1)
  }

  #bitsOf(name: string): number[] {
    return [0x85ebca6b, 0xc2b2ae35, 0x27d4eb2f].map(factor => {
      let hash = this.#seed
      for (let i = 0; i < name.length; i++) {
        hash = Math.imul(hash ^ name.charCodeAt(i), factor)
        hash ^= hash >>> 15
      }
      return (hash >>> 0) % filterBits
    })
  }
}
