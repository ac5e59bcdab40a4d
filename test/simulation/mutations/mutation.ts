// A known bug that can be switched on for the brokers of a simulation. It lives in tests alone: for
// as long as it is applied, one method of one class of the broker does the wrong thing.

import { scenarioOf, withoutTransactions } from '../scenario.ts'
import { simulate } from '../simulation.ts'

/** Takes a change back. */
export type Undo = () => void

export interface Mutation {
  /** As in the list of bugs that re-implementations make: area first. */
  readonly name: string
  /** What is done wrong, and who did it before where that is known. */
  readonly what: string
  readonly apply: () => Undo
  /** Only seeds with transactions are tried. Other bugs are searched without that costly load. */
  readonly needsTransactions?: boolean
  /** What it breaks, by seed, when the simulation of whole clusters is not where it would show. */
  readonly hunt?: (seed: number) => Promise<Error | undefined>
}

export interface Search {
  readonly firstSeed: number
  readonly seedCount: number
  /** Simulated time with faults, per seed. */
  readonly faultsMs: number
  /** Seeds known to pass without a bug. A search adds to it, so searches can share that work. */
  readonly passingSeeds?: Set<number>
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
  const { faultsMs } = options
  const passingSeeds = mutation.needsTransactions ? undefined : options.passingSeeds
  if (passingSeeds?.has(find.seed)) return find
  const cause = await found(mutation, find.seed, faultsMs)
  if (cause !== undefined) {
    throw new Error(`SEED=${find.seed} fails without ${mutation.name} as well`, { cause })
  }
  passingSeeds?.add(find.seed)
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
  { hunt, needsTransactions }: Mutation,
  seed: number,
  faultsMs: number,
): Promise<Error | undefined> {
  if (hunt !== undefined) return hunt(seed)
  const scenario = scenarioOf(seed, faultsMs)
  if (!needsTransactions) return (await simulate(withoutTransactions(scenario))).failure
  return scenario.swarm.transactions && (await simulate(scenario)).failure
}

/** The type of a method whose body knows what `this` is. */
type Bound<T, F> = F extends (...args: infer A) => infer R ? (this: T, ...args: A) => R : never

/** Puts another method in place of one, made from the original. */
export function method<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  make: (original: T[K]) => Bound<T, T[K]>,
): Undo {
  const before = descriptorOf(prototype, name)
  Object.defineProperty(prototype, name, { ...before, value: make(before.value) })
  return () => Object.defineProperty(prototype, name, before)
}

/** The same for a getter. */
export function getter<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  make: (original: (this: T) => T[K]) => (this: T) => T[K],
): Undo {
  const before = descriptorOf(prototype, name)
  const { get } = before
  if (get === undefined) throw new TypeError(`${String(name)} is no getter`)
  Object.defineProperty(prototype, name, { ...before, get: make(get) })
  return () => Object.defineProperty(prototype, name, before)
}

/** Several changes that make one bug. */
export function together(...undos: readonly Undo[]): Undo {
  return () => {
    for (const undo of undos) undo()
  }
}

function descriptorOf(prototype: object, name: PropertyKey): PropertyDescriptor {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name)
  if (descriptor === undefined) throw new TypeError(`${String(name)} is not there to be changed`)
  return descriptor
}
