// Members that have left, or have exited with the process that embeds the cluster, do not block
// their group. The session timeout is longer than the tests, so no test can pass because a session
// expired.

import { once } from 'node:events'
import { fork, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { type Cluster, startCluster } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { bundledApplication } from '../package/bundled.ts'

const config = { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 1 }
const session = { sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000 }
const member = { topics: ['jobs'], heartbeatIntervalMs: 500, ...session }

async function memberIds(cluster: Cluster, groupId: string): Promise<string[]> {
  await using admin = cluster.client().admin()
  const [group] = await admin.describeGroups([groupId])
  return group?.members.map(({ memberId }) => memberId) ?? []
}

test.each(['stop', 'kill'] as const)(
  'a member that left does not reappear after a %s of the coordinator',
  async end => {
    await using cluster = await startCluster({ mode: 'inline', config })
    await cluster.ready()
    await using admin = cluster.client().admin()
    await admin.createTopics({ topics: [{ topic: 'jobs', numPartitions: 2 }] })
    await using staying = cluster.client().consumer({ ...member, groupId: 'g' })
    await using leaving = cluster.client().consumer({ ...member, groupId: 'g' })
    await Promise.all([staying.joined(), leaving.joined()])
    await cluster.faults.moveCoordinator({ groupId: 'g', to: 3 })
    await eventually(async () => leaving.assignment()[0], 'a partition for the second member')
    await leaving.close()
    await cluster[end](3)
    await eventually(async () => staying.assignment()[1], 'both partitions for the first member')
  },
)

test.each(['inline', 'worker', 'process'] as const)(
  'removes the in-process members of a service after kill -9, in mode %s',
  async mode => {
    const spec = { mode, zones: 1, dataDirectory: temporaryDirectory(), config }
    const options = { ...member, groupId: 'g' }
    for (let run = 0; run < 2; run++) {
      const service = fork(new URL('../embedding-service.ts', import.meta.url), [
        JSON.stringify({ application: bundledApplication, spec, options }),
      ])
      const exited = once(service, 'exit')
      const [assigned] = await Promise.race([once(service, 'message'), exited])
      expect(assigned).toEqual([{ topic: 'jobs', partition: 0 }])
      service.kill('SIGKILL')
      await exited
    }
  },
)

test('in-process members survive a broker restart, and TCP members a cluster restart', async () => {
  const spec = { mode: 'inline', zones: 1, dataDirectory: temporaryDirectory(), config } as const
  await using first = await startCluster(spec)
  await first.ready()
  await using inProcess = first.client().consumer({ ...member, groupId: 'in-process' })
  await using remote = new Kafka({ brokers: first.bootstrapServers }).consumer({
    ...member,
    groupId: 'remote',
  })
  await Promise.all([inProcess.joined(), remote.joined()])
  const before = await Promise.all([memberIds(first, 'in-process'), memberIds(first, 'remote')])
  expect(before.flat()).toHaveLength(2)
  await first.kill(1)
  await first.restart(1)
  expect(await memberIds(first, 'in-process')).toEqual(before[0])
  await inProcess.close()
  await first.close()
  await remote.close({ timeoutMs: 0 })
  await using second = await startCluster(spec)
  await second.ready()
  expect(await memberIds(second, 'remote')).toEqual(before[1])
})
