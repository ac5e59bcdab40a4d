// A worker: turns orders into invoices. It also runs one broker, and three workers are the cluster.

import { once } from 'node:events'
import { numPartitions, topics } from '@shop/orders'
import { json, startBroker, string } from 'klamm'
import { pino } from 'pino'

const logger = pino()
const stopSignal = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')])

// The id, addresses, data directory and secret come from KLAMM_BROKER_* variables.
const broker = await startBroker({
  logger,
  users: [{ name: 'api', password: process.env.API_PASSWORD }],
  // The default of 50 is meant for thousands of groups, and makes each failover more work.
  config: { 'offsets.topic.num.partitions': 3 },
})
try {
  await Promise.race([work(), stopSignal, broker.lost.then(error => Promise.reject(error))])
} finally {
  // Finishes the orders in hand, commits, leaves the group and transfers the broker's leaderships.
  await broker.close()
}

async function work() {
  await broker.ready()
  const kafka = broker.client({ clientId: `worker-${broker.id}` })
  await setUp(kafka.admin())
  const formats = { key: string(), value: json() }
  const producer = kafka.producer(formats)
  const consumer = kafka.consumer({
    ...formats,
    groupId: 'workers',
    topics: [topics.orders],
    fromBeginning: true,
    // After a crash, the orders since the last commit are invoiced again.
    autoCommitIntervalMs: 500,
  })
  logger.info('the worker is running')
  await consumer.run({
    concurrency: numPartitions,
    async eachBatch(batch) {
      const messages = batch.messages.map(({ key, value: order, timestamp }) => ({
        key,
        value: {
          orderId: order.id,
          cents: Math.round(order.cents * 1.2),
          orderedAtMs: timestamp,
          issuedBy: broker.id,
        },
      }))
      await producer.send({ topic: topics.invoices, messages })
    },
  })
}

/** Every worker does this at every start; topics and ACLs that exist stay unchanged. */
async function setUp(admin) {
  await admin.createAcls([
    {
      principal: 'User:api',
      operation: 'write',
      resourceType: 'topic',
      resourceName: topics.orders,
    },
  ])
  await admin.createTopics({
    topics: Object.values(topics).map(topic => ({ topic, numPartitions })),
    ifNotExists: true,
  })
  await admin.close()
}
