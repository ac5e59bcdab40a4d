// Checks that the state read from storage is consistent. Storage verifies the bytes; this checks
// the snapshot, log and hard state against each other.

import type { PersistedState } from './types.ts'

/** Returns a description of the inconsistency, or undefined if there is none. */
export function stateProblem(state: PersistedState): string | undefined {
  const { entries, hardState, logStart, snapshot } = state
  if (logStart.index > snapshot.index) return 'the log starts after the snapshot ends'
  if (logStart.term > snapshot.term) return 'the log starts in a later term than the snapshot'
  let { index, term } = logStart
  for (const entry of entries) {
    index += 1
    if (entry.index !== index) return `entry ${index} is missing`
    if (entry.term < term) return `the term decreases at entry ${index}`
    if (index === snapshot.index && entry.term !== snapshot.term) {
      return `entry ${index} has a different term than the snapshot`
    }
    term = entry.term
  }
  if (index < snapshot.index) return 'the log ends before the snapshot'
  if (Math.max(term, snapshot.term) > hardState.term) {
    return 'the log or snapshot has a later term than the stored current term'
  }
  return undefined
}
