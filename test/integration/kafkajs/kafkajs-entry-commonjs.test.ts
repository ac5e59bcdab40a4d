// Tests that a CommonJS program can require `@klamm/client/kafkajs` in place of KafkaJS.

import { execute } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

const program = `
const { Kafka, logLevel, CompressionTypes, CompressionCodecs } = require('@klamm/client/kafkajs')
CompressionCodecs[CompressionTypes.Snappy] = () => ({ compress() {}, decompress() {} })

async function main() {
  const brokers = process.argv[1].split(',')
  const kafka = new Kafka({ clientId: 'my-app', brokers, logLevel: logLevel.ERROR })
  const producer = kafka.producer()
  await producer.connect()
  const messages = [{ value: 'Hello!' }]
  await producer.send({ topic: 'test', compression: CompressionTypes.Snappy, messages })
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: 'test-group' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'test', fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => {
      console.log(message.value.toString())
      consumer.disconnect()
    },
  })
}

main()
`

test('a program that uses require() produces, consumes and exits after disconnecting', async () => {
  await using cluster = await testCluster()
  const args = ['--input-type=commonjs', '-e', program, cluster.bootstrapServers.join()]
  const options = { cwd: import.meta.dirname, timeout: 60_000 }
  const { stdout, stderr } = await execute(process.execPath, args, options)
  expect([stdout, stderr]).toEqual(['Hello!\n', ''])
})
