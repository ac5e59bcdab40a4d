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
  'security/acls',
  'storage/compaction',
  'storage/retention',
].map(name => `test/integration/${name}.test.ts`)

/** These need another program, or more than 5 CPU seconds. Each simulation keeps its main file. */
export const slow: readonly string[] = [
  'packages/base/src/node/compiled-code',
  'packages/broker/src/storage/engine/flush',
  'packages/console/src/server/subscriptions',
  'packages/raft/src/explore',
  'packages/raft/src/mutants',
  'packages/testing/src/test-cluster/snapshots',
  'scripts/alerts',
  'scripts/api-reference',
  'scripts/package-runtime',
  'test/chaos/host-faults',
  'test/fuzz/fuzz',
  'test/power-cuts/power-cuts',
  ...[
    ...['explain/explain', 'groups/new-partitions', 'groups/recreated-topics'],
    ...['shrinking/regressions', 'brokers/wrong-clock'],
    ...['reads/replays', 'jobs/upgrade', 'jobs/upgrade-load', 'tier/damage', 'tier/faults'],
    ...[
      'copies/self-restore',
      'aim/bugs',
      'aim/real-calls',
      'aim/reports',
      'elastic/alerts',
      'rebalances/patterns',
      'subscriptions/simulation',
    ],
    ...['queue/store/connections', 'queue/adding/enqueue-full-disk', 'queue/store/faults'],
    ...['queue/store/names', 'queue/store/restarts', 'queue/steps/steps', 'queue/finding/stuck'],
  ].map(name => `test/simulation/${name}`),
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
