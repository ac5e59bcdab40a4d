// A cluster of an earlier release, started with today's package and no other change.

import { join } from 'node:path'
import { startCluster } from '@klamm/cluster'
import { expect, test, vi } from 'vitest'
import { testConsole } from '../../packages/console/src/server/testing/test-console.ts'
import { klamm } from '../integration/klamm-command.ts'
import { clusterSpec } from './contents.ts'
import { unpack } from './release-files.ts'

test('the lagging level is reported until it is raised, and an open queue follows', async () => {
  const directory = unpack('0.3.0')
  const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} }
  await using cluster = await startCluster({
    ...clusterSpec(join(directory, 'fsync'), 'os'),
    config: { 'super.users': 'User:ANONYMOUS' },
    users: [],
    mode: 'inline',
    logger,
    logLevel: 'warn',
  })
  await cluster.ready()
  await using web = await testConsole({ cluster, login: false })
  await cluster.serveMetrics(0)
  const command = ['cluster', 'health', '--format', 'json', '-b', cluster.bootstrapServers.join()]
  const healths = async (): Promise<{ warnings?: string[] }[]> => [
    JSON.parse((await klamm(...command, '--page', `${cluster.metricsUrl}/healthz`)).out),
    (await (await fetch(new URL('/healthz', cluster.metricsUrl))).json()) as object,
    (await web.get('/overview')).health,
  ]
  const warning = expect.stringMatching(/klamm.version is 4 of \d+.*klamm cluster upgrade/)
  await expect
    .poll(healths)
    .toMatchObject(Array(3).fill({ status: 'healthy', warnings: [warning] }))
  expect(logger.warn.mock.calls.flat()).toContainEqual(warning)

  const queue = await cluster.client().queue<number>('following', { partitions: 3 })
  const runs: number[] = []
  queue.worker(({ data }) => void runs.push(data))
  const debounced = () => queue.add('a', -1, { jobId: 'debounced', debounce: { wait: 1 } })
  await expect(debounced()).rejects.toThrow('needs klamm.version 5')
  const configs = { 'klamm.upgrade.after.ms': 100 }
  await using admin = cluster.client().admin()
  await admin.alterConfigs({ resources: [{ type: 'broker', name: '', configs }] })
  let count = 0
  // Calls are under way when the queue learns of the level.
  await expect
    .poll(async () => {
      await queue.add('a', count, { jobId: `job ${count}`, group: `${count++}` })
      return await debounced()
    })
    .toBeDefined()
  const expected = Array.from({ length: count + 1 }, (_, i) => i - 1)
  await expect.poll(() => runs.toSorted((a, b) => a - b)).toEqual(expected)
  await expect.poll(async () => (await healths()).flatMap(each => each.warnings ?? [])).toEqual([])
})
