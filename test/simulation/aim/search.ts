// Runs one of the programs with the default settings, and measures the search for its bug.

import { InconclusiveError, simulate } from 'klamm/simulation'
import { testOf } from './programs.ts'

export interface Search {
  /** Undefined if the bug was missed, or the twin has passed. */
  readonly message: string | undefined
  readonly seeds: number
  /** CPU seconds until the first failure, and with its shrinking. */
  readonly seconds: number
  readonly totalSeconds: number
  /** How many faults explain the failure. */
  readonly faults: number
}

/** Searches with different numbers share no seed. */
export async function search(name: string, hasBug: boolean, number: number): Promise<Search> {
  const [body, seeds, start] = [testOf(name, hasBug), new Set<number>(), process.cpuUsage()]
  const elapsed = (): number => {
    const { user, system } = process.cpuUsage(start)
    return (user + system) / 1e6
  }
  let seconds: number | undefined
  const message = await simulate({ firstSeed: 10 * number - 9 }, world => {
    if (seeds.has(world.seed)) seconds ??= elapsed()
    seeds.add(world.seed)
    return body(world)
  }).then(
    () => undefined,
    (error: Error) => (hasBug && error instanceof InconclusiveError ? undefined : error.message),
  )
  const faults = Number(/It fails with (\d+)/.exec(message ?? '')?.[1] ?? 0)
  const totalSeconds = elapsed()
  return { message, seeds: seeds.size, seconds: seconds ?? totalSeconds, totalSeconds, faults }
}
