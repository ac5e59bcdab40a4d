// Bugs in consensus. They show only when votes, terms and flushes constantly race, so they are
// searched for in the Raft package's own simulation.

import { failureOf, mutants } from '../../../packages/raft/src/testing/mutants.ts'
import { type Mutation, together } from './mutation.ts'

export const consensusMutations: readonly Mutation[] = Object.entries(mutants).map(
  ([name, mutant]) => ({
    name,
    what: mutant.about,
    // Nothing to patch: that simulation passes the mutated rules directly to each node.
    apply: () => together(),
    hunt: async seed => failureOf(mutant, seed),
  }),
)
