// "Did you mean" suggestions for a topic that does not exist.

import { closest, distance } from 'fastest-levenshtein'

/** Returns ` (did you mean orders?)`, or '' if no other name is within a few typos. */
export function suggestion(topic: string, names: readonly string[]): string {
  const byLowerCase = new Map(
    names.filter(name => name !== topic).map(name => [name.toLowerCase(), name]),
  )
  if (byLowerCase.size === 0) return ''
  const typed = topic.toLowerCase()
  const nearest = closest(typed, [...byLowerCase.keys()])
  const letters = (name: string): string => [...name].sort().join('')
  // Swapping two letters counts as two edits; allow that even for short names.
  const isNear =
    distance(typed, nearest) <=
    (letters(typed) === letters(nearest) ? 2 : Math.min(2, topic.length / 2))
  return isNear ? ` (did you mean ${byLowerCase.get(nearest)}?)` : ''
}
