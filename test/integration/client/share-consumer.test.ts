// The share consumer against Klamm. The scenarios also run against any other cluster:
// `npm run suite -- interop:kafka --bootstrap HOST:PORT`.

import { afterAll, expect, test } from 'vitest'
import { Site } from '../interop/site.ts'
import { shareCellsOf } from '../interop/table.ts'
import { testCluster } from '../test-cluster.ts'

const cluster = await testCluster({
  mode: 'inline',
  durability: 'memory',
  config: {
    'transaction.state.log.num.partitions': 1,
    'group.share.min.record.lock.duration.ms': 1_000,
  },
})
const site = new Site(cluster.bootstrapServers)

afterAll(async () => {
  await site[Symbol.asyncDispose]()
  await cluster.close()
})

test.concurrent.for(shareCellsOf(site))('$behaviour', async ({ run }) => {
  expect(await run()).toBeUndefined()
})
