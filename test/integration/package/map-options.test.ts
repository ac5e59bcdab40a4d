// A Map has no properties, so a call that reads an object of names and values must refuse one.

import { startCluster } from 'klamm'
import { simulate } from 'klamm/simulation'
import { checkHandler, findBugs, startTestCluster } from 'klamm/testing'
import { expect, test } from 'vitest'

const map = new Map([['retention.ms', '1000']]) as never
const idle = async (): Promise<void> => {}

test.each<[string, () => unknown]>([
  ['startCluster', () => startCluster({ config: map })],
  ['startTestCluster', () => startTestCluster({ config: map })],
  ['simulate', () => simulate({ config: map }, idle)],
  ['findBugs', () => findBugs({ command: 'true', act: idle, check: idle, env: map })],
  ['checkHandler', () => checkHandler(idle, { signals: map } as never)],
])('%s refuses a Map', async (_, call) => {
  await expect(async () => call()).rejects.toThrow(/Map/)
})

test('the admin refuses a Map of configs or limits', async () => {
  await using cluster = await startTestCluster({ zones: 1, topics: { t: {} } })
  await using admin = cluster.client().admin()
  const refusal = { code: 'ERR_INVALID_ARGUMENT', message: expect.stringContaining('got a Map') }
  const results = await Promise.allSettled([
    admin.createTopics({ topics: [{ topic: 'u', configs: map }] }),
    admin.alterConfigs({ resources: [{ type: 'topic', name: 't', configs: map }] }),
    admin.alterQuotas({ quotas: [{ entity: { user: 'u' }, limits: map }] }),
  ])
  expect(results).toMatchObject(Array(3).fill({ reason: refusal }))
  await expect(cluster.seed(map)).rejects.toThrow(/Map/)
  await expect(cluster.seed({ u: { configs: map } })).rejects.toThrow(/Map/)
})
