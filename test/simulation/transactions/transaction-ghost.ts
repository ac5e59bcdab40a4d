// Ghost state of transactions: the producers' requests and results, compared with the committed
// markers. A record, or a committed offset, is identified by a value that is unique in the run.
//
// TXN-1 a transaction is atomic           TXN-5 a fenced producer changes nothing
// TXN-2 one outcome per transaction       TXN-8 one output per committed input

import { demand } from '../violation.ts'

export type Outcome = 'commit' | 'abort'

/** One transaction from its producer's point of view. */
export class Attempt {
  readonly name: string
  /** The values that a broker acknowledged. */
  readonly acked: string[] = []
  /** Whether the producer has asked to commit. */
  mayCommit = false
  /** The outcome that EndTxn confirmed. */
  told: Outcome | undefined
  /** The outcome of the first marker that decided one of its values. */
  outcome: Outcome | undefined

  constructor(name: string) {
    this.name = name
  }
}

interface Value {
  readonly attempt: Attempt
  /** Whether it was sent after a newer producer's InitProducerId had returned. */
  readonly isFenced: boolean
  /** The input value that this value copies, if a copier wrote it. */
  readonly copyOf: string | undefined
  outcome?: Outcome
}

export class TransactionGhost {
  readonly #attempts: Attempt[] = []
  readonly #values = new Map<string, Value>()
  /** The committed output of each input. */
  readonly #copies = new Map<string, string>()

  readonly #served: string[] = []

  begin(producer: string): Attempt {
    const attempt = new Attempt(`${producer}#${this.#attempts.length}`)
    this.#attempts.push(attempt)
    return attempt
  }

  sent(
    attempt: Attempt,
    value: string,
    more: Partial<Pick<Value, 'isFenced' | 'copyOf'>> = {},
  ): void {
    this.#values.set(value, { attempt, isFenced: more.isFenced ?? false, copyOf: more.copyOf })
  }

  /** Records that the value is in a committed batch. Returns its transaction, if known. */
  stored(value: string): Attempt | undefined {
    const known = this.#values.get(value)
    demand('TXN-5', known?.isFenced !== true, () => `${value} of a fenced producer was stored`)
    return known?.attempt
  }

  /** Records that a transaction marker has committed or aborted the value. */
  decided(value: string, outcome: Outcome): void {
    const known = this.#values.get(value)
    if (known === undefined) return
    const { attempt, copyOf } = known
    known.outcome = outcome
    attempt.outcome ??= outcome
    demand('TXN-2', attempt.outcome === outcome, () => {
      return `${attempt.name} has a commit marker and an abort marker; ${value} got the ${outcome}`
    })
    if (outcome === 'abort') return
    demand('TXN-6', attempt.mayCommit, () => `${attempt.name} was committed without a request`)
    if (copyOf === undefined) return
    const other = this.#copies.get(copyOf)
    demand('TXN-8', other === undefined, () => `${copyOf} was copied twice: ${other} and ${value}`)
    this.#copies.set(copyOf, value)
  }

  /** Records that a client received the value as committed data. */
  served(value: string): void {
    this.#served.push(value)
  }

  outcomeOf(value: string): Outcome | undefined {
    return this.#values.get(value)?.outcome
  }

  isCopied(value: string): boolean {
    return this.#copies.has(value)
  }

  /** The final checks. Call once all transactions have ended. */
  checkSettled(): void {
    for (const { name, acked, told, outcome } of this.#attempts) {
      demand('TXN-1', told === undefined || outcome === undefined || told === outcome, () => {
        return `the producer of ${name} received ${told}, but the markers are ${outcome}`
      })
      if (told !== 'commit' && outcome !== 'commit') continue
      const lost = acked.find(value => this.outcomeOf(value) !== 'commit')
      demand('TXN-1', lost === undefined, () => `${name} was committed without ${lost}`)
    }
    const dirty = this.#served.find(value => this.outcomeOf(value) !== 'commit')
    demand('TXN-4', dirty === undefined, () => `'${dirty}' was served, and never committed`)
    for (const [input, output] of this.#copies) {
      demand('TXN-8', this.outcomeOf(input) === 'commit', () => {
        return `${output} is a copy of ${input}, which was not committed`
      })
    }
  }
}

/** The metadata of a transactional offset commit, by which the checker finds it in the log. */
export function offsetMetadata(value: string): string {
  return `<txn ${value}>`
}

export function valueInMetadata(text: string | null): string | undefined {
  return /<txn ([^>]+)>/.exec(text ?? '')?.[1]
}
