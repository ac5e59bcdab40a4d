// Tests the faults that a program can inject into its cluster in every mode, and how a client
// tolerates them.

import { present } from '@klamm/base'
import { type Admin, Kafka, string } from '@klamm/client'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

for (const mode of ['inline', 'worker', 'process'] as const) {
  test(`${mode}: loses no record to errors, full disks, packet loss or an isolated broker`, async () => {
    await using cluster = await testCluster({ mode, durability: 'memory' })
    const kafka = cluster.client()
    await using admin = kafka.admin()
    await admin.createTopics({ topics: ['t', 'full'].map(topic => ({ topic, numPartitions: 1 })) })
    await using producer = kafka.producer({ value: string() })
    const send = (value: string) => producer.send({ topic: 't', messages: [{ value }] })

    await cluster.faults.answer({ api: 'Produce', error: 'NOT_ENOUGH_REPLICAS', times: 2 })
    await send('refused twice')
    await cluster.faults.answer({ api: 'Produce', loses: 'answer', times: 1 })
    await send('stored, and nobody said so')
    await cluster.faults.heal()

    await cluster.faults.fillDisk()
    await using hasty = kafka.producer({ deliveryTimeoutMs: 500 })
    // Its own topic: the last retry may still be on its way when the disk has room again.
    const refused = hasty.send({ topic: 'full', messages: [{ value: 'without room' }] })
    await expect(refused).rejects.toThrow('the disk of the broker is full')
    expect(await admin.fetchTopicOffsets('full')).toEqual([expect.objectContaining({ high: 0 })])
    await cluster.faults.heal()
    const lossy = await cluster.faults.drop({ share: 0.2 })
    await send('through a lossy network')
    await lossy.heal()

    const { leaderId } = await partitionOf(admin)
    const fault = await cluster.faults.isolate(leaderId)
    // The isolated broker would still report itself as the leader, so query the others.
    const others = cluster.brokers.filter(({ brokerId }) => brokerId !== leaderId)
    const elsewhere = new Kafka({ brokers: others.map(({ host, port }) => `${host}:${port}`) })
    await using observer = elsewhere.admin()
    const isReplaced = async () => (await partitionOf(observer)).leaderId !== leaderId || undefined
    await eventually(isReplaced, 'another leader')
    await send('while the leader is cut off')
    await fault.heal()
    const isWhole = async () => (await partitionOf(observer)).isr.length === 3 || undefined
    await eventually(isWhole, 'all replicas in sync')

    await using consumer = kafka.consumer({
      groupId: 'g',
      topics: ['t'],
      fromBeginning: true,
      value: string(),
    })
    const seen: unknown[] = []
    for await (const { value } of consumer.messages()) {
      seen.push(value)
      if (seen.length === 4) break
    }
    expect(seen).toEqual([
      'refused twice',
      'stored, and nobody said so',
      'through a lossy network',
      'while the leader is cut off',
    ])
    // No record is duplicated.
    expect(await admin.fetchTopicOffsets('t')).toEqual([expect.objectContaining({ high: 4 })])
  })
}

async function partitionOf(admin: Admin) {
  const [topic] = await admin.describeTopics(['t'])
  return present(topic?.partitions[0], 'the topic has a partition')
}

test('moveLeader() moves a partition leader, and moveCoordinator() a group coordinator', async () => {
  await using cluster = await testCluster({ mode: 'inline' })
  const kafka = cluster.client()
  await using admin = kafka.admin()
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: 1, replicationFactor: 2 }] })
  const { replicas } = await partitionOf(admin)
  const outsider = present(
    cluster.brokerIds.find(id => !replicas.includes(id)),
    'one of the three brokers must have no replica',
  )
  await cluster.faults.moveLeader({ topic: 't', to: outsider })
  expect(await partitionOf(admin)).toMatchObject({ leaderId: outsider })
  expect((await partitionOf(admin)).replicas).toHaveLength(2)

  await using consumer = kafka.consumer({ groupId: 'g', topics: ['t'] })
  await consumer.joined()
  for (const to of cluster.brokerIds) {
    await cluster.faults.moveCoordinator({ groupId: 'g', to })
    const [group] = await admin.describeGroups(['g'])
    expect(group).toMatchObject({ groupId: 'g', state: 'Stable' })
  }
  await expect(cluster.faults.moveLeader({ topic: 't', partition: 7, to: 1 })).rejects.toThrow(
    't has no partition 7',
  )
})
