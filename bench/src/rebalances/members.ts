// A group member of each client, with that client's default settings and automatic commits.

import { createRequire } from 'node:module'
import type * as Client from '@klamm/client'
import { Consumer } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'
import { installationOf } from '../against/systems/klamm.ts'
import { loadConfluent } from '../clients/confluent-package.ts'

export interface Subscription {
  readonly brokers: string[]
  readonly groupId: string
  readonly topic: string
}

type Handle = (value: Buffer | null) => Promise<void> | void

/** Resolves with a function that closes the member gracefully. */
type Join = (subscription: Subscription, handle: Handle) => Promise<() => Promise<void>>

const klamm: Join = async ({ brokers, groupId, topic }, handle) => {
  const built: typeof Client = createRequire(`${installationOf('klamm')}/`)('klamm')
  const kafka = new built.Kafka({ brokers })
  const consumer = kafka.consumer({ groupId, topics: [topic], fromBeginning: true })
  void consumer.run({ eachMessage: ({ value }) => handle(value) })
  return () => consumer.close()
}

const kafkajs: Join = async ({ brokers, groupId, topic }, handle) => {
  const consumer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).consumer({ groupId })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => handle(message.value) })
  return () => consumer.disconnect()
}

const platformatic: Join = async ({ brokers, groupId, topic }, handle) => {
  const consumer = new Consumer({ clientId: 'bench', bootstrapBrokers: brokers, groupId })
  const from = { mode: 'committed', fallbackMode: 'earliest' } as const
  let stream = await consumer.consume({ topics: [topic], ...from })
  let isClosing = false
  const read = async (): Promise<void> => {
    try {
      for await (const { value } of stream) await handle(value)
    } catch (error) {
      if (isClosing) return
      console.error(`@platformatic/kafka opens its stream again after: ${error}`)
      stream = await consumer.consume({ topics: [topic], ...from })
      await read()
    }
  }
  const reading = read()
  return async () => {
    isClosing = true
    await Promise.all([stream.close(), reading])
    await consumer.close(true)
  }
}

type Confluent = new (config: object) => { consumer(config: object): ReturnType<Kafka['consumer']> }

const confluent: Join = async ({ brokers, groupId, topic }, handle) => {
  const { KafkaJS } = loadConfluent<{ KafkaJS: { Kafka: Confluent } }>()
  const kafka = new KafkaJS.Kafka({ 'bootstrap.servers': brokers.join(','), log_level: 3 })
  const consumer = kafka.consumer({ 'group.id': groupId, 'auto.offset.reset': 'earliest' })
  await consumer.connect()
  await consumer.subscribe({ topic })
  await consumer.run({ eachMessage: async ({ message }) => handle(message.value) })
  return () => consumer.disconnect()
}

export const members = {
  klamm,
  kafkajs,
  platformatic,
  confluent,
}
