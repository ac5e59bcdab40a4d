// With SHRINK=1, a seed that fails is reduced to a small handler first.

import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import type { Violation } from '../../violation.ts'
import type { Group, Part } from './programs.ts'
import { type Scenario, scenarioOf, shrink } from './scenario.ts'
import { simulateExact } from './simulation.ts'

function brokenInvariant(scenario: Scenario): Promise<string | undefined> {
  return simulateExact(scenario).then(
    () => undefined,
    (error: Violation) => error.invariant,
  )
}

test.each(seeds(2))('jobs keep their paths and finish, with the seed %i', async seed => {
  const scenario = scenarioOf(seed)
  const broken = process.env.SHRINK && (await brokenInvariant(scenario))
  const fails = async (smaller: Scenario) => (await brokenInvariant(smaller)) === broken
  await simulateExact(broken ? await shrink(scenario, fails) : scenario)
})

test('a value is not repeated if the await before it ends in the turn of a later end', async () => {
  const late = {
    is: 'run',
    name: 's2',
    awaits: 'varying',
    writes: 'before',
    ms: 5,
    fails: 6,
  } as const
  const other = { is: 'run', name: 's4', ms: 0, fails: 0 } as const
  const parts = [{ is: 'all', name: 'all1', parts: [late, other] }] as const
  const program = { parts, onError: 'retry', dies: false, cancelAt: undefined } as const
  const programs = Array.from({ length: 20 }, (_, i) => [`job-${i}`, program] as const)
  await simulateExact({ ...scenarioOf(1), programs, interruptions: [] })
})

test('a job that a rehearsal holds for an added step finishes once that is listed', async () => {
  const run = (name: string, fails = 0): Part => ({ is: 'run', name, ms: 5, fails })
  const cleanup: Part = { is: 'finally', name: 'finally1', parts: [run('s2', 1), run('s3')] }
  const parts: Part[] = [
    { is: 'changed', name: 'changed4', parts: [run('added4'), run('s5')] },
    // With parallel branches, the failed attempt is rehearsed before every later run.
    { is: 'all', name: 'all6', parts: [cleanup, run('s7')] },
    { is: 'event', name: 'deployed' },
  ]
  const program = { parts, onError: 'retry', dies: false, cancelAt: undefined } as const
  const programs = [['job-0', program]] as const
  await simulateExact({ ...scenarioOf(1), programs, interruptions: [], changeMs: 5_000 })
})

test('a race keeps its winner in a retry while a step of another branch is held back', async () => {
  const rival = (name: string): Part => ({ is: 'sleep', name, ms: 5, awaits: 'short' })
  const group = (is: Group['is'], name: string, ...parts: Part[]): Part => ({ is, name, parts })
  const failure = group('keep', 'keep1', { is: 'run', name: 's2', ms: 5, fails: 1 })
  const race = group('race', 'race3', rival('s4'), rival('s5'))
  const decision = group('sequence', 'sequence6', race, { is: 'sleep', name: 's7', ms: 5 })
  const branch = group('sequence', 'sequence8', failure, decision)
  const parts = [group('all', 'all9', branch, { is: 'run', name: 's10', ms: 120, fails: 0 })]
  const program = { parts, onError: 'retry', dies: false, cancelAt: undefined } as const
  const programs = Array.from({ length: 60 }, (_, i) => [`job-${i}`, program] as const)
  await simulateExact({ ...scenarioOf(1), programs, interruptions: [], changeMs: 150_000 })
})

test('a retried step keeps its place if another has left its back-off before it', async () => {
  await simulateExact(scenarioOf(215_248_503))
})
