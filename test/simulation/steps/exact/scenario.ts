// The jobs and the interruptions of one seed, and the search for a smaller one that still fails.

import { seededRandom } from '@klamm/base'
import { type Part, type Program, programBesideFailure, programOf } from './programs.ts'
import {
  programWithLateWinner,
  programWithOutput,
  programWithoutAwait,
  programWithRace,
} from './retry-programs.ts'

/** `close` does not wait for running jobs. */
const interruptions = ['deploy', 'kill', 'close', 'broker'] as const
export type Interruption = (typeof interruptions)[number]

/** A deploy changes steps behind `step.patched`, throws in replays, or renames steps. */
export const edits = ['patch', 'bug', 'rename'] as const
export type Edit = (typeof edits)[number]

export interface Scenario {
  readonly seed: number
  /** By the id of the job. */
  readonly programs: readonly (readonly [string, Program])[]
  /** Each comes when the jobs have done this many new things on average. */
  readonly interruptions: readonly (readonly [number, Interruption])[]
  /** The longest ordinary await. */
  readonly longestMs: number
  /** Of the limiter that the jobs of a process share. */
  readonly slots: number
  /** When the build with other steps is deployed. */
  readonly changeMs: number
  /** Whether the last deploy brings the unlisted steps back, in place of listing them. */
  readonly rollsBack: boolean
  /** If set, this takes the place of the changed steps. */
  readonly edit?: Edit | undefined
}

export function scenarioOf(seed: number): Scenario {
  const random = seededRandom(seed)
  // More can be demanded of a job whose workers all close in an orderly way.
  const kinds = seed % 2 === 0 ? interruptions : interruptions.slice(0, 1)
  return {
    seed,
    programs: Array.from({ length: 40 }, (_, i) => [`job-${i}`, programOf(random)]),
    interruptions: Array.from({ length: 5 }, (_, i) => [
      3 + 6 * (i + random.float()),
      random.pick(kinds),
    ]),
    longestMs: seed % 16 === 3 ? 2 * 3_600_000 : 100_000,
    slots: random.pick([1, 2, 8]),
    changeMs: random.pick([500, 5_000, 150_000]),
    rollsBack: random.chance(0.3),
  }
}

export function scenarioWith(edit: Edit, seed: number, jobs: number): Scenario {
  const { programs, ...rest } = scenarioOf(seed)
  const scenario = { ...rest, edit, programs: programs.slice(0, jobs), longestMs: 20_000 }
  if (edit !== 'rename') return scenario
  const random = seededRandom(`${seed} rename`)
  const renamed = scenario.programs.map(([id]) => [id, programBesideFailure(random)] as const)
  return { ...scenario, programs: renamed, changeMs: 60_000 }
}

const generators = {
  races: programWithRace,
  'late winners': programWithLateWinner,
  'forgotten awaits': programWithoutAwait,
  'output in parallel branches': programWithOutput,
}
export type Family = keyof typeof generators
export const families = Object.keys(generators) as Family[]

/** For handlers of one kind, whose steps no deploy changes. */
export function scenarioOfFamily(family: Family, seed: number, jobs: number): Scenario {
  const random = seededRandom(`${seed} ${family}`)
  const programOfJob = (_: unknown, i: number) => [`job-${i}`, generators[family](random)] as const
  const programs = Array.from({ length: jobs }, programOfJob)
  const longestMs = family === 'late winners' ? 100_000 : 20_000
  return { ...scenarioOf(seed), programs, longestMs, changeMs: 150_000 }
}

/** Removes jobs, interruptions and parts of handlers for as long as the scenario fails. */
export async function shrink(
  scenario: Scenario,
  fails: (smaller: Scenario) => Promise<boolean>,
): Promise<Scenario> {
  for (const smaller of smallerScenarios(scenario)) {
    if (await fails(smaller)) return await shrink(smaller, fails)
  }
  return scenario
}

function* smallerScenarios(scenario: Scenario): Generator<Scenario> {
  const { programs, interruptions } = scenario
  if (programs.length > 1) {
    yield { ...scenario, programs: programs.slice(0, programs.length >> 1) }
    yield { ...scenario, programs: programs.slice(programs.length >> 1) }
    return
  }
  for (const i of interruptions.keys()) {
    yield { ...scenario, interruptions: interruptions.toSpliced(i, 1) }
  }
  for (const [id, program] of programs) {
    const { parts } = program
    const shorter = [...parts.keys()].slice(1).map(i => parts.toSpliced(i, 1))
    for (const smaller of [...shorter, ...simplified(parts)]) {
      yield { ...scenario, programs: [[id, { ...program, parts: smaller }]] }
    }
  }
}

/** The lists in which one group, at any depth, has been replaced by one of its parts. */
function simplified(parts: readonly Part[]): Part[][] {
  return parts.flatMap((part, i) => {
    if (!('parts' in part)) return []
    const inner = part.parts.slice(part.is === 'changed' ? 1 : 0)
    const deeper = simplified(part.parts).map(each => ({ ...part, parts: each }))
    return [...inner, ...deeper].map(each => parts.with(i, each))
  })
}
