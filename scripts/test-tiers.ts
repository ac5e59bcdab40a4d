// Which tier runs a test file. `npm test` runs the short tier, which needs nothing but Node, and
// `npm run suite -- long` the long one.
//
// A file in test/integration or test/compatibility is in the long tier, unless `core` lists it.
// Any other file is in the short tier, unless `slow` lists it.

import { filesBelow } from './repository.ts'

export const tiers = ['short', 'long'] as const
export type Tier = (typeof tiers)[number]

/** Real sockets, LMDB and Kafka clients, at a few CPU seconds each. */
export const core: readonly string[] = [
  'broker/protocol',
  'broker/record-validation',
  'cli/cli-produce',
  'client/client-admin',
  'client/client-consumer',
  'client/client-producer',
  'client/share-consumer',
  'coordinator/consumer-groups',
  'coordinator/transaction-coordinator',
  'kafkajs/kafkajs-entry-producer',
  'registry/api',
  'registry/schema-heap',
  'security/acls',
  'storage/compaction',
  'storage/retention',
].map(name => `test/integration/${name}.test.ts`)

/** By their folder in test/simulation. */
const slowSimulations: Readonly<Record<string, readonly string[]>> = {
  admission: ['simulation'],
  aim: ['bugs', 'real-calls', 'reports'],
  backup: ['hand-over/simulation', 'requests', 'simulation', 'stop-all', 'stored-size'],
  brokers: ['lost-quorum', 'wrong-clock'],
  builds: ['forecasts', 'simulation'],
  bullmq: ['simulation'],
  clients: ['bench'],
  copies: ['self-restore', 'silence', 'simulation'],
  deaths: ['simulation'],
  costs: ['budgets'],
  definitions: ['deploys'],
  disaster: ['disaster'],
  elastic: ['alerts', 'crashing-jobs', 'lost-machines', 'quiet', 'simulation'],
  explain: ['explain', 'explain-unseen'],
  groups: ['new-partitions', 'recreated-topics'],
  jobs: [
    'erasure',
    'erasure-copies',
    'held-jobs',
    'pacing',
    'reclaiming',
    'repair',
    'unknown-names',
    'migration',
    'migration-load',
  ],
  leaderless: ['keyless'],
  mutations: ['mutations'],
  keeping: ['keeping', 'simulation'],
  programs: ['replay'],
  queue: [
    'adding/enqueue-full-disk',
    'adding/freed-ids',
    'adding/inbox',
    'define/closed-workers',
    'finding/stuck',
    'output/output',
    'steps/finished-work',
    'steps/patches',
    'steps/run-endings',
    'steps/steps',
    'store/connections',
    'store/faults',
    'store/names',
    'store/restarts',
    'working/tenants',
  ],
  reads: ['replays'],
  rebalances: ['no-skips', 'patterns'],
  replication: ['malformed-batches'],
  schedule: ['failover'],
  share: ['failing-records', 'poison-jobs'],
  shrinking: ['regressions'],
  slow: ['demoted', 'failover'],
  snapshots: ['snapshots'],
  steps: ['exact/families', 'exact/simulation', 'operator', 'retry', 'sagas', 'simulation'],
  subscriptions: ['builds', 'simulation'],
  tier: ['damage', 'faults', 'reads', 'simulation'],
  warnings: ['warnings'],
}

/**
 * These need another program, or more than 5 CPU seconds. The main simulations of Raft, the cluster
 * and the job store stay in the short tier.
 */
export const slow: readonly string[] = [
  'bench/src/cold-reads/volume',
  'packages/base/src/node/compiled-code',
  'packages/broker/src/coordinator/testing/simulation/simulation',
  'packages/broker/src/metadata/autopilot/autopilot',
  'packages/broker/src/metadata/controller/random-operations',
  'packages/broker/src/replication/core/replication.sim',
  'packages/broker/src/storage/engine/data-directory-lock',
  'packages/broker/src/storage/engine/disk-threads',
  'packages/broker/src/storage/engine/flush',
  'packages/broker/src/storage/segments/kill',
  'packages/broker/src/storage/segments/reclaim-task',
  'packages/client/src/producer/large-calls',
  'packages/console/src/server/subscriptions',
  'packages/protocol/src/protocol.fuzz',
  'packages/protocol/src/struct-code',
  'packages/raft/src/explore',
  'packages/raft/src/mutants',
  'packages/schemas/src/index',
  'packages/schemas/src/soundness',
  'packages/testing/src/simulation/simulate',
  'packages/testing/src/test-cluster/snapshots',
  'scripts/alerts',
  'scripts/api-reference',
  'scripts/make-release',
  'test/authorization/authorization',
  'test/chaos/host-faults',
  'test/fuzz/fuzz',
  'test/fuzz/job-store',
  'test/power-cuts/power-cuts',
  'test/simulation/main',
  ...Object.entries(slowSimulations).flatMap(([folder, names]) =>
    names.map(name => `test/simulation/${folder}/${name}`),
  ),
].map(name => `${name}.test.ts`)

/** Every test file. Those of the examples are run by tests of their own. */
export function testFiles(): string[] {
  return filesBelow(['bench', 'packages', 'scripts', 'test'], ['.test.ts'])
}

/** Whether the file's tests run in real time, with real clients and processes. */
export function isIntegration(path: string): boolean {
  return /^test\/(?:integration|compatibility)\//.test(path)
}

export function tierOf(path: string): Tier {
  const isLong = isIntegration(path) ? !core.includes(path) : slow.includes(path)
  return isLong ? 'long' : 'short'
}
