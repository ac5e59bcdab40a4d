// What the comparisons of all formats share: bounded work, and types that contain themselves.

import type { CompareOptions, Labels } from './format.ts'
import { limits } from './limits.ts'

class TooComplex extends Error {}

export class Comparison {
  readonly labels: Labels
  readonly #results = new Map<unknown, Map<unknown, readonly string[]>>()
  /** Takes back the pairs that were found compatible, oldest first. */
  readonly #undo: (() => void)[] = []
  #steps = 0
  #depth = 0

  constructor({ labels }: CompareOptions) {
    this.labels = labels ?? { reader: "the reader's schema", writer: "the writer's schema" }
  }

  /** The messages of `compare`. A comparison that cannot finish is a problem, never a success. */
  run(compare: () => readonly string[]): string[] {
    try {
      return distinct(compare())
    } catch (error) {
      if (!(error instanceof TooComplex)) throw error
      const { reader, writer } = this.labels
      return [
        `Comparing ${reader} with ${writer} takes more than ${error.message}. ` +
          'Simplify the schema, or set the compatibility level to NONE.',
      ]
    }
  }

  spend(steps = 1): void {
    this.#steps += steps
    if (this.#steps > limits.compareSteps) throw new TooComplex(`${limits.compareSteps} steps`)
  }

  /** Compares a pair once. While that runs, the same pair counts as compatible. */
  pair(reader: unknown, writer: unknown, compare: () => readonly string[]): readonly string[] {
    this.spend()
    const results = this.#results.get(reader) ?? new Map<unknown, readonly string[]>()
    const known = results.get(writer)
    if (known !== undefined) return known
    this.#results.set(reader, results.set(writer, []))
    if (++this.#depth > limits.compareDepth) {
      throw new TooComplex(`${limits.compareDepth} nested types`)
    }
    const mark = this.#undo.length
    const problems = distinct(compare())
    this.#depth -= 1
    results.set(writer, problems)
    if (problems.length === 0) this.#undo.push(() => results.delete(writer))
    // Pairs inside this one may have passed only because it counted as compatible.
    else for (const undo of this.#undo.splice(mark)) undo()
    return problems
  }
}

function distinct(problems: readonly string[]): string[] {
  return problems.length === 0 ? [] : [...new Set(problems)].slice(0, limits.problems)
}
