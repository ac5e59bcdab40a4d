// Checks that the simulation detects a few known bugs that need few seeds. The full tier and
// `npm run suite -- sim:bugs` try all known bugs.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { scenarioOf } from '../scenario.ts'
import { simulate } from '../simulation.ts'
import { shortRunFaultsMs, shortRunSeedCount } from '../workload/short-run.ts'
import { mutations } from './index.ts'
import { search } from './mutation.ts'
import { recordedSeeds } from './recorded-seeds.ts'
import { workerMutations } from './workers.ts'

/** Most are found within 8 seeds. The higher limit allows for changes that shift the seeds. */
const quicklyFound: ReadonlySet<string> = new Set([
  'rep-ack-before-hw',
  'idem-no-duplicate-check',
  'txn-lso-passes-uncommitted-marker',
  'raft-acks-before-durable',
  'shr-accepted-is-available-again',
  'job-answers-before-commit',
])
const limits = { firstSeed: 1, seedCount: 30, faultsMs: shortRunFaultsMs }

const lastFoundAt = recordedSeeds()

const quick = mutations.filter(({ name }) => quicklyFound.has(name))

test('every bug that this file or seeds.json names exists', () => {
  expect(quick).toHaveLength(quicklyFound.size)
  const names = new Set(mutations.map(({ name }) => name))
  expect(Object.keys(lastFoundAt).filter(name => !names.has(name))).toEqual([])
})

test('README.md lists every known bug', async () => {
  const rows = mutations.map(({ name, what }) => `| \`${name}\` | ${what} |\n`)
  const page =
    '# Known bugs\n\n' +
    'The bugs that `npm run suite -- sim:bugs` switches on. To update this page, run\n' +
    '`npx vitest run mutations.test -t README -u`.\n\n' +
    `| bug | what it does |\n|---|---|\n${rows.join('')}`
  await expect(page).toMatchFileSnapshot('README.md')
})

/** simulation.test.ts already runs these scenarios without a bug. */
const passingRuns = new Set(
  seeds(shortRunSeedCount).flatMap(seed => [
    `${seed} queues undefined`,
    `${seed} shares undefined`,
    `${seed} undefined true`,
  ]),
)

test.each(quick)('the bug $name is caught', async mutation => {
  const firstSeed = lastFoundAt[mutation.name] ?? limits.firstSeed
  expect(await search(mutation, { ...limits, firstSeed, passingRuns })).toBeDefined()
})

test.each(workerMutations)('the program for $name passes without it', async ({ hunt }) => {
  expect(await hunt?.(1)).toBeUndefined()
})

test('a seed that also fails without the bug does not count as finding it', async () => {
  const undo = quick.find(({ name }) => name === 'rep-ack-before-hw')?.apply()
  try {
    const harmless = { name: 'harmless', what: 'nothing', apply: () => () => {} }
    await expect(search(harmless, limits)).rejects.toThrow('fails without harmless as well')
  } finally {
    undo?.()
  }
})

test('every bug can be switched off again', async () => {
  for (const { apply } of mutations) apply()()
  const { failure, acks } = await simulate(scenarioOf(1, 2_000, { mayShare: false })).then(
    result => ({
      failure: result.failure,
      acks: result.acked,
    }),
  )
  expect(failure).toBeUndefined()
  expect(acks).toBeGreaterThan(0)
})
