// A consumed message can be sent on, as it is or as a copy, although it has fields that are no
// options of a message.

import { Buffer } from 'node:buffer'
import { expect, test } from 'vitest'
import { Batch, Message, type MessageOwner } from '../consumer/message.ts'
import { Headers } from '../headers.ts'
import { Kafka } from '../kafka.ts'
import * as kafkajs from '../kafkajs/index.ts'
import { kafkaBatch } from '../kafkajs/messages.ts'
import { ShareMessage } from '../share/share-message.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { values } from './testing/stored.ts'

const value = Buffer.from('v')
const headers = new Headers([{ key: 'h', value }])
const owner = { topic: 'from', partition: 0 } as MessageOwner
const consumed = new Message<Buffer, Buffer>(owner, 0, 7, 5, null, value, headers, 1)

test('the message of a consumer or a share consumer can be forwarded', async () => {
  await using fake = new FakeCluster({ topics: { to: 1 } })
  const producer = new Kafka(fake.options()).producer()
  const lock = { owner: { id: owner }, offset: 7 } as never
  const shared = new ShareMessage<Buffer, Buffer>(lock, () => {}, 1, 5, null, value, headers)
  for (const message of [consumed, { ...consumed }, shared, { ...shared }]) {
    await fake.settle(producer.send({ topic: 'to', messages: [message] }))
  }
  expect(values(fake, 'to')).toEqual(['v', 'v', 'v', 'v'])
  await fake.settle(producer.close())
})

test('the message of klamm/kafkajs or of KafkaJS can be forwarded', async () => {
  await using fake = new FakeCluster({ topics: { to: 1 } })
  const { env, bootstrap: brokers } = fake
  const producer = new kafkajs.Kafka({
    brokers,
    env,
    logLevel: kafkajs.logLevel.NOTHING,
  }).producer()
  await fake.settle(producer.connect())
  const ours = kafkaBatch(new Batch(owner, [consumed], 8, 8)).messages[0]!
  const theirs = {
    ...ours,
    size: 1,
    crc: 1,
    magicByte: 2,
    batchContext: {},
    isControlRecord: false,
  }
  for (const message of [ours, theirs]) {
    await fake.settle(producer.send({ topic: 'to', messages: [message] }))
  }
  expect(values(fake, 'to')).toEqual(['v', 'v'])
  await fake.settle(producer.disconnect())
})
