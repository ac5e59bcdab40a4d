// Replaces single assertions in the tests of a release. The rest of such a test runs as released.

import { parseSync, Visitor } from 'rolldown/utils'

export interface Exception {
  readonly releases: readonly string[]
  readonly file: string
  /** How the released assertion starts. Unique in the file, unless `after` is given. */
  readonly was: string
  /** A unique text, after which `was` is the first match. */
  readonly after?: string
  /** For an assertion in a loop or a helper: the condition under which it is replaced. */
  readonly when?: string
  /** The assertion of today's result. */
  readonly now: string
  /** What was wrong with the released result, or what an exact list misses. */
  readonly corrected: string
  /** Needed if a call that worked now fails: the words in which the upgrade notes admit it. */
  readonly admittedAs?: string
}

const assertion = /\b(?:expect\w*|expect\s*\.poll|assert(?:\.\w+)?)\(/g
const refusal = /\brejects\b|\btoThrow|\bthrows\b/

/** Throws if the exception does not name exactly one assertion, or hides a break. */
export function applyException(source: string, exception: Exception, upgradeNotes: string): string {
  const { file, was, after, when, now, admittedAs } = exception
  const problem = (text: string): Error => new Error(`the exception for ${file}, '${was}', ${text}`)
  const matches = source.split(after ?? was).length - 1
  if (matches !== 1) throw problem(`must match once, and matches ${matches} times`)
  const start = source.indexOf(was, source.indexOf(after ?? was))
  const released = statementAt(source, start)
  if (released === undefined) throw problem('must name the start of a statement')
  const isAdmitted = admittedAs !== undefined
  if (isAdmitted && !upgradeNotes.includes(admittedAs)) {
    throw problem(`is a break, but the upgrade notes do not say '${admittedAs}'`)
  }
  // A call that worked may have had no assertion around it.
  if (assertionsIn(released) > 1 || (assertionsIn(released) === 0 && !isAdmitted)) {
    throw problem('must cover exactly one assertion')
  }
  if (statementAt(now, 0) !== now || assertionsIn(now) !== 1) {
    throw problem('must state the new result as one assertion')
  }
  if (refusal.test(now) && !refusal.test(released) && !isAdmitted) {
    throw problem('refuses what worked. That is a break: warn, or add an option')
  }
  const replacement = when === undefined ? now : `if (${when}) { ${now} } else { ${released} }`
  return source.slice(0, start) + replacement + source.slice(start + released.length)
}

function assertionsIn(code: string): number {
  return code.match(assertion)?.length ?? 0
}

function statementAt(source: string, position: number): string | undefined {
  let found: string | undefined
  new Visitor({
    ExpressionStatement({ start, end }) {
      if (start === position) found = source.slice(start, end)
    },
  }).visit(parseSync('test.ts', source).program)
  return found
}
