// Compiles the regular expression of a subscription. RE2 never backtracks, but its cost grows with
// the size of the pattern after counted repetitions are expanded. The expanded size is therefore
// checked against a limit before the pattern is compiled.

import { RE2JS, RE2JSException } from 're2js'
import { excerpt } from '../../config/definition.ts'
import { maxPatternSize } from '../../limits.ts'

export interface TopicPattern {
  /** The estimated number of matching steps per character of a topic name. */
  readonly size: number
  /** Whether the pattern matches the whole name. */
  matches(name: string): boolean
}

/** Returns the compiled pattern, or an error message if the pattern is invalid. */
export function compilePattern(pattern: string): TopicPattern | string {
  const invalid = (why: string) => `SubscribedTopicRegex '${excerpt(pattern)}' is invalid: ${why}.`
  // Allow only ASCII. In a case-insensitive pattern, RE2 has to look up the other case of every
  // character in a range. For a wide Unicode range, that blocks the event loop for milliseconds.
  if (/[^ -~]|\\x\{/.test(pattern)) {
    return invalid('it must contain only printable ASCII characters and no \\x{...} escapes')
  }
  const size = expandedSize(pattern)
  if (size > maxPatternSize) {
    return invalid(`it must have at most ${maxPatternSize} characters after expanding repetitions`)
  }
  try {
    const compiled = RE2JS.compile(pattern)
    return { size, matches: name => compiled.testExact(name) }
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    return invalid(excerpt(error.message))
  }
}

const token = new RegExp(
  [
    // Tokens that RE2 skips when it looks for the operand of a repetition: an empty quote (`\Q\E`)
    // and a flag group. For example, `a(?i){3}` repeats `a`.
    /\\Q\\E|\(\?[imsU-]*\)/,
    /\\Q.*?(?:\\E|$)/, // quoted text
    /\\[pP]\{\^?\w*\}|\\./, // an escape
    /\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]?/, // a character class
    /\{(\d+)(?:,(\d*))?\}/, // a counted repetition
    /./,
  ]
    .map(({ source }, i) => (i === 0 ? `(${source})` : source))
    .join('|'),
  'g',
)

/**
 * Compiling a Unicode class such as `\pL` costs as much as compiling this many ordinary characters.
 */
const unicodeClassSize = 32

/** Estimates the length of the pattern with repetitions written out, so `x{2,4}` counts as 4. */
function expandedSize(pattern: string): number {
  if (pattern.length > maxPatternSize) return pattern.length
  const outer: number[] = []
  let size = unicodeClassSize * (pattern.match(/\\p/gi)?.length ?? 0)
  let lastSize = 0
  for (const [text, nothing, min, max] of pattern.matchAll(token)) {
    if (nothing !== undefined) continue
    if (min !== undefined) {
      const count = Math.max(Number(min), Number(max ?? 0), 1)
      size += lastSize * (count - 1)
      lastSize *= count
    } else if (text === '(') {
      outer.push(size)
      size += 1
    } else {
      // A character class counts as a single character, regardless of its length.
      const added = text.startsWith('[') ? 1 : text.length
      size += added
      if (text === ')') lastSize = size - (outer.pop() ?? 0)
      else lastSize = '?*+'.includes(text) ? lastSize + 1 : added
    }
    if (size > maxPatternSize) break
  }
  return size
}
