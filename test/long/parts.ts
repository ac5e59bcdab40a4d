// The parts of the long tier: its test files, the randomized tests of `npm test` with more seeds,
// every known bug, and the upgrade from each release. All seeds are fixed.

import { hasCommit, releaseCommits } from '../../scripts/checkout.ts'
import { computingFlags } from '../../scripts/computing-flags.ts'
import { judgedReleases } from '../compatibility/programs/release-tree.ts'
import { obstacleOf } from '../platforms/needs.ts'
import { canRecord } from '../power-cuts/can-record.ts'
import { shortRunFaultsMs } from '../simulation/short-run.ts'
import type { Part } from './runner.ts'

export interface Sizing {
  /** Multiplies the numbers of seeds, states, frames and bugs. */
  readonly scale: number
  /** Whether the seeds that find the known bugs are saved. */
  readonly record: boolean
}

type Scaled = (count: number) => number

/** Several shards keep all cores busy while one of them searches for a rare bug. */
const bugShards = 4

const vitest = ['node_modules/vitest/vitest.mjs', 'run']

/** Vitest keeps all cores busy by itself. */
const files: Part = { name: 'files', args: [...vitest, '--project', 'long:*'], runsAlone: true }

const deploys: Part = {
  name: 'deploys',
  args: [
    'test/chaos/deploys/main.ts',
    '--stored',
    '16MiB',
    'blue-green-3',
    'stop-all',
    'single-instance',
    'copies',
    'previews',
  ],
}

/** The parts whose time varies most come first, and the shortest last. */
export function partsOf({ scale, record }: Sizing): Part[] {
  const scaled: Scaled = count => Math.ceil(count * scale)
  const bugs = Array.from({ length: bugShards }, (_, i): Part => {
    const shard = ['--shard', `${i + 1}/${Math.round(bugShards / Math.min(1, scale))}`]
    const args = ['--first', 'recorded', ...shard, ...(record ? ['--record'] : [])]
    return computing(`bugs-${i + 1}`, 'test/simulation/mutations/main.ts', args)
  })
  return [
    files,
    ...bugs,
    ...upgrades(),
    releasedPrograms(),
    deploys,
    ...platforms(),
    ...simulations(scaled),
    ...powerCuts(scaled),
    ...moreSeeds(scaled),
  ]
}

function upgrades(): Part[] {
  const program = ['--disable-warning=TimeoutNegativeWarning', 'test/compatibility/upgrade/main.ts']
  return [...releaseCommits()].map(([release, commit]) => ({
    name: `upgrade-${release}`,
    args: [...program, '--from', release],
    obstacle: missingHistory(commit),
  }))
}

/** Compiles them all, and runs those of the areas in which a release has broken programs before. */
function releasedPrograms(): Part {
  const files = ['queue-api/steps', 'server/jobs', 'outbox', 'cli-job-store', 'tools-agree']
  return {
    name: 'released-programs',
    args: ['test/compatibility/programs/main.ts', ...files, '--workers', '1'],
    obstacle: [...judgedReleases().values()].map(missingHistory).find(Boolean),
  }
}

function missingHistory(commit: string): string | undefined {
  if (hasCommit(commit)) return undefined
  return `commit ${commit} is not in this clone's git history; run \`git fetch --unshallow\``
}

function platforms(): Part[] {
  return (['arm64', 'musl'] as const).map(name => ({
    name,
    args: ['test/platforms/main.ts', name],
    obstacle: obstacleOf(name),
  }))
}

function simulations(scaled: Scaled): Part[] {
  // `npm test` has the seeds up to 10.
  const simulation = (name: string, first: number, count: number): Part => {
    const seeds = ['--first', `${first}`, '--seeds', `${scaled(count)}`]
    const args = [...seeds, '--seconds', `${shortRunFaultsMs / 1_000}`]
    return computing(name, 'test/simulation/main.ts', args)
  }
  return [
    simulation('sim-1', 11, 90),
    simulation('sim-2', 101, 100),
    computing('elastic', 'test/simulation/elastic/main.ts', [
      '--first',
      '5',
      '--seeds',
      `${scaled(50)}`,
    ]),
    computing('elastic-deploys', 'test/simulation/elastic/main.ts', [
      '--deploys',
      '--first',
      '3',
      '--seeds',
      `${scaled(15)}`,
    ]),
    computing('elastic-outages', 'test/simulation/elastic/main.ts', [
      '--outages',
      '--first',
      '5',
      '--seeds',
      `${scaled(15)}`,
    ]),
    computing('copies', 'test/simulation/copies/main.ts', ['--seeds', `${scaled(12)}`]),
    computing('slow', 'test/simulation/slow/main.ts', ['--first', '11', '--seeds', `${scaled(8)}`]),
    computing('jobs', 'test/simulation/jobs/main.ts', [
      '--first',
      '9',
      '--seeds',
      `${scaled(150)}`,
    ]),
    computing('bullmq', 'test/simulation/bullmq/main.ts', [
      '--first',
      '5',
      '--seeds',
      `${scaled(60)}`,
    ]),
    computing('backup', 'test/simulation/backup/main.ts', [
      '--first',
      '6',
      '--seeds',
      `${scaled(30)}`,
    ]),
    computing('tier', 'test/simulation/tier/main.ts', ['--first', '3', '--seeds', `${scaled(15)}`]),
    computing('registry', 'test/simulation/registry/main.ts', [
      '--first',
      '3',
      '--seeds',
      `${scaled(20)}`,
    ]),
    {
      name: 'damage',
      args: ['test/damage/main.ts', '--first', '3', '--seeds', `${scaled(2)}`, '--rounds', '16'],
    },
    {
      name: 'damage-files',
      args: ['test/damage/files/main.ts', '--first', '2', '--seeds', `${scaled(8)}`],
    },
    // Whole seeds only: a shorter warm-up leaves code to be compiled, which looks like a leak.
    { name: 'fuzz', args: ['test/fuzz/main.ts', '--frames', `${scaled(5) * 20_000}`] },
  ]
}

function powerCuts(scaled: Scaled): Part[] {
  return Object.entries({ fsync: 1_000, os: 250 }).map(([durability, states]) => ({
    name: `power-cuts-${durability}`,
    args: ['test/power-cuts/main.ts', '--durability', durability, '--states', `${scaled(states)}`],
    obstacle: canRecord() ? undefined : 'the recorder needs Linux and a C compiler (cc)',
  }))
}

/** Test files again, with the seeds after their own. */
function moreSeeds(scaled: Scaled): Part[] {
  const test = (name: string, path: string, first: number, last: number): Part => ({
    name,
    args: [...vitest, `${path}.test.ts`],
    env: { SEEDS: `${first}..${first + scaled(last - first + 1) - 1}` },
  })
  const broker = 'packages/broker/src'
  return [
    test('steps', 'test/simulation/steps/simulation', 2, 16),
    test('steps-operator', 'test/simulation/steps/operator', 3, 7),
    test('steps-limiters', 'test/simulation/steps/held-slots', 5, 35),
    test('raft', 'packages/raft/src/safety', 51, 500),
    test('coordinators', `${broker}/coordinator/testing/simulation/simulation`, 7, 40),
    test('disaster', 'test/simulation/disaster/disaster', 4, 18),
    test('injection', 'test/simulation/injection/injection', 4, 40),
    test('snapshots', 'test/simulation/snapshots/snapshots', 3, 20),
    test('reclaim', `${broker}/storage/segments/reclaim-task`, 4, 10),
  ]
}

function computing(name: string, path: string, args: readonly string[]): Part {
  return { name, args: [...computingFlags, path, ...args] }
}
