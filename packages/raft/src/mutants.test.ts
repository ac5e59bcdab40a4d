// The invariant checker is useful only if it detects bugs. Each known bug is injected into the real
// code, one at a time, and must be found within a bounded number of seeds.

import { seededRandom } from '@klamm/base'
import { describe, expect, test } from 'vitest'
import { raftConfig } from './config.ts'
import type { Packet } from './message.ts'
import { RaftNode } from './raft-node.ts'
import { type Rules, standardRules } from './rules.ts'
import { testVoter } from './testing/ids.ts'
import { failureOf, type Mutant, mutants } from './testing/mutants.ts'
import { bootstrapState, type Entry, type PersistedState } from './types.ts'

/** Rare bugs take a few hundred seeds to find, and a code change can add a few hundred more. */
const seedsMax = 1000

describe('the simulation detects the injected bug', () => {
  for (const [name, mutant] of Object.entries(mutants)) {
    test(`${name}: ${mutant.about}`, { timeout: 60_000 }, () => {
      expect(firstFailure(mutant)).toBeDefined()
    })
  }
})

/** The error of the first seed that fails, or undefined if none does. */
function firstFailure(mutant: Mutant): Error | undefined {
  const { fromSeed = 1 } = mutant
  for (let seed = fromSeed; seed < fromSeed + seedsMax; seed++) {
    const failure = failureOf(mutant, seed)
    if (failure !== undefined) return failure
  }
  return undefined
}

test('a follower commits only up to the last entry that the append proves to match', () => {
  expect(commitAfterShortAppend(standardRules)).toBe(2)
  const careless = {
    ...standardRules,
    followerCommit: (leader: number, _proven: number, last: number) => Math.min(leader, last),
  }
  expect(commitAfterShortAppend(careless)).toBe(3)
})

/**
 * A follower whose third entry conflicts with the leader's log receives an append that has commit
 * index 3 but ends at entry 2. Returns the follower's commit index.
 */
function commitAfterShortAppend(rules: Rules): number {
  const entry = (index: number, term: number): Entry => ({ kind: 'noop', index, term })
  const voters = [testVoter(1), testVoter(2), testVoter(3)]
  const state: PersistedState = {
    ...bootstrapState({ voters }),
    hardState: { term: 2, votedFor: undefined },
    entries: [entry(1, 1), entry(2, 1), entry(3, 2)],
  }
  const options = { id: testVoter(1), config: raftConfig(), state, nowMs: 0 }
  const node = new RaftNode({ ...options, random: seededRandom(1) }, rules)
  const packet: Packet = {
    from: testVoter(2),
    to: testVoter(1),
    message: {
      kind: 'append',
      term: 3,
      prevIndex: 1,
      prevTerm: 1,
      commit: 3,
      entries: [entry(2, 1)],
    },
  }
  node.step(packet, 0)
  return node.status().commitIndex
}
