import { expect, test } from 'vitest'
import { startTestCluster } from './test-cluster.ts'

const ofKafka3 = {
  'message.downconversion.enable': 'false',
  'message.format.version': '3.0-IV1',
  'message.timestamp.difference.max.ms': '60000',
  'segment.bytes': '1024',
}

test.each([
  ['2.8.1', {}],
  ['3.8.x', { 'metadata.version': 20 }],
  [
    '4.2.x.kraft',
    { 'metadata.version': 25, 'group.version': 1, 'transaction.version': 2, 'share.version': 1 },
  ],
])(
  'a cluster of Kafka %s has its features, and runs transactions and groups',
  async (kafkaVersion, levels) => {
    await using cluster = await startTestCluster({ kafkaVersion, topics: { t: {} } })
    const kafka = cluster.client({ logger: 'silent' })
    const features = await kafka.admin().describeFeatures()
    expect(Object.fromEntries(features.map(({ name, level }) => [name, level]))).toEqual(levels)
    await kafka
      .producer({ transactionalId: 'x' })
      .transaction(tx => tx.enqueue({ topic: 't', value: 'a' }))
    const first = async (groupProtocol: 'classic' | 'consumer') => {
      await using consumer = kafka.consumer({
        groupId: groupProtocol,
        topics: ['t'],
        fromBeginning: true,
        groupProtocol,
      })
      for await (const { value } of consumer.messages()) return `${value}`
      return undefined
    }
    expect(await first('classic')).toBe('a')
    if ('group.version' in levels) expect(await first('consumer')).toBe('a')
    else await expect(first('consumer')).rejects.toThrow(/support/)
  },
)

test('Kafka 3 has its own topic configs, and no queues', async () => {
  await using cluster = await startTestCluster({
    zones: 1,
    kafkaVersion: '3.8',
    topics: { t: { configs: ofKafka3 } },
  })
  const kafka = cluster.client()
  const [topic] = await kafka.admin().describeConfigs({ resources: [{ type: 'topic', name: 't' }] })
  for (const [name, value] of Object.entries(ofKafka3))
    expect(topic?.configs.get(name)).toMatchObject({ value })
  const old = kafka.producer().send({ topic: 't', messages: [{ value: 'a', timestamp: 1 }] })
  await expect(old).rejects.toMatchObject({ code: 'INVALID_TIMESTAMP' })
  await expect(kafka.queue('q')).rejects.toThrow(/share/)
})

test('other clusters refuse those configs, and an unknown release is refused', async () => {
  await using cluster = await startTestCluster({ zones: 1 })
  for (const [name, value] of Object.entries(ofKafka3))
    await expect(cluster.seed({ t: { configs: { [name]: value } } })).rejects.toThrow(name)
  await expect(startTestCluster({ kafkaVersion: '3.10' })).rejects.toThrow('must be one of 2.8')
})
