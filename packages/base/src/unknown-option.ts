// Finds an option that a public call does not have. Such an option is an error, because a call
// that ignored `validateOnly` or `autoCommit` would do the opposite of what its caller asked for.

import {
  type Call,
  optionTable,
  recordOptions,
  relatedCalls,
  takeInstances,
  unlistedOptions,
} from './option-table.ts'

export type { Call }

type Blank = ' ' | '\n'

/** A check does not compile if the type of its options has a name that the call's row lacks. */
export type Listed<C extends Call, Options> = Options &
  NoInfer<{
    [N in keyof Options &
      string]?: ` ${(typeof optionTable)[C]} ` extends `${string}${Blank}${N}${Blank}${string}`
      ? unknown
      : never
  }>

/** The names of one argument, each with the row for its value, or with false. */
type Names = ReadonlyMap<string, Call | false>

const parsedRows = new Map<Call, readonly Names[]>()

function rowOf(call: Call): readonly Names[] {
  return parsedRows.get(call) ?? parseRow(call)
}

function parseRow(call: Call): readonly Names[] {
  const entryOf = (name: string): [string, Call | false] => {
    const inner = `${name} of ${call}`
    return [name, Object.hasOwn(optionTable, inner) && (inner as Call)]
  }
  const lists = optionTable[call].split('|')
  const row = lists.map(list => new Map(list.trim().split(/\s+/).map(entryOf)))
  parsedRows.set(call, row)
  return row
}

export function optionNamesOf(call: Call): readonly string[] {
  return [...(rowOf(call)[0]?.keys() ?? [])]
}

/**
 * The error message for the first option of these arguments that `call` does not have. An argument
 * may be an array of objects. An option that is undefined counts as absent.
 */
export function unknownOptionOf(call: Call, first: unknown, second?: unknown): string | undefined {
  return unknownIn(call, 0, first) ?? unknownIn(call, 1, second)
}

/**
 * `unknownOptionOf` for one argument of a hot path. Its callers mostly pass the same names in the
 * same order, so it compares them with the last valid ones, and looks up nothing.
 */
export class RepeatedCheck {
  readonly #call: Call
  readonly #argument: number
  #valid: readonly string[] = []

  constructor(call: Call, argument = 0) {
    this.#call = call
    this.#argument = argument
  }

  unknownOptionOf(given: object | undefined): string | undefined {
    let at = 0
    for (const name in given) if (name !== this.#valid[at++]) return this.#lookUp(given)
    return undefined
  }

  #lookUp(given: object | undefined): string | undefined {
    const known = rowOf(this.#call)[this.#argument]
    const names = Object.keys(given ?? {})
    if (names.every(name => known?.get(name) === false)) this.#valid = names
    return unknownIn(this.#call, this.#argument, given)
  }
}

function unknownIn(call: Call, argument: number, given: unknown): string | undefined {
  // A method that is used as a callback gets an index, or the name of a signal.
  if (typeof given !== 'object' || given === null) return undefined
  if (Array.isArray(given)) {
    for (const item of given) {
      const problem = unknownIn(call, argument, item)
      if (problem !== undefined) return problem
    }
    return undefined
  }
  const names = rowOf(call)[argument]
  for (const name in given) {
    const inner = names?.get(name)
    if (inner === false) continue
    const value: unknown = Reflect.get(given, name)
    if (value === undefined) continue
    if (inner === undefined) {
      return isInstance(given) && takeInstances.includes(call)
        ? undefined
        : textFor(call, argument, name)
    }
    const problem = unknownIn(inner, 0, value)
    if (problem !== undefined) return problem
  }
  return mapOptionOf(given)
}

/** The error message for a Map in place of an object of names and values. It would seem empty. */
export function mapOptionOf(options: object): string | undefined {
  for (const name in options) {
    if (!recordOptions.has(name)) continue
    if (Reflect.get(options, name)?.[Symbol.toStringTag] !== 'Map') continue
    return `${name} must be a plain object of names and values, got a Map; use Object.fromEntries`
  }
  return undefined
}

/** Does not compare with `Object`, of which each realm has its own, as under Jest. */
function isInstance(given: object): boolean {
  return Object.getPrototypeOf(Object.getPrototypeOf(given) ?? given) !== null
}

function textFor(call: Call, argument: number, name: string): string {
  const row = rowOf(call)
  const known = [...(row[argument]?.keys() ?? [])]
  if (row[1 - argument]?.has(name)) {
    const place = argument === 0 ? 'last' : 'first'
    return unknownOptionText(call, name, known, `pass it in the ${place} argument`)
  }
  const related = Object.entries(relatedCalls).find(([start]) => call.startsWith(start))?.[1]
  const owner = related?.find(other => rowOf(other)[0]?.has(name))
  return unknownOptionText(call, name, known, owner && `pass it to ${owner}`)
}

/** Without `advice`, the message offers the nearest of the `known` names, or else all of them. */
export function unknownOptionText(
  where: string,
  name: string,
  known: readonly string[],
  advice?: string,
): string {
  const listed = known.filter(each => !unlistedOptions.includes(each))
  const nearest = nearestName(name, listed)
  const offer = nearest ? `did you mean ${nearest}?` : `the options are ${listed.join(', ')}`
  return `${name} is not an option of ${where}; ${advice ?? offer}`
}

/** The known name that is a few typos away, or that has one word more, such as its unit. */
function nearestName(name: string, known: readonly string[]): string | undefined {
  const typed = name.toLowerCase().slice(0, 100)
  let [nearest, fewest]: [string | undefined, number] = [undefined, Math.min(3, typed.length / 2)]
  for (const each of known) {
    const edits = editDistance(typed, each.toLowerCase())
    if (edits < fewest) [nearest, fewest] = [each, edits]
  }
  const wordsOf = (each: string): string[] => each.split(/(?=[A-Z])/)
  const isTyped = (words: string[]): boolean => words.join('').toLowerCase() === typed
  return (
    nearest ??
    known.find(each => isTyped(wordsOf(each).slice(0, -1)) || isTyped(wordsOf(each).slice(1)))
  )
}

/** Levenshtein's distance, computed one row at a time. */
function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length }, (_, at) => at + 1)
  for (const [done, letter] of [...from].entries()) {
    let [diagonal, left] = [done, done + 1]
    row = row.map((above, at) => {
      left = Math.min(above + 1, left + 1, diagonal + Number(letter !== to[at]))
      diagonal = above
      return left
    })
  }
  return row.at(-1) ?? from.length
}
