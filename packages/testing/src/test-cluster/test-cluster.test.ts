import { nodeClock } from '@klamm/base/node'
import { json } from '@klamm/client'
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { startTestCluster, useTestCluster } from './index.ts'
import { waitForZeroLag } from './waits.ts'

const patient = { timeoutMs: 50_000 }

describe('a shared test cluster', () => {
  const cluster = useTestCluster(
    {
      beforeAll: run => beforeAll(run, 60_000),
      afterAll,
      afterEach: run => afterEach(run, 60_000),
    },
    {
      topics: { orders: { numPartitions: 2, messages: [{ key: 'a', value: '1', partition: 1 }] } },
    },
  )
  const tooEarly = (() => {
    try {
      return cluster.bootstrapServers
    } catch (error) {
      return error
    }
  })()

  test('cannot be used outside a test', () => {
    expect(String(tooEarly)).toContain('cannot use cluster.bootstrapServers')
  })

  test('starts with its topics and records', async () => {
    const found = await cluster.waitForRecords('orders', patient)
    expect(found).toMatchObject([{ partition: 1, key: 'a', value: '1' }])
  })

  test('waits for matching records of a topic that does not exist yet', async () => {
    const topic = cluster.uniqueName()
    const where = ({ value }: { value: number | null }) => value !== 1
    const found = cluster.waitForRecords(topic, {
      ...patient,
      count: 2,
      value: json<number>(),
      where,
    })
    await cluster.seed({ [topic]: { messages: ['1', '2', '3', '4'] } })
    expect((await found).map(({ value }) => value)).toEqual([2, 3])
  })

  test('awaits an async filter, but not beyond the timeout', async () => {
    const topic = cluster.uniqueName()
    await cluster.seed({ [topic]: { messages: ['a', 'b'] } })
    const where = async ({ value }: { value: string | null }) => value === 'b'
    const found = await cluster.waitForRecords(topic, { ...patient, where })
    expect(found).toMatchObject([{ value: 'b' }])
    const hanging = { timeoutMs: 500, where: () => new Promise<boolean>(() => {}) }
    await expect(cluster.waitForRecords(topic, hanging)).rejects.toThrow('timed out')
  })

  test('a timeout error names the condition that was awaited', async () => {
    await expect(cluster.waitForRecords('missing', { timeoutMs: 50 })).rejects.toThrow(
      "timed out after 50 ms waiting for 1 record(s) in topic 'missing': found 0",
    )
    await expect(cluster.waitForZeroLag('idle', 'orders', { timeoutMs: 500 })).rejects.toThrow(
      /group 'idle' to have no lag: (orders-1 has no committed offset \(end offset 1|the offsets)/,
    )
  })

  test('zero lag is reached only after the last record is handled', async () => {
    const [topic, groupId] = [cluster.uniqueName(), cluster.uniqueName()]
    await cluster.seed({ [topic]: { messages: ['a', 'b'] } })
    const events: string[] = []
    const noLag = cluster
      .waitForZeroLag(groupId, [topic], patient)
      .then(() => events.push('no lag'))
    await using consumer = cluster
      .client()
      .consumer({ groupId, topics: [topic], fromBeginning: true })
    const running = consumer.run({ eachMessage: ({ value }) => events.push(`${value}`) })
    await noLag
    expect(events).toEqual(['a', 'b', 'no lag'])
    await consumer.stop()
    await running
  })

  test('a group that has read nothing never reaches zero lag', async () => {
    const [topic, groupId] = [cluster.uniqueName(), cluster.uniqueName()]
    const wait = () => cluster.waitForZeroLag(groupId, topic, { timeoutMs: 2_000 })
    await cluster.seed({ [topic]: { numPartitions: 2 } })
    await expect(wait()).rejects.toThrow('the topics have no records')
    await cluster.seed({ [topic]: { messages: ['a', 'b'] } })
    await using consumer = cluster.client().consumer({ groupId, topics: [topic] })
    void consumer.run({ eachMessage() {} })
    await consumer.joined()
    await expect(wait()).rejects.toThrow('set fromBeginning')
    await cluster.seed({ [topic]: { messages: ['c'] } })
    await cluster.waitForZeroLag(groupId, topic, patient)
  })

  test('a group must have read from each topic that has records', async () => {
    const [groupId, skipped, read, empty] = ['each-topic', 'skipped', 'read', 'empty']
    await cluster.seed({ [skipped]: { messages: ['a'] }, [read]: {}, [empty]: {} })
    const topics = [skipped, read, empty]
    await using consumer = cluster.client().consumer({ groupId, topics, autoCommitIntervalMs: 50 })
    void consumer.run({ eachMessage() {} })
    await consumer.joined()
    await cluster.seed({ [read]: { messages: ['b'] } })
    await cluster.waitForZeroLag(groupId, [read, empty], patient)
    const waiting = cluster.waitForZeroLag(groupId, topics, { timeoutMs: 2_000 })
    await expect(waiting).rejects.toThrow('it has read nothing of skipped,')
  })

  test('a group does not catch up with a misspelt topic', async () => {
    const groupId = cluster.uniqueName()
    await using consumer = cluster.client().consumer({ groupId, topics: ['odrers'] })
    await expect(consumer.caughtUp()).rejects.toThrow('topic odrers does not exist')
  })

  test('aborted records and transaction markers count neither as records nor as lag', async () => {
    const [topic, groupId] = [cluster.uniqueName(), cluster.uniqueName()]
    await cluster.seed({ [topic]: { messages: ['plain'] } })
    await using producer = cluster.client().producer({ transactionalId: topic })
    const aborted = await producer.beginTransaction()
    await aborted.send({ topic, messages: [{ value: 'aborted' }] })
    await aborted.abort()
    await using admin = cluster.client().admin()
    await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: 1 }] })
    await cluster.waitForZeroLag(groupId, topic, patient)
    await producer.transaction(tx => tx.send({ topic, messages: [{ value: 'committed' }] }))
    const found = await cluster.waitForRecords(topic, { ...patient, count: 2 })
    expect(found.map(({ value }) => value)).toEqual(['plain', 'committed'])
    await expect(cluster.waitForZeroLag(groupId, topic, { timeoutMs: 300 })).rejects.toThrow(
      'timed out',
    )
  })

  test('waitForZeroLag() notices the last commit when many partitions end in a marker', async () => {
    const [topic, groupId] = [cluster.uniqueName(), cluster.uniqueName()]
    await cluster.seed({ [topic]: { numPartitions: 6 } })
    const messages = [0, 1, 2, 3, 4, 5].map(partition => ({ partition, value: 'a', offset: 1 }))
    await using producer = cluster.client().producer({ transactionalId: topic })
    await producer.transaction(tx => tx.send({ topic, messages }))
    await cluster.waitForRecords(topic, { ...patient, count: 6 })
    await using admin = cluster.client().admin()
    await admin.setOffsets({ groupId, topic, partitions: messages.slice(0, 5) })
    // The last partition is committed between the first two polls.
    const sleep = vi.fn(async () => {
      await admin.setOffsets({ groupId, topic, partitions: messages })
      if (sleep.mock.calls.length > 1) throw new Error('the commit was not noticed')
    })
    await waitForZeroLag(cluster.client(), { ...nodeClock, sleep }, groupId, topic, patient)
    expect(sleep).toHaveBeenCalledOnce()
  })

  test('a test may leave faults and stopped brokers behind', async () => {
    await cluster.faults.answer({ api: 'Produce', error: 'INVALID_RECORD' })
    await expect(cluster.seed({ orders: { messages: ['x'] } })).rejects.toThrow()
    await cluster.kill(1)
    await cluster.kill(2)
  })

  test('the next test finds the cluster healed', async () => {
    expect(cluster.brokers).toHaveLength(3)
    await cluster.seed({ orders: { messages: ['y'] } })
  })

  test('bad arguments are rejected', async () => {
    await expect(cluster.seed({ t: { partitions: 3 } } as never)).rejects.toThrow(
      /topics.t: Unrecognized key: "partitions"/,
    )
    await expect(cluster.waitForZeroLag('g', [])).rejects.toThrow('topics must be a string')
    await expect(cluster.waitForZeroLag('g', 'missing', patient)).rejects.toThrow('missing')
    await expect(cluster.waitForRecords('orders', { count: 0 })).rejects.toThrow('count must be')
    expect(() => useTestCluster({ beforeAll } as never)).toThrow('got { beforeAll }')
  })
})

test('waitForRecords() rejects when the cluster closes', async () => {
  const cluster = await startTestCluster({ zones: 1, topics: { empty: {} } })
  const waiting = expect(cluster.waitForRecords('empty', patient)).rejects.toThrow('closed')
  await cluster.close()
  await waiting
})
