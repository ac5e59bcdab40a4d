// Checks that the simulation detects the known bugs that need few seeds, one for each kind of
// invariant. `npm run suite -- sim:bugs` tries all known bugs.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { scenarioOf } from '../scenario.ts'
import { shortRunFaultsMs, shortRunSeedCount } from '../short-run.ts'
import { simulate } from '../simulation.ts'
import { mutations } from './index.ts'
import { search } from './mutation.ts'
import { recordedSeeds } from './recorded-seeds.ts'
import { workerMutations } from './workers.ts'

/** Most are found within 8 seeds. The higher limit allows for changes that shift the seeds. */
const quicklyFound: ReadonlySet<string> = new Set([
  'rep-truncate-to-hw-diverges',
  'rep-hw-regress-new-leader',
  'rep-hw-without-followers',
  'rep-hw-counts-what-was-sent',
  'rep-ack-before-hw',
  'rep-visible-not-durable',
  'rep-follower-acks-undurable',
  'rep-commits-below-min-isr',
  'rep-idle-consumer-not-woken',
  'isr-restart-keeps-membership',
  'isr-unclean-restart-stays-eligible',
  'idem-no-duplicate-check',
  'idem-duplicate-gets-new-offset',
  'idem-state-lost-on-failover',
  'idem-idle-producer-rejected',
  'idem-producer-ids-given-twice',
  'ret-answered-before-durable',
  'txn-lso-passes-uncommitted-marker',
  'txn-offsets-lost-on-commit',
  'raft-acks-before-durable',
  'join-callers-are-not-asked',
  'join-id-is-not-reserved',
  'rec-lost-partition-called-complete',
  'grp-no-memory-kept-for-failover',
  'shr-accepted-is-available-again',
  'shr-anyone-acknowledges',
  'shr-delivers-without-lease',
  'shr-new-leader-ignores-lease',
  'que-retries-without-backoff',
  'que-no-deduplication',
  'que-late-cancel-succeeds',
  'job-answers-before-commit',
  'job-first-group-takes-all',
  'job-step-is-overwritten',
  'step-failure-is-forgotten',
  'bull-token-is-not-checked',
  'bull-result-is-lost',
  'bull-events-before-commit',
  'backup-misses-a-change',
  'backup-restore-drops-last-batch',
  'snap-is-written-to',
  'reg-registers-twice',
  'reg-reads-uncommitted',
  'acl-change-is-not-noticed',
  'acl-topic-ids-are-not-looked-up',
  'acl-forwarded-from-the-broker',
  'iam-signature-is-not-compared',
  'iam-expiry-is-not-checked',
  'iam-session-outlives-signature',
  'iam-other-user-renews-session',
  'tst-verdict-is-overtaken',
  'tst-heal-keeps-requests',
  'int53-offsets',
  'prototype-key',
  'default-zero',
  'timer-overflow',
  'sim-random-is-not-seeded',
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
