// A known bug that can be switched on for the brokers of a simulation. It lives in tests alone: for
// as long as it is applied, one method of one class of the broker does the wrong thing.

import { type LoadName, loadOf, scenarioOf, swarmOf, withoutTransactions } from '../scenario.ts'
import { simulate } from '../simulation.ts'
import type { Undo } from './patching.ts'

export { getter, method, together, type Undo } from './patching.ts'

export interface Mutation {
  /** As in the list of bugs that re-implementations make: area first. */
  readonly name: string
  /** What is done wrong, and who did it before where that is known. */
  readonly what: string
  readonly apply: () => Undo
  /** Only seeds with transactions are tried. Other bugs are searched without that costly load. */
  readonly needsTransactions?: boolean
  /** Only seeds with this load are tried. Other bugs are searched without a share group. */
  readonly needsLoad?: Exclude<LoadName, 'transactions'>
  /** What it breaks, by seed, when the simulation of whole clusters is not where it would show. */
  readonly hunt?: (seed: number) => Promise<Error | undefined>
}

export interface Search {
  readonly firstSeed: number
  readonly seedCount: number
  /** Simulated time with faults, per seed. */
  readonly faultsMs: number
  /** Runs known to pass without a bug. A search adds to it, so searches can share that work. */
  readonly passingRuns?: Set<string>
}

export interface Find {
  readonly seed: number
  readonly failure: Error
}

/**
 * The first seed that fails with the bug switched on. Rejects when it does without the bug as well:
 * then it has found one that nobody knew, and says nothing about this one.
 */
export async function search(mutation: Mutation, options: Search): Promise<Find | undefined> {
  const find = await firstFind(mutation, options)
  if (find === undefined || mutation.hunt !== undefined) return find
  const { faultsMs, passingRuns } = options
  const run = `${find.seed} ${mutation.needsLoad} ${mutation.needsTransactions}`
  if (passingRuns?.has(run)) return find
  const cause = await found(mutation, find.seed, faultsMs)
  if (cause !== undefined) {
    throw new Error(`SEED=${find.seed} fails without ${mutation.name} as well`, { cause })
  }
  passingRuns?.add(run)
  return find
}

async function firstFind(
  mutation: Mutation,
  { firstSeed, seedCount, faultsMs }: Search,
): Promise<Find | undefined> {
  const undo = mutation.apply()
  try {
    for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
      const failure = await found(mutation, seed, faultsMs)
      if (failure !== undefined) return { seed, failure }
    }
    return undefined
  } finally {
    undo()
  }
}

async function found(
  { hunt, needsTransactions, needsLoad }: Mutation,
  seed: number,
  faultsMs: number,
): Promise<Error | undefined> {
  if (hunt !== undefined) return hunt(seed)
  if (needsLoad !== undefined) {
    if (loadOf(swarmOf(seed)) !== needsLoad) return undefined
    return (await simulate(scenarioOf(seed, faultsMs))).failure
  }
  const scenario = scenarioOf(seed, faultsMs, { mayShare: false })
  if (!needsTransactions) return (await simulate(withoutTransactions(scenario))).failure
  return scenario.swarm.transactions && (await simulate(scenario)).failure
}
