// The share consumer against Klamm. The scenarios also run against any other cluster:
// `npm run suite -- interop:kafka --bootstrap HOST:PORT`.

import { afterAll, expect, test } from 'vitest'
import { timedShareScenarios } from '../interop/share-scenarios.ts'
import { Site } from '../interop/site.ts'
import { shareCellsOf } from '../interop/table.ts'
import { testCluster } from '../test-cluster.ts'

const cluster = await testCluster({
  mode: 'inline',
  durability: 'memory',
  config: { 'transaction.state.log.num.partitions': 1 },
})
const site = new Site(cluster.bootstrapServers)

afterAll(async () => {
  await site[Symbol.asyncDispose]()
  await cluster.close()
})

// The others are in test/simulation/clients/share-locks.test.ts.
const cells = shareCellsOf(site).filter(({ behaviour }) => !(behaviour in timedShareScenarios))

test.concurrent.for(cells)('$behaviour', async ({ run }) => {
  expect(await run()).toBeUndefined()
})
