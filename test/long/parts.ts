// The parts of the long tier, which CI runs, and of the full tier, which a release and the nightly
// workflow run. Every kind of check on this platform is in both; the full tier has more of each.

import { spawnSync } from 'node:child_process'
import { hasCommit, lastRelease } from '../../scripts/checkout.ts'
import { computingFlags } from '../../scripts/computing-flags.ts'
import { obstacleOf } from '../platforms/needs.ts'
import { canRecord } from '../power-cuts/can-record.ts'
import { firstUncachedSeed } from '../simulation/reads/uncached-disk.ts'
import { shortRunFaultsMs } from '../simulation/workload/short-run.ts'
import type { Part } from './runner.ts'

export interface Sizing {
  readonly full: boolean
  /** Multiplies the numbers of seeds, states and frames. */
  readonly scale: number
  /** Replaces the first seed of every range. */
  readonly first?: number | undefined
  /** Whether the seeds that find the known bugs are saved. */
  readonly record: boolean
}

/** A range has no gaps, and starts after the seeds of the area's test file. */
type Range = readonly [first: number, countInLong: number, countInFull: number]

type Row = readonly [name: string, path: string, range: Range, ...flags: string[]]

const simulations: readonly Row[] = [
  ['sim', 'simulation', [11, 15, 190], '--seconds', `${shortRunFaultsMs / 1_000}`],
  ['elastic', 'simulation/elastic', [5, 4, 50]],
  ['elastic-deploys', 'simulation/elastic', [3, 1, 15], '--deploys'],
  ['elastic-outages', 'simulation/elastic', [5, 2, 15], '--outages'],
  ['copies', 'simulation/copies', [1, 2, 12]],
  ['slow', 'simulation/slow', [11, 1, 8]],
  ['jobs', 'simulation/jobs', [9, 15, 150]],
  [
    'sim-uncached',
    'simulation',
    [firstUncachedSeed, 1, 40],
    '--seconds',
    `${shortRunFaultsMs / 1_000}`,
  ],
  ['jobs-uncached', 'simulation/jobs', [firstUncachedSeed, 1, 40]],
  ['admission', 'simulation/admission', [1, 2, 30]],
  ['definitions', 'simulation/definitions', [4, 4, 62], '--seconds', '240'],
  ['subscriptions', 'simulation/subscriptions', [2, 4, 60]],
  ['keeping', 'simulation/keeping', [3, 2, 40]],
  ['builds', 'simulation/builds', [3, 3, 60]],
  ['bullmq', 'simulation/bullmq', [5, 5, 60]],
  ['backup', 'simulation/backup', [6, 3, 30]],
  ['tier', 'simulation/tier', [3, 2, 15]],
  ['registry', 'simulation/registry', [3, 2, 20]],
]

const damages: readonly Row[] = [
  ['damage', 'damage', [3, 0, 2], '--rounds', '16'],
  ['damage-files', 'damage/files', [2, 1, 8]],
]

/** CI runs each of these files with its own seeds. */
const seededFiles: readonly Row[] = [
  ['redis-import', 'test/integration/redis-import/import', [4, 0, 47]],
  ['steps', 'test/simulation/steps/simulation', [2, 1, 15]],
  ['steps-exact', 'test/simulation/steps/exact/simulation', [3, 0, 48]],
  ['steps-families', 'test/simulation/steps/exact/families', [2, 0, 24]],
  ['steps-edits', 'test/simulation/steps/exact/edits', [2, 0, 24]],
  ['steps-operator', 'test/simulation/steps/operator', [3, 0, 5]],
  ['steps-limiters', 'test/simulation/steps/held-slots', [5, 0, 31]],
  ['unknown-names', 'test/simulation/jobs/unknown-names', [3, 0, 10]],
  ['deaths', 'test/simulation/deaths/simulation', [2, 0, 30]],
  ['rebalances', 'test/simulation/rebalances/patterns', [5, 0, 24]],
  ['no-skips', 'test/simulation/rebalances/no-skips', [3, 0, 24]],
  ['handler-failures', 'test/simulation/handler-failures/handler-failures', [4, 0, 30]],
  ['warnings', 'test/simulation/warnings/warnings', [2, 0, 20]],
  ['service-lifecycle', 'packages/cluster/src/service/core/lifecycle', [3_001, 0, 30_000]],
  ['raft', 'packages/raft/src/safety', [51, 0, 450]],
  ['coordinators', 'packages/broker/src/coordinator/testing/simulation/simulation', [7, 0, 34]],
  ['disaster', 'test/simulation/disaster/disaster', [4, 0, 15]],
  ['injection', 'test/simulation/injection/injection', [4, 0, 37]],
  ['snapshots', 'test/simulation/snapshots/snapshots', [3, 0, 18]],
  ['replays', 'test/simulation/reads/replays', [2, 0, 10]],
  ['changing-logs', 'test/simulation/reads/changing-logs', [6, 0, 200]],
  ['backlogs', 'test/simulation/reads/backlogs', [5, 0, 200]],
  ['small-partitions', 'test/simulation/reads/small-partitions', [2, 0, 6]],
  ['reclaim', 'packages/broker/src/storage/segments/reclaim-task', [4, 0, 7]],
]

/** Shards keep all cores busy while one of them searches for a rare bug. CI has the first. */
const bugShards = 8

const vitest = ['node_modules/vitest/vitest.mjs', 'run']

/** The longest parts come first. */
export function partsOf(sizing: Sizing): Part[] {
  const { full } = sizing
  return [
    ...(full ? [files('short-files', 'short:*')] : []),
    files('files', 'long:*'),
    releasedPrograms(),
    deploys(full),
    ...recipes(full),
    ...bugs(sizing),
    upgrade(),
    ...(full ? platforms() : []),
    ...(full
      ? [{ name: 'aimed-faults', args: ['test/simulation/aim/main.ts', '--twins', '5'] }]
      : []),
    ...programs(simulations, computingFlags, sizing),
    ...programs(damages, [], sizing),
    ...(full ? hostileInput(sizing) : []),
    ...moreSeeds(sizing),
  ]
}

/** Vitest keeps all cores busy by itself. */
function files(name: string, project: string): Part {
  return { name, args: [...vitest, '--project', project], runsAlone: true }
}

function releasedPrograms(): Part {
  const args = ['test/compatibility/programs/main.ts']
  return { name: 'released-programs', args, runsAlone: true, obstacle: missingHistory() }
}

function deploys(full: boolean): Part {
  const further = [
    ...['blue-green-3', 'stop-all', 'single-instance', 'copies', 'previews', 'readme-turborepo'],
    ...['readme-new-disks-idle', 'readme-kept-disks', 'readme-kept-disks-idle', 'event-rejects'],
    'lost-disks',
  ]
  const scenarios = ['readme-variables-only', 'readme-new-disks', ...(full ? further : [])]
  return {
    name: 'deploys',
    args: ['test/chaos/deploys/main.ts', '--stored', '16MiB', ...scenarios],
  }
}

/** The forms of the recipe for a service. Each spends most of its time waiting. */
function recipes(full: boolean): Part[] {
  const further = [
    ...['node-http', 'express', 'fastify', 'nestjs', 'nextjs-start'],
    ...['sveltekit', 'sveltekit-bundled', 'worker', 'compose', 'without-workers', 'socket-io'],
  ]
  return ['nextjs', ...(full ? further : [])].map(name => ({
    name: `recipe-${name}`,
    args: ['test/chaos/deploys/main.ts', name],
    obstacle: name === 'compose' ? missingNamespaces() : undefined,
  }))
}

function missingNamespaces(): string | undefined {
  const args = ['--net', '--mount', '--map-root-user', 'sh', '-c', 'ip link set lo up && tc qdisc']
  return spawnSync('unshare', args).status === 0 ? undefined : 'needs network namespaces, ip and tc'
}

function bugs({ full, record }: Sizing): Part[] {
  const program = [...computingFlags, 'test/simulation/mutations/main.ts', '--first', 'recorded']
  return Array.from({ length: full ? bugShards : 1 }, (_, i) => ({
    name: `bugs-${i + 1}`,
    args: [...program, '--shard', `${i + 1}/${bugShards}`, ...(record ? ['--record'] : [])],
  }))
}

function upgrade(): Part {
  const args = ['--disable-warning=TimeoutNegativeWarning', 'test/compatibility/upgrade/main.ts']
  return { name: 'upgrade', args, obstacle: missingHistory() }
}

function missingHistory(): string | undefined {
  const { commit } = lastRelease()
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

function programs(rows: readonly Row[], nodeFlags: readonly string[], sizing: Sizing): Part[] {
  return rows.flatMap(([name, folder, range, ...flags]) => {
    const { first, count } = seedsOf(range, sizing)
    const args = [`test/${folder}/main.ts`, '--first', `${first}`, '--seeds', `${count}`, ...flags]
    return count === 0 ? [] : { name, args: [...nodeFlags, ...args] }
  })
}

/** CI has their test files. */
function hostileInput({ scale, first = 1 }: Sizing): Part[] {
  const seed = ['--seed', `${first}`]
  const powerCuts = Object.entries({ fsync: 1_000, os: 250 }).map(([durability, count]) => {
    const states = ['--states', `${Math.ceil(count * scale)}`]
    return {
      name: `power-cuts-${durability}`,
      args: ['test/power-cuts/main.ts', '--durability', durability, ...states, ...seed],
      obstacle: canRecord() ? undefined : 'the recorder needs Linux and a C compiler (cc)',
    }
  })
  // Whole seeds only: a shorter warm-up leaves code to be compiled, which looks like a leak.
  const frames = ['--frames', `${Math.ceil(5 * scale) * 20_000}`]
  return [{ name: 'fuzz', args: ['test/fuzz/main.ts', ...frames, ...seed] }, ...powerCuts]
}

function moreSeeds(sizing: Sizing): Part[] {
  return seededFiles.flatMap(([name, path, range]) => {
    const { first, count } = seedsOf(range, sizing)
    const env = { SEEDS: `${first}..${first + count - 1}` }
    return count === 0 ? [] : { name, args: [...vitest, `${path}.test.ts`], env }
  })
}

function seedsOf(range: Range, sizing: Sizing): { first: number; count: number } {
  const [first, countInLong, countInFull] = range
  const count = sizing.full ? countInFull : countInLong
  return { first: sizing.first ?? first, count: Math.ceil(count * sizing.scale) }
}
