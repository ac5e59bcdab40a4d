// Enumerates every case that a small generator can produce. If there are few enough cases, this is
// stronger than random testing, because it leaves no case unchecked.

/** The source of a generator's choices. Across runs, each choice takes every possible value. */
export interface Choices {
  /** An integer in [0, options). */
  choose(options: number): number
  /** One of the items. Across runs, every item is picked. */
  pick<T>(items: readonly T[]): T
  boolean(): boolean
}

export interface ExhaustiveOptions {
  /** The enumeration fails if there are more cases than this. Default: 1,000,000. */
  readonly maxCases?: number
}

/**
 * Calls `run` once for every possible sequence of choices and returns the number of cases. The
 * choices that `run` requests may depend on earlier choices, but on nothing else. If `run` throws,
 * the choices that led to the failure are appended to the error message.
 */
export function exhaustive(
  run: (choices: Choices) => void,
  options: ExhaustiveOptions = {},
): number {
  const { maxCases = 1_000_000 } = options
  const path = new Path()
  let cases = 0
  do {
    cases += 1
    if (cases > maxCases) throw new Error(`more than ${maxCases} cases`)
    path.restart()
    try {
      run(path)
    } catch (error) {
      if (error instanceof Error) error.message += ` (choices ${path.describe()})`
      throw error
    }
  } while (path.advance())
  return cases
}

/** Runs a single case with the given choices. Use it to turn a failing case into its own test. */
export function replayChoices(run: (choices: Choices) => void, answers: readonly number[]): void {
  run(new Path(answers))
}

interface Step {
  readonly options: number
  answer: number
}

class Path implements Choices {
  /** The choices made so far in this run, followed by the remaining ones of the previous run. */
  readonly #steps: Step[]
  #position = 0

  constructor(answers: readonly number[] = []) {
    this.#steps = answers.map(answer => ({ options: Number.NaN, answer }))
  }

  choose(options: number): number {
    if (options < 1) throw new RangeError('choose() needs at least one option')
    let step = this.#steps[this.#position]
    if (step === undefined) {
      step = { options, answer: 0 }
      this.#steps.push(step)
    } else if (step.options !== options && !Number.isNaN(step.options)) {
      throw new Error(
        'the generator is not deterministic: the same choices led to different options',
      )
    }
    this.#position += 1
    return step.answer
  }

  pick<T>(items: readonly T[]): T {
    return items[this.choose(items.length)] as T
  }

  boolean(): boolean {
    return this.choose(2) === 1
  }

  restart(): void {
    this.#position = 0
  }

  /** Advances to the next sequence, like an odometer. Returns false if there is none. */
  advance(): boolean {
    this.#steps.length = this.#position
    for (;;) {
      const last = this.#steps.at(-1)
      if (last === undefined) return false
      if (last.answer + 1 < last.options) {
        last.answer += 1
        return true
      }
      this.#steps.pop()
    }
  }

  describe(): string {
    return `[${this.#steps
      .slice(0, this.#position)
      .map(step => step.answer)
      .join(', ')}]`
  }
}
