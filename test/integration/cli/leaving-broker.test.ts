// Tests decommissioning brokers with the klamm command.

import { expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

test('removes a broker only if it is stopped and is not the sole replica of any partition', async () => {
  await using cluster = await testCluster({ durability: 'memory', zones: 4, metricsPort: 0 })
  const run = (...args: string[]) => klamm('-b', cluster.bootstrapServers[0] ?? '', ...args)
  await using admin = cluster.client().admin()
  const on = (topic: string, ...replicas: number[]) => {
    return { topic, replicaAssignment: [{ partition: 0, replicas }] }
  }
  await admin.createTopics({ topics: [on('shared', 4, 1, 2), on('lonely', 4)] })
  const early = await run('broker', 'remove', '4')
  expect(early).toMatchObject({ code: 1, err: expect.stringContaining('stop it first') })
  await cluster.stop(4)
  const refused = await run('broker', 'remove', '4')
  expect(refused).toMatchObject({
    code: 1,
    err: expect.stringContaining('lonely-0 could not be reassigned'),
  })
  const [shared] = await admin.describeTopics(['shared'])
  expect(shared?.partitions[0]?.replicas.toSorted()).toEqual([1, 2, 3])
  expect((await run('topic', 'delete', 'lonely', '--yes')).code).toBe(0)
  expect((await run('broker', 'remove', '4')).code).toBe(0)
  const page = ['--page', `${cluster.metricsUrl}/healthz`]
  expect((await run('cluster', 'health', '--wait', ...page)).code).toBe(0)
  const { voters } = await admin.describeQuorum()
  expect(voters.map(({ replicaId }) => replicaId).toSorted()).toEqual([1, 2, 3])
  expect((await run('broker', 'remove', '4')).code).toBe(3)
})
