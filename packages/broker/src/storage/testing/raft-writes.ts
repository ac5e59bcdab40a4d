// Generates random storage writes of a Raft node, and computes the state after each write.

import { type Random, seededRandom } from '@klamm/base'
import { bootstrapState, type Entry, type PersistedState, type Write } from '@klamm/raft'

export function normals(term: number, first: number, count: number): Entry[] {
  return Array.from({ length: count }, (_, i) => {
    const index = first + i
    return { kind: 'normal', term, index, data: Uint8Array.of(index & 0xff, term) }
  })
}

/** Returns a random write that is valid for the given state. */
export function randomWrite(
  random: Random,
  { hardState, logStart, entries }: PersistedState,
): Write {
  const term = hardState.term + random.below(2)
  const last = logStart.index + entries.length
  const truncateFrom = entries.length > 0 && random.chance(0.2) ? last : undefined
  const position = entries[random.below(Math.max(1, entries.length - 2))]
  const isCompacting = position !== undefined && entries.length > 5 && random.chance(0.2)
  return {
    hardState: term === hardState.term ? undefined : { term, votedFor: undefined },
    truncateFrom,
    snapshot: undefined,
    logStart: isCompacting ? { term: position.term, index: position.index } : undefined,
    entries: normals(term, truncateFrom ?? last + 1, random.below(4)),
  }
}

/** Returns the state that results from applying `write`. */
export function applied(state: PersistedState, write: Write): PersistedState {
  const { truncateFrom = Number.POSITIVE_INFINITY, logStart = state.logStart } = write
  const kept = state.entries.filter(({ index }) => index < truncateFrom && index > logStart.index)
  return {
    hardState: write.hardState ?? state.hardState,
    snapshot: write.snapshot ?? state.snapshot,
    logStart,
    entries: [...kept, ...write.entries],
  }
}

export const firstRaftState = bootstrapState({
  voters: [{ nodeId: 1, directoryId: 'AAAAAAAAAAAAAAAAAAAAAA' }],
})

/** Yields a deterministic sequence of writes, starting from `firstRaftState`. */
export function* raftHistory(): Generator<
  { readonly write: Write; readonly after: PersistedState },
  never
> {
  const random = seededRandom('raft history')
  let state = firstRaftState
  for (;;) {
    const write = randomWrite(random, state)
    state = applied(state, write)
    yield { write, after: state }
  }
}
