import { expect, test } from 'vitest'
import { folderOrder } from './folder-order.ts'
import { importsOf, layerProblems } from './layers.ts'
import { readFile } from './repository.ts'

function problemOf(path: string, specifier: string): string | undefined {
  return layerProblems(path, `import { a } from '${specifier}'\n`)[0]?.message
}

test('finds every form of import and nothing else', () => {
  const text = [
    "import a from 'one'",
    "import type { b } from 'two'",
    "import {\n  c,\n  d,\n} from 'three'",
    "import 'four'",
    "export * from 'five'",
    "export { e } from 'six'",
    "const f = await import('seven')",
    "const g = require('eight')",
    "type H = import('nine').H",
    "// import x from 'comment'",
    'const text = "import x from \'string\'"',
    "const bytes = Buffer.from('call')",
    "const from = 'name'",
  ].join('\n')
  expect(importsOf('x.ts', text).map(({ specifier }) => specifier)).toEqual([
    'one',
    'two',
    'three',
    'four',
    'five',
    'six',
    'seven',
    'eight',
    'nine',
  ])
})

for (const text of [
  "export { a, b } from 'one'",
  "export type * as a from 'one'",
  "export {} from 'one'",
  "import { a } from 'one'\nexport { a }",
  "import a = require('one')",
  "require.resolve('one')",
  "import /* lazy */ ('one')",
  "type A = typeof import('one')",
]) {
  test(`finds exactly one import in ${JSON.stringify(text)}`, () => {
    expect(importsOf('x.ts', text)).toEqual([{ specifier: 'one', line: 1 }])
  })
}

test('a violation is reported at the line of its specifier', () => {
  const text = "// One.\n\nimport {\n  a,\n} from '@klamm/broker'\n"
  expect(layerProblems('packages/base/src/node/x.ts', text)).toMatchObject([{ line: 5 }])
})

const replica = 'packages/broker/src/partition/core/leader.ts'
const metadata = 'packages/broker/src/metadata/image/image.ts'

const refused = [
  // A package may import only from lower layers.
  ['packages/base/src/env/clock.ts', '@klamm/protocol'],
  ['packages/protocol/src/reader.ts', '@klamm/raft'],
  ['packages/raft/src/codec.ts', '@klamm/protocol'],
  ['packages/broker/src/server/broker.ts', '@klamm/cluster'],
  ['packages/broker/src/server/broker.ts', '@klamm/client'],
  ['packages/client/src/producer.ts', '@klamm/broker'],
  ['packages/cluster/src/cluster.ts', '@klamm/cli'],
  ['packages/sim/src/network.ts', '@klamm/broker'],
  ['packages/broker/src/server/broker.ts', '@klamm/sim'],
  ['packages/newcomer/src/index.ts', '@klamm/base'],
  ['packages/broker/src/server/broker.ts', '../../../base/src/heap.ts'],
  ['packages/broker/src/broker.test.ts', '../../protocol/src/reader.ts'],
  // Examples are standalone applications.
  ['examples/embedded/main.ts', '@klamm/broker'],
  ['examples/embedded/main.ts', '@klamm/client'],
  ['examples/embedded/main.ts', '../background-tasks/stop-signal.ts'],
  ['test/integration/examples/examples.test.ts', '../../../examples/embedded/main.ts'],
  ['packages/broker/src/server/broker.ts', '../../../test/simulation/checkers/checkers.ts'],
  ['packages/broker/src/server/broker.ts', '@klamm/bench'],
  ['scripts/check.ts', '../bench/src/main.ts'],
  // Pure code imports only pure code.
  [replica, '@klamm/base/env'],
  [replica, '@klamm/base/testing'],
  [replica, '@klamm/protocol'],
  [replica, '@klamm/raft'],
  [replica, 'msgpackr'],
  [replica, 'node:buffer'],
  [replica, '../partition.ts'],
  [metadata, '../../log/core/batch.ts'],
  ['packages/broker/src/config/definition.ts', '../metadata/index.ts'],
  ['packages/base/src/heap.ts', './env/clock.ts'],
  ['packages/base/src/heap.ts', 'node:buffer'],
  ['packages/raft/src/log.ts', '@klamm/base/env'],
  ['packages/raft/src/log.ts', 'node:buffer'],
  // Only listed files import `node:*` or lmdb.
  ['packages/broker/src/network/listener.ts', 'node:net'],
  ['packages/broker/src/storage/segments/segment-store.ts', 'lmdb'],
  ['packages/broker/src/log/log-manager.ts', 'node:fs'],
  ['packages/protocol/src/records/snappy.ts', 'node:zlib'],
  ['packages/protocol/src/reader.ts', 'node:crypto'],
  ['packages/cluster/src/plan.ts', 'node:fs'],
  ['packages/sim/src/disk.ts', 'node:fs'],
  ['packages/client/src/producer.ts', 'node:timers/promises'],
] as const
for (const [path, specifier] of refused) {
  test(`rejected: ${specifier} in ${path}`, () => {
    expect(problemOf(path, specifier)).toBeTypeOf('string')
  })
}

const allowed = [
  ['packages/protocol/src/compile.ts', '@klamm/base'],
  ['packages/broker/src/server/broker.ts', '@klamm/raft'],
  ['packages/client/src/producer.ts', '@klamm/protocol'],
  ['packages/cluster/src/launch/launch-worker.ts', '@klamm/broker'],
  ['packages/cluster/src/launch/launch-worker.ts', 'node:worker_threads'],
  ['packages/cli/src/commands/start.ts', '@klamm/cluster'],
  ['packages/cli/src/commands/start.ts', 'node:process'],
  ['packages/sim/src/network.ts', '@klamm/protocol'],
  ['packages/broker/src/broker.test.ts', '@klamm/sim'],
  ['packages/broker/src/server/broker.ts', '../log/replica-log.ts'],
  ['test/simulation/cluster.ts', '../../packages/broker/src/server/broker.ts'],
  ['bench/src/main.ts', '@klamm/broker'],
  ['scripts/compare-protocol.ts', '../packages/protocol/src/api-keys.ts'],
  [replica, '@klamm/base'],
  [replica, '@klamm/protocol/errors'],
  [replica, '@klamm/protocol/batch-header'],
  [replica, './isr-state.ts'],
  [replica, '../../log/core/epoch-cache.ts'],
  ['packages/broker/src/partition/core/leader.test.ts', 'node:fs'],
  ['packages/broker/src/partition/core/testing/toy.ts', '@klamm/base/testing'],
  [metadata, '../records/records.ts'],
  [metadata, '../../config/definition.ts'],
  ['packages/base/src/heap.ts', './assert.ts'],
  ['packages/raft/src/codec.ts', 'msgpackr'],
  ['packages/base/src/node/tcp.ts', 'node:net'],
  ['packages/protocol/src/records/compression.ts', 'node:zlib'],
  ['packages/protocol/src/reader.ts', 'node:buffer'],
  ['packages/broker/src/storage/engine/lmdb-database.ts', 'lmdb'],
  ['packages/broker/src/storage/engine/data-directory.ts', 'node:fs'],
] as const
for (const [path, specifier] of allowed) {
  test(`allowed: ${specifier} in ${path}`, () => {
    expect(problemOf(path, specifier)).toBeUndefined()
  })
}

test("the console's UI imports only the types of the API from the server", () => {
  const path = 'packages/console/ui/screens/overview.tsx'
  for (const allowed of ['../../src/api/overview.ts', '../lib/api.ts', 'preact/hooks']) {
    expect(problemOf(path, allowed)).toBeUndefined()
  }
  for (const refused of ['../../src/server/paging.ts', '@klamm/client']) {
    expect(problemOf(path, refused)).toContain('only src/api')
  }
})

test.each([
  ['broker/src/storage/broker-stores.ts', '../server/broker-options.ts', 'storage must not import'],
  ['broker/src/network/listener.ts', '../request/handler.ts', 'network must not import request'],
  ['client/src/consumer/consumer.ts', '../producer/producer.ts', 'consumer must not import'],
  ['client/src/diagnostics.ts', './consumer/message.ts', 'diagnostics.ts must not import'],
  ['client/src/network/brokers.ts', '../core.ts', 'network must not import core.ts'],
  ['cluster/src/launch/run-thread.ts', '../service/host-launch.ts', 'launch must not import'],
  ['provision/src/plan/settings.ts', '../spec.ts', 'plan must not import spec.ts'],
  ['msk/src/server/app.ts', '../index.ts', 'server must not import index.ts'],
  ['console/ui/lib/api.ts', '../screens/overview.tsx', 'lib must not import screens'],
  ['broker/src/jobs/rules/a.ts', '../bullmq/core/fields.ts', 'rules must not import bullmq'],
  ['broker/src/jobs/table/core/a.ts', '../../state/job.ts', 'table must not import state'],
  ['broker/src/jobs/serving/a.ts', '../../share/limits.ts', 'only the adapters'],
  ['broker/src/jobs/serving/a.ts', '../../apis/jobs.ts', 'jobs must not import apis'],
  ['client/src/queue/adding/a.ts', '../finding/a.ts', 'adding must not import finding'],
  ['client/src/queue/working/threads/a.ts', '../../queue.ts', 'working must not import queue.ts'],
  ['client/src/queue/finding/a.ts', '../apache-kafka/a.ts', 'finding must not import apache-kafka'],
  ['client/src/queue/finding/a.ts', '../store-queue.ts', 'finding must not import store-queue'],
  ['client/src/queue/queues.ts', './apache-kafka/a.ts', 'backend for Apache Kafka'],
  ['client/src/internal.ts', './queue/apache-kafka/events/a.ts', 'backend for Apache Kafka'],
  ['client/src/bullmq/a.ts', '../queue/apache-kafka/a.ts', 'backend for Apache Kafka'],
  ['broker/src/newcomer/a.ts', '../limits.ts', 'add newcomer'],
  ['sim/src/index.ts', './newcomer/a.ts', 'add newcomer'],
])('a type import against the order of folders is rejected: %s', (path, specifier, message) => {
  const problems = layerProblems(`packages/${path}`, `import type { A } from '${specifier}'\n`)
  expect(problems).toMatchObject([{ message: expect.stringContaining(message) }])
})

test.each(['Broker', 'Job stores', 'Client', 'Queues', 'Node', 'Cluster', 'Console'])(
  'ARCHITECTURE.md lists the folders in their order: %s',
  title => {
    const section = readFile('ARCHITECTURE.md').split(`\n### ${title}\n`)[1]?.split('\n#')[0] ?? ''
    const listed = [...section.matchAll(/^\| `([\w-]+)\/`/gm)].map(([, name]) => name)
    const nested = { 'Job stores': 'broker/src/jobs', Queues: 'client/src/queue' }[title]
    const directory = nested ?? `${title.toLowerCase()}/src`
    const entries = folderOrder[directory]?.split(/\s+/)
    expect(listed.filter(name => name !== 'testing')).toEqual(
      entries?.filter(name => !name.endsWith('.ts')),
    )
  },
)
