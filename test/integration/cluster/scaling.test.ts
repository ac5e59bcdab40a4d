// Brokers are added and removed under load, without any client error.

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

const partitionCount = 12
const sendPauseMs = 50

test('scaling from three brokers and voters to five and back causes no error or loss', async () => {
  await using cluster = await testCluster({ mode: 'process' })
  const kafka = cluster.client()
  await using admin = kafka.admin()
  await admin.createTopics({ topics: [{ topic: 'ledger', numPartitions: partitionCount }] })
  await using producer = kafka.producer()
  const sent: string[] = []
  let isStopped = false
  const load = Array.from({ length: partitionCount }, async (_, partition) => {
    for (let i = 0; !isStopped; i++) {
      const value = `${partition}/${i}`
      await producer.send({ topic: 'ledger', messages: [{ partition, value }] })
      sent.push(value)
      await sleep(sendPauseMs)
    }
  })
  const holders = async (): Promise<Set<number>> => {
    const [topic] = await admin.describeTopics(['ledger'])
    return new Set(topic?.partitions.flatMap(({ replicas }) => replicas))
  }
  const voting = async (): Promise<number[]> => {
    const { voters } = await admin.describeQuorum()
    return voters.map(({ replicaId }) => replicaId).sort()
  }
  const scale = async (): Promise<void> => {
    expect([await cluster.addBroker(), await cluster.addBroker()]).toEqual([4, 5])
    expect(await holders()).toEqual(new Set([1, 2, 3, 4, 5]))
    await eventually(async () => ((await voting()).length === 5 ? true : undefined), 'five voters')
    // Remove one broker that was a leader and a voter from the start, and one that was added later.
    await cluster.removeBroker(1)
    await cluster.removeBroker(5)
    expect(await holders()).toEqual(new Set([2, 3, 4]))
  }
  try {
    await Promise.race([scale(), Promise.all(load)])
  } finally {
    isStopped = true
  }
  await Promise.all(load)
  expect(await voting()).toEqual([2, 3, 4])
  await using consumer = kafka.consumer({ topics: ['ledger'], fromBeginning: true, groupId: 'all' })
  const read = new Set<string>()
  for await (const { value } of consumer.messages()) {
    read.add(`${value}`)
    if (read.size === sent.length) break
  }
  expect(sent.filter(value => !read.has(value))).toEqual([])
})
