// Runs every behaviour of every client against a cluster in every mode.
// `npm run suite -- interop:kafka --bootstrap HOST:PORT` runs them against any cluster.

import type { ClusterMode } from '@klamm/cluster'
import { afterAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { clients } from './clients.ts'
import { isKcatInstalled } from './kcat.ts'
import { Site } from './site.ts'
import { cellsOf } from './table.ts'

const modes: readonly ClusterMode[] = ['inline', 'worker', 'process']

// The clusters start before the tests are defined, because the list depends on what the clients
// support. The tests run concurrently: they mostly wait.
const clusters = await Promise.all(
  modes.map(async mode => {
    const cluster = await testCluster({ mode })
    return { mode, cluster, site: new Site(cluster.bootstrapServers) }
  }),
)

afterAll(async () => {
  for (const { site, cluster } of clusters) {
    await site[Symbol.asyncDispose]()
    await cluster.close()
  }
})

const cells = clusters.flatMap(({ mode, site }) => {
  const opened = [...clients.values()].map(open => open(site.brokers))
  return cellsOf(site, opened).map(cell => ({ ...cell, mode }))
})

test.concurrent.for(cells)('$mode, $client: $behaviour', async (cell, { skip }) => {
  const { client, run } = cell
  skip(client === 'kcat' && !isKcatInstalled, 'kcat is not installed')
  expect(await run()).toBeUndefined()
})
