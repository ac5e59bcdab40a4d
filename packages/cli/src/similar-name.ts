// "Did you mean" suggestions for a topic that does not exist.

import { closest, distance } from 'fastest-levenshtein'

/** ` (did you mean orders?)`, or nothing when no other name is within a few typing errors. */
export function suggestion(topic: string, names: readonly string[]): string {
  const byLowerCase = new Map(
    names.filter(name => name !== topic).map(name => [name.toLowerCase(), name]),
  )
  if (byLowerCase.size === 0) return ''
  const typed = topic.toLowerCase()
  const nearest = closest(typed, [...byLowerCase.keys()])
  const letters = (name: string): string => [...name].sort().join('')
  // Two swapped letters count as two edits, which is too many for a short name otherwise.
  const isNear =
    distance(typed, nearest) <=
    (letters(typed) === letters(nearest) ? 2 : Math.min(2, topic.length / 2))
  return isNear ? ` (did you mean ${byLowerCase.get(nearest)}?)` : ''
}
