// Records which classes a step's error did not match although they have the name of one of its own,
// so that a replay, which has only the names, gives the same answers. Job threads import this file.

import type { JobStep } from '@klamm/protocol/jobs'
import { partsOf } from '../../errors/thrown.ts'
import { watchTests } from './error-classes.ts'
import { warnOfGuess } from './guess-warning.ts'
import { hashOfSource } from './handler-code.ts'

/** `jobLimits.namesakes`. It also bounds the classes with identical code that are told apart. */
const maxNamesakes = 32

/** For one run. See `StepStart.namesakes` for the form of an entry. */
export class Namesakes {
  #known: Set<string> | undefined
  /** Each new step carries these until one has succeeded, because a retry deletes failed steps. */
  unstored: readonly string[] | undefined

  constructor(steps: readonly JobStep[]) {
    for (const { namesakes, endedAt } of steps) {
      if (namesakes === undefined) continue
      for (const entry of namesakes) this.#add(entry)
      if (endedAt !== undefined) this.stored(namesakes)
    }
  }

  /**
   * Call before the handler gets the error of the failure `order`. `isReplayed` tells whether a
   * replay also runs the current code.
   */
  watch(thrown: unknown, order: number, isReplayed: () => boolean): void {
    try {
      for (const [index, part] of [...partsOf(thrown)].entries())
        if (part instanceof Error) this.#watchPart(part, `${order}.${index}`, isReplayed)
    } catch {
      // A getter of the error has thrown. The handler must still get the error itself.
      return
    }
  }

  /** A step with these entries has succeeded. */
  stored(entries: readonly string[] | undefined): void {
    if (entries === undefined) return
    const rest = this.unstored?.filter(entry => !entries.includes(entry))
    this.unstored = rest?.length ? rest : undefined
  }

  #watchPart(error: Error, place: string, isReplayed: () => boolean): void {
    const classesByCode = new Map<string, object[]>()
    watchTests(error, (tested, depth, matches) => {
      const code = `${depth}.${hashOfSource(tested)}`
      const identical = classesByCode.get(code) ?? []
      if (!identical.includes(tested)) {
        if (!isReplayed() || identical.length === maxNamesakes) return matches()
        identical.push(tested)
        classesByCode.set(code, identical)
      }
      const entry = `${place}.${code}.${identical.indexOf(tested)}`
      if (this.#known?.has(entry)) return false
      const prototype: unknown = Object.getPrototypeOf(error)
      if (matches()) {
        if (prototype !== Object.getPrototypeOf(error))
          warnOfGuess(`a stored ${error.name} is an instance of a class with the same name`)
        return true
      }
      this.#add(entry)
      return false
    })
  }

  #add(entry: string): void {
    this.#known ??= new Set()
    if (this.#known.has(entry)) return
    this.#known.add(entry)
    this.unstored = [...(this.unstored ?? []), entry].slice(-maxNamesakes)
  }
}
