// A TypeScript service, which the tests compile with TypeScript 5 and then run.

import {
  type ClusterSpec,
  json,
  Kafka,
  KafkaError,
  type Queue,
  type Steps,
  startCluster,
} from 'klamm'
import { KafkaJSError, Kafka as KafkaJs, logLevel } from 'klamm/kafkajs'

/** Fails to compile if the option's type has degraded to `any`. */
export const isStrict: 'threads' extends ClusterSpec['mode'] ? never : true = true

type Size = { size?: number }

/** Never called. The queue's schema has a default. */
export async function typedJobs(
  kafka: Kafka,
  step: Steps,
  queue: Queue<Size, number, Required<Size>>,
): Promise<void> {
  const { jobs } = await kafka.addFlow([{ ref: 'a', queue, data: { size: 1 } }])
  const size = (await jobs.a.waitUntilFinished()) + (await step.invoke('a', queue, {}))
  const date: string = await step.run('a', () => new Date(0))
  queue.worker(({ data }) => data.size + size + date.length)
}

async function main(): Promise<void> {
  const config = { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 1 }
  const spec: ClusterSpec = { zones: 3, mode: 'inline', logLevel: 'silent', config }
  await using cluster = await startCluster(spec)
  await cluster.ready()
  const kafka = cluster.client()
  const value = json<{ total: number }>()
  await using producer = kafka.producer({ value })
  await producer.send({ topic: 'orders', messages: [{ value: { total: 3 } }] })

  const socketFactory = cluster.socketFactory()
  const brokers = [...cluster.bootstrapServers]
  const admin = new KafkaJs({ brokers, socketFactory, logLevel: logLevel.NOTHING }).admin()
  await admin.connect()
  const error: unknown = await admin.deleteTopics({ topics: ['none'] }).catch(caught => caught)
  await admin.disconnect()
  let cause = error
  while (cause instanceof KafkaJSError) cause = cause.cause
  const isShared = cause !== error && cause instanceof KafkaError

  await cluster.kill(1)
  const options = { groupId: 'billing', topics: ['orders'], fromBeginning: true, value }
  await using consumer = kafka.consumer(options)
  for await (const message of consumer.messages()) {
    const total: number | undefined = message.value?.total
    console.log(total, kafka instanceof Kafka, isShared)
    break
  }
}

void main()
