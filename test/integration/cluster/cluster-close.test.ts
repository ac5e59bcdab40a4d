// Closing a cluster closes the clients that it created, and a handler can close its own consumer or
// its cluster.

import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka as KafkaJs, logLevel } from '@klamm/client/kafkajs'
import { type Cluster, type ClusterSpec, startCluster } from '@klamm/cluster'
import { expect, onTestFinished, test } from 'vitest'
import { createShareQueue, ShareQueue } from '../../simulation/share/share-queue.ts'
import { bundledApplication } from '../package/bundled.ts'

const config = { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 1 }
const closed = expect.objectContaining({ code: 'ERR_CLOSED' })
const member = { groupId: 'g', topics: ['t'], fromBeginning: true }

/** Starts a one-broker cluster whose topic `t` contains the records a and b. */
async function started(spec: ClusterSpec = {}): Promise<Cluster> {
  const cluster = await startCluster({ mode: 'inline', zones: 1, config, ...spec })
  onTestFinished(() => cluster.close())
  await cluster.ready()
  await using producer = cluster.client().producer()
  await producer.send({ topic: 't', messages: [{ value: 'a' }, { value: 'b' }] })
  return cluster
}

async function stored(): Promise<ClusterSpec> {
  const dataDirectory = temporaryDirectory()
  return { mode: 'inline', zones: 1, config, dataDirectory }
}

/** The committed offset and member count of the group `g`, and the end offset of `t`. */
async function stateOf(cluster: Cluster) {
  await cluster.ready()
  await using admin = cluster.client().admin()
  const [offset] = await admin.fetchOffsets({ groupId: 'g' })
  const [group] = await admin.describeGroups(['g'])
  const [end] = await admin.listOffsets([{ topic: 't', partition: 0, at: 'latest' }])
  return {
    committed: offset?.partitions[0]?.offset,
    members: group?.members.length,
    end: end?.offset,
  }
}

function kafkaJsOn(cluster: Cluster): KafkaJs {
  const brokers = [...cluster.bootstrapServers]
  return new KafkaJs({
    brokers,
    socketFactory: cluster.socketFactory(),
    logLevel: logLevel.NOTHING,
  })
}

test.each(['inline', 'worker', 'process'])(
  'a program with open clients exits after cluster.close(): %s',
  async mode => {
    const program = `
    import { Kafka } from 'klamm/kafkajs'
    import { startCluster } from 'klamm'
    const config = ${JSON.stringify(config)}
    const cluster = await startCluster({ mode: '${mode}', zones: 1, config })
    await cluster.ready()
    const kafka = cluster.client()
    await kafka.admin().createTopics({ topics: [{ topic: 't' }] })
    const consumers = ['g', 'h'].map(groupId => kafka.consumer({ groupId, topics: ['t'] }))
    const ends = [consumers[0].run({ eachMessage() {} }), consumers[1].messages().next()]
    await Promise.all(consumers.map(consumer => consumer.joined()))
    const options = { brokers: cluster.bootstrapServers, socketFactory: cluster.socketFactory() }
    const other = new Kafka({ ...options, logLevel: 0 }).consumer({ groupId: 'i' })
    await other.subscribe({ topics: ['t'] })
    await other.run({ eachMessage: async () => {} })
    await cluster.close()
    console.log(JSON.stringify(await Promise.all(ends)))`
    const args = ['--input-type=module', '--eval', program]
    const options = { cwd: bundledApplication, timeout: 60_000 }
    const { stdout } = await execute(process.execPath, args, options)
    expect(stdout).toBe('[null,{"done":true}]\n')
  },
)

test('on close, handlers finish, consumers commit and leave, and then producers flush', async () => {
  const spec = await stored()
  const cluster = await started(spec)
  const kafka = cluster.client()
  const producer = kafka.producer({ lingerMs: 20_000 })
  const consumer = kafka.consumer(member)
  const begun = Promise.withResolvers<void>()
  const closing = Promise.withResolvers<void>()
  const running = consumer.run({
    // A handler that used its signal would count as interrupted.
    async eachMessage() {
      begun.resolve()
      await closing.promise
      await cluster.client().admin().listTopics()
      void producer.send({ topic: 't', messages: [{ value: 'unsent' }] })
    },
  })
  await begun.promise
  await Promise.all([cluster.close({ timeoutMs: 60_000 }), closing.resolve()])
  await Promise.all([running, consumer.close(), producer.close(), cluster.close()])
  expect(() => kafka.producer()).toThrow(closed)
  expect(() => cluster.client()).toThrow('the cluster was closed')
  await expect(cluster.restart(1)).rejects.toThrow('the cluster was closed')
  await expect(producer.send({ topic: 't', messages: [{ value: 'late' }] })).rejects.toEqual(closed)
  await using again = await startCluster(spec)
  expect(await stateOf(again)).toEqual({ committed: 1, members: 0, end: 3 })
})

test.each(['running', 'dead'])('stuck clients are closed when brokers are %s', async state => {
  const cluster = await started()
  const kafka = cluster.client()
  const begun = Promise.withResolvers<void>()
  const running = kafka.consumer(member).run({
    eachMessage: () => new Promise(() => begun.resolve()),
  })
  await begun.promise
  await cluster.faults.answer({ api: 'Produce', error: 'NOT_ENOUGH_REPLICAS' })
  await cluster.faults.answer({ api: 'ListGroups', loses: 'request' })
  if (state === 'dead') await cluster.kill(1)
  const producer = cluster.client().producer()
  const calls = Promise.allSettled([
    producer.send({ topic: 't', messages: [{ value: 'c' }] }),
    kafka.admin().listGroups(),
  ])
  void producer.close({ timeoutMs: 3_600_000 })
  // If no broker is running, close() must return without waiting for the timeout.
  await cluster.close({ timeoutMs: state === 'dead' ? 3_600_000 : 100 })
  await running
  expect(await calls).toEqual(Array(2).fill({ status: 'rejected', reason: closed }))
})

test('a handler can await the close of its cluster; its message is not committed', async () => {
  const spec = await stored()
  const cluster = await started(spec)
  const done = Promise.withResolvers<void>()
  const running = cluster
    .client()
    .consumer(member)
    .run({
      async eachMessage({ offset }) {
        if (offset === 1) await cluster.close({ timeoutMs: 3_600_000 }).then(done.resolve)
      },
    })
  await Promise.all([running, done.promise])
  await using again = await startCluster(spec)
  expect(await stateOf(again)).toEqual({ committed: 1, members: 0, end: 2 })
})

test('a broker that is starting while the cluster closes is stopped too', async () => {
  const cluster = await started()
  await cluster.kill(1)
  const restarted = cluster.restart(1).catch(() => {})
  await new Promise(resolve => setImmediate(resolve))
  await Promise.all([cluster.close(), restarted])
  expect(cluster.brokers).toEqual([])
})

test.each([
  ['eachMessage', 'disconnect', 1],
  ['eachBatch', 'stop', 2],
] as const)('KafkaJS entry point: %s can await %s', async (handler, method, committed) => {
  const cluster = await started()
  const consumer = kafkaJsOn(cluster).consumer({ groupId: 'g' })
  let stops = 0
  consumer.on(consumer.events.STOP, () => stops++)
  await consumer.subscribe({ topics: ['t'], fromBeginning: true })
  const returned = Promise.withResolvers<void>()
  await consumer.run({ [handler]: async () => returned.resolve(await consumer[method]()) })
  await returned.promise
  await consumer.disconnect()
  expect([await stateOf(cluster), stops]).toEqual([{ committed, members: 0, end: 2 }, 1])
})

test('KafkaJS entry point: an unawaited disconnect() waits for the calling handler', async () => {
  const cluster = await started()
  const consumer = kafkaJsOn(cluster).consumer({ groupId: 'g' })
  await consumer.subscribe({ topics: ['t'], fromBeginning: true })
  const disconnected = Promise.withResolvers<void>()
  await consumer.run({
    async eachMessage() {
      void consumer.disconnect().then(disconnected.resolve)
      await new Promise(resolve => setTimeout(resolve, 500))
    },
  })
  await disconnected.promise
  expect(await stateOf(cluster)).toEqual({ committed: 1, members: 0, end: 2 })
})

test('KafkaJS entry point: a handler can restart its consumer, and close the cluster', async () => {
  const cluster = await started()
  const kafka = kafkaJsOn(cluster)
  const producer = kafka.producer()
  await producer.connect()
  const consumer = kafka.consumer({ groupId: 'g', rebalanceTimeout: 3_600_000 })
  await consumer.subscribe({ topics: ['t'], fromBeginning: true })
  const done = Promise.withResolvers<void>()
  const eachMessage = () => cluster.close({ timeoutMs: 3_600_000 }).then(done.resolve)
  await consumer.run({
    async eachMessage() {
      await consumer.stop()
      await consumer.run({ eachMessage })
    },
  })
  await done.promise
  const send = producer.send({ topic: 't', messages: [{ value: 'late' }] })
  await expect(send).rejects.toThrow('the producer was closed')
  await expect(kafka.admin().connect()).rejects.toThrow('its cluster was closed')
  await Promise.all([producer.disconnect(), consumer.disconnect()])
})

test.each([0, 50])(
  'closing with a timeout of %i ms uses no attempt of any job',
  async timeoutMs => {
    const base = await stored()
    const spec = {
      ...base,
      config: { ...config, 'share.coordinator.state.topic.num.partitions': 1 },
    }
    const earlierAttempts: number[] = []
    const hang = (attempts: number): Promise<void> =>
      new Promise(() => earlierAttempts.push(attempts))
    for (const round of [1, 2]) {
      await using cluster = await startCluster(spec)
      await cluster.ready()
      const kafka = cluster.client()
      const jobs = await kafka.queue('jobs')
      if (round === 1) {
        await createShareQueue(kafka, 'plain')
        await Promise.all([jobs.add('a', 1), new ShareQueue(kafka, 'plain').add('a', 1)])
      }
      jobs.worker(job => hang(job.attemptsMade))
      const consumer = kafka.shareConsumer({ groupId: 'plain', topics: ['plain'] })
      const running = consumer.run({ eachMessage: message => hang(message.deliveryCount - 1) })
      await expect.poll(() => earlierAttempts.length, { timeout: 30_000 }).toBe(2 * round)
      await cluster.close({ timeoutMs: round === 1 ? timeoutMs : 0 })
      await running
    }
    expect(earlierAttempts).toEqual([0, 0, 0, 0])
  },
)

test.each([Number.POSITIVE_INFINITY, 59_999.5])(
  'a timeout of %d ms lets a job finish',
  async timeoutMs => {
    await using cluster = await startCluster({ mode: 'inline', zones: 1, logLevel: 'silent' })
    const queue = await cluster.client().queue('jobs')
    const started = Promise.withResolvers<void>()
    let wasAborted: boolean | undefined
    queue.worker(async (_, { signal }) => {
      started.resolve()
      await new Promise(resolve => setTimeout(resolve, 300))
      wasAborted = signal.aborted
    })
    await queue.add('a', 1)
    await started.promise
    await cluster.close({ timeoutMs })
    expect(wasAborted).toBe(false)
  },
)
