import { nodeClock } from '@klamm/base/node'
import { Kafka } from '@klamm/client'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { startTestCluster, type TestCluster } from './index.ts'

const patient = { timeoutMs: 50_000 }
const topics = { orders: { numPartitions: 3, messages: [{ value: 'seeded', partition: 0 }] } }
const ignore = (): void => {}

async function valuesIn(cluster: TestCluster, topic: string): Promise<(string | null)[]> {
  await using admin = cluster.client().admin()
  const count = (await admin.fetchTopicOffsets(topic)).reduce((sum, { high }) => sum + high, 0)
  const records = await cluster.waitForRecords(topic, { ...patient, count })
  return records.map(({ value }) => value).sort()
}

describe('a cluster that is reset', () => {
  let cluster: TestCluster
  const admin = () => cluster.client().admin()
  beforeAll(async () => {
    cluster = await startTestCluster({ topics, logLevel: 'silent' })
  })
  beforeEach(() => cluster.reset())
  afterAll(() => cluster.close())

  test('has its seeded topics, and nothing that was written since', async () => {
    await cluster.seed({ orders: { messages: ['later'] }, other: {} })
    const partitions = [{ partition: 0, offset: 1 }]
    await admin().setOffsets({ groupId: 'billing', topic: 'orders', partitions })
    await cluster.reset()
    expect(await admin().listTopics()).toEqual(['orders'])
    expect(await admin().listGroups()).toEqual([])
    expect(await valuesIn(cluster, 'orders')).toEqual(['seeded'])
  })

  test('keeps its leaders and in-sync replicas, without an unclean election', async () => {
    const placement = async () => {
      const [orders] = await admin().describeTopics(['orders'])
      return orders?.partitions.map(({ leaderId, isr }) => ({ leaderId, isr }))
    }
    await cluster.faults.moveLeader({ topic: 'orders', partition: 0, to: 2 })
    await cluster.faults.moveLeader({ topic: 'orders', partition: 1, to: 2 })
    const [before, snapshot] = [await placement(), await cluster.snapshot()]
    await cluster.kill(2)
    await cluster.reset(snapshot)
    expect(await placement()).toEqual(before)
    const counts = (await cluster.metrics()).match(/^\w*unclean\w*.* \d+$/gim) ?? []
    expect(counts.map(line => line.split(' ').at(-1))).toEqual(['0', '0', '0'])
  })

  test('has the brokers of its snapshot, on their ports and without faults', async () => {
    const three = cluster.brokers
    await cluster.addBroker()
    const [four, snapshot] = [cluster.brokers, await cluster.snapshot()]
    await cluster.removeBroker(1)
    await cluster.faults.answer({ api: 'Produce', error: 'INVALID_RECORD' })
    await cluster.stop(2)
    await cluster.reset()
    expect(cluster.brokers).toEqual(three)
    expect((await admin().describeCluster()).brokers).toHaveLength(3)
    await cluster.seed({ orders: { messages: ['accepted'] } })
    await cluster.reset(snapshot)
    expect(cluster.brokers).toEqual(four)
    expect(await valuesIn(cluster, 'orders')).toEqual(['seeded'])
  })

  test('forgets reconfigure()', async () => {
    cluster.reconfigure({ mode: 'inline', config: { 'num.partitions': 7 } })
    await cluster.restart(1)
    await cluster.reset()
    await cluster.restart(2)
    await cluster.seed({ other: {} })
    expect((await admin().describeTopics(['other']))[0]?.partitions).not.toHaveLength(7)
  })

  test('closes its clients, whose Kafka object stays usable', async () => {
    const kafka = cluster.client()
    const [producer, queue] = [kafka.producer(), await kafka.queue('mail')]
    const consumer = kafka.consumer({ groupId: 'billing', topics: ['orders'] })
    const running = consumer.run({ eachMessage: ignore })
    await consumer.joined()
    const waiting = cluster.waitForRecords('orders', { ...patient, count: 2 }).catch(error => error)
    await cluster.reset()
    await running
    expect(String(await waiting)).toContain('closed')
    const closed = { code: 'ERR_CLOSED' }
    const send = { topic: 'orders', messages: [{ value: 'a' }] }
    await expect(producer.send(send)).rejects.toMatchObject(closed)
    await expect(queue.add('a', {})).rejects.toMatchObject(closed)
    await kafka.producer().send(send)
    await (await kafka.queue('mail')).add('a', {})
  })

  test('does not give the id of a surviving producer to a new one', async () => {
    const send = (value: string) => ({ topic: 'orders', messages: [{ value, partition: 1 }] })
    const outside = new Kafka({ brokers: cluster.bootstrapServers })
    await using survivor = outside.producer()
    await survivor.send(send('lost'))
    await cluster.reset()
    await cluster.client().producer().send(send('new'))
    await cluster.seed({ orders: { messages: [{ value: 'newer', partition: 1 }] } })
    await survivor.send(send('survivor'))
    expect(await valuesIn(cluster, 'orders')).toEqual(['new', 'newer', 'seeded', 'survivor'])
    const [described] = await admin().describeProducers([{ topic: 'orders', partition: 1 }])
    const loads = described?.producers.map(({ producerId }) => Math.floor(producerId / 1e9))
    expect(new Set(loads).size).toBe(2)
  })

  test('is as far ahead of real time as its snapshot was', async () => {
    const aheadHours = async () => {
      const configs = { 'message.timestamp.type': 'LogAppendTime' }
      await cluster.seed({ times: { configs, messages: ['now'] } })
      const [record] = await cluster.waitForRecords('times', patient)
      return Math.round(((record?.timestamp ?? Number.NaN) - nodeClock.wallMs()) / 3_600_000) + 0
    }
    await cluster.clock.advance('2h')
    const snapshot = await cluster.snapshot()
    await cluster.clock.advance('3h')
    await cluster.reset(snapshot)
    expect(await aheadHours()).toBe(2)
    await cluster.reset()
    expect(await aheadHours()).toBe(0)
  })

  test('runs the jobs of its snapshot again', async () => {
    const seeded = await cluster.client().queue('mail')
    const { id } = await seeded.add('welcome', {})
    await seeded.add('reminder', {}, { delay: 86_400_000 })
    const snapshot = await cluster.snapshot()
    for (const result of ['first', 'second']) {
      await cluster.reset(snapshot)
      const queue = await cluster.client().queue('mail')
      expect(await queue.getJobCounts()).toMatchObject({ waiting: 1, delayed: 1 })
      queue.worker(async () => result)
      expect(await queue.waitUntilFinished(id)).toBe(result)
    }
  })

  test('has the committed transactions and offsets of its snapshot', async () => {
    const producer = () => cluster.client().producer({ transactionalId: 'billing' })
    const send = (value: string) => ({ topic: 'orders', messages: [{ value, partition: 0 }] })
    const partitions = [{ partition: 0, offset: 1 }]
    await admin().setOffsets({ groupId: 'billing', topic: 'orders', partitions })
    await producer().transaction(tx => tx.send(send('before')))
    await cluster.reset(await cluster.snapshot())
    await producer().transaction(tx => tx.send(send('after')))
    const records = await cluster.waitForRecords('orders', { ...patient, count: 3 })
    expect(records.map(({ value }) => value)).toEqual(['seeded', 'before', 'after'])
    expect(await admin().fetchOffsets({ groupId: 'billing' })).toMatchObject([{ partitions }])
  })

  test('a snapshot is refused while clients are at work, and names them', async () => {
    const kafka = cluster.client()
    const consumer = kafka.consumer({ groupId: 'billing', topics: ['orders'] })
    void consumer.run({ eachMessage: ignore })
    await consumer.joined()
    const transaction = await kafka.producer({ transactionalId: 'pay' }).beginTransaction()
    await transaction.send({ topic: 'orders', messages: [{ value: 'open' }] })
    const queue = await kafka.queue('mail')
    const [started, finish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    queue.worker(() => {
      started.resolve()
      return finish.promise
    })
    await queue.add('welcome', {})
    await started.promise
    // The check is no request, so it meets no fault.
    await cluster.faults.answer({ api: 'ListGroups', delayMs: 600_000 })
    await expect(cluster.snapshot()).rejects.toThrow(
      "cannot take a snapshot: group 'billing' has 1 member(s); queue 'mail' has active jobs; " +
        "transactional id 'pay' has an open transaction.",
    )
    finish.resolve()
    await Promise.all([consumer.close(), transaction.abort(), queue.close()])
    await cluster.snapshot()
    await cluster.kill(3)
    await expect(cluster.snapshot()).rejects.toThrow('broker 3 is not running; call heal() first')
  })

  test('resets and snapshots that overlap take turns', async () => {
    await cluster.seed({ orders: { messages: ['later'] } })
    const [later] = await Promise.all([cluster.snapshot(), cluster.reset(), cluster.reset()])
    expect(await valuesIn(cluster, 'orders')).toEqual(['seeded'])
    await cluster.reset(later)
    expect(await valuesIn(cluster, 'orders')).toEqual(['later', 'seeded'])
  })

  test('bad arguments are rejected', async () => {
    const pending = cluster.snapshot()
    await expect(cluster.reset(pending as never)).rejects.toThrow('snapshot(), got a promise')
    await expect(startTestCluster({ from: { clusterId: 'a' } })).rejects.toThrow('from must be')
    await expect(startTestCluster({ from: await pending, zones: 1 })).rejects.toThrow(
      'zones cannot be combined with from',
    )
  })
})

test('a copy has the users, ACLs and names of its snapshot, and ports of its own', async () => {
  const users = [{ name: 'ada', password: 'secret' }]
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  }
  await using origin = await startTestCluster({ topics: { ...topics, hidden: {} }, users, config })
  const acl = { resourceType: 'topic', resourceName: 'orders', operation: 'all' } as const
  await origin
    .client()
    .admin()
    .createAcls([{ ...acl, principal: 'User:ada' }])
  const name = origin.uniqueName()
  const from = await origin.snapshot()
  await using copy = await startTestCluster({ from, topics: { orders: { messages: ['copy'] } } })
  expect(copy.clusterId).toBe(origin.clusterId)
  expect(copy.uniqueName()).not.toBe(name)
  const sasl = { mechanism: 'scram-sha-512', username: 'ada', password: 'secret' } as const
  await using admin = new Kafka({ brokers: copy.bootstrapServers, sasl }).admin()
  expect(await admin.listTopics()).toEqual(['orders'])
  const advertised = (await admin.describeCluster()).brokers.map(({ port }) => port)
  expect(advertised).toEqual(copy.brokers.map(({ port }) => port))
  expect(await valuesIn(origin, 'orders')).toEqual(['seeded'])
  await copy.reset()
  expect(await valuesIn(copy, 'orders')).toEqual(['copy', 'seeded'])
  await copy.reset(from)
  expect(await valuesIn(copy, 'orders')).toEqual(['seeded'])
  expect(copy.brokers.map(({ port }) => port)).toEqual(advertised)
})

test('schemas are reset, and a copy leaves the fixed ports to its origin', async () => {
  const probe = await startTestCluster({ zones: 1, schemaRegistry: true })
  const [port, url] = [probe.brokers[0]?.port, probe.schemaRegistryUrl]
  await probe.close()
  const schemaRegistry = { port: Number(new URL(url).port) }
  await using origin = await startTestCluster({ zones: 1, port, schemaRegistry })
  const register = (subject: string) =>
    fetch(`${url}/subjects/${subject}/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', connection: 'close' },
      body: JSON.stringify({ schema: '"string"' }),
    }).then(response => response.json())
  const subjectsAt = async (at: string) => (await fetch(`${at}/subjects`)).json()
  await register('kept')
  const from = await origin.snapshot()
  expect(await register('undone')).toMatchObject({ id: 1 })
  await origin.reset(from)
  await using copy = await startTestCluster({ from })
  expect(origin.brokers[0]?.port).toBe(port)
  expect(await subjectsAt(url)).toEqual(['kept'])
  expect(await subjectsAt(copy.schemaRegistryUrl)).toEqual(['kept'])
})

test('a single broker is reset too, but not after it was closed', async () => {
  const cluster = await startTestCluster({ zones: 1, topics })
  await cluster.seed({ orders: { messages: ['later'] } })
  await cluster.reset()
  expect(await valuesIn(cluster, 'orders')).toEqual(['seeded'])
  await cluster.close()
  await expect(cluster.reset()).rejects.toThrow('cannot reset: the cluster was closed')
  await expect(cluster.snapshot()).rejects.toThrow('closed')
})

test('brokers in threads have no snapshots', async () => {
  await using cluster = await startTestCluster({ zones: 1, mode: 'worker' })
  await expect(cluster.snapshot()).rejects.toThrow("a snapshot needs mode 'inline', got 'worker'")
  await expect(cluster.reset()).rejects.toThrow("a reset needs mode 'inline', got 'worker'")
  expect(() => cluster.clock).toThrow('set mode to inline')
})
