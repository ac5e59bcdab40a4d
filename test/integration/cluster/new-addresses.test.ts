// Brokers that return at new addresses.

import { once } from 'node:events'
import { connect } from 'node:net'
import { Kafka as KafkaJs, logLevel } from 'kafkajs'
import { defineQueue, Kafka } from 'klamm'
import { startTestCluster } from 'klamm/testing'
import { expect, onTestFinished, test } from 'vitest'

const topics = { orders: { messages: [{ value: 'seeded' }] } }
const record = (value: string) => ({ topic: 'orders', messages: [{ value }] })

test('running producers follow a broker to its new address', async () => {
  await using cluster = await startTestCluster({ topics })
  const brokers = [...cluster.bootstrapServers]
  await cluster.faults.moveLeader({ topic: 'orders', to: 1 })
  await using ours = new Kafka({ brokers }).producer()
  const theirs = new KafkaJs({ brokers, logLevel: logLevel.NOTHING }).producer()
  onTestFinished(() => theirs.disconnect())
  await theirs.connect()
  await Promise.all([ours.send(record('before')), theirs.send(record('before'))])

  await cluster.faults.changeAddress({ brokerId: 1 })
  expect(cluster.bootstrapServers.map(each => brokers.includes(each))).toEqual([false, true, true])
  await cluster.faults.moveLeader({ topic: 'orders', to: 1 })
  await Promise.all([ours.send(record('after')), theirs.send(record('after'))])
  await cluster.waitForRecords('orders', { count: 5, timeoutMs: 60_000 })
})

test('all brokers move with their data, also a killed one', async () => {
  await using cluster = await startTestCluster({ topics, control: true })
  const old = cluster.brokers
  await cluster.kill(3)
  const response = await fetch(`${cluster.control.url}/v1/change-address`, {
    method: 'POST',
    headers: { authorization: `Bearer ${cluster.control.token}` },
  })
  expect(await response.json()).toEqual({ bootstrapServers: cluster.bootstrapServers })
  expect(cluster.brokers).toHaveLength(3)
  for (const { host, port } of old) {
    await expect(once(connect(port, host), 'connect')).rejects.toThrow('ECONNREFUSED')
  }
  const found = await cluster.waitForRecords('orders', { timeoutMs: 60_000 })
  expect(found).toMatchObject([{ value: 'seeded' }])
})

test('bad input is refused, and a reset keeps the new address', async () => {
  await using cluster = await startTestCluster({ zones: 1 })
  const { faults } = cluster
  await expect(faults.changeAddress({ brokerId: 2 })).rejects.toThrow('the id of a broker (1)')
  await expect(faults.changeAddress(1 as never)).rejects.toThrow('must be an object')
  const changing = faults.changeAddress()
  await expect(faults.changeAddress()).rejects.toThrow('already changing')
  await changing
  const moved = cluster.bootstrapServers
  await cluster.reset()
  expect(cluster.bootstrapServers).toEqual(moved)
  cluster.reconfigure({ zones: 1, config: { 'advertised.listeners': `PLAINTEXT://${moved[0]}` } })
  await expect(faults.changeAddress()).rejects.toThrow('remove advertised.listeners')
})

test("the cluster's own client follows all brokers, and a socket factory does not", async () => {
  await using cluster = await startTestCluster({ zones: 1 })
  const brokers = [...cluster.bootstrapServers]
  const mail = defineQueue('moved-mail', { jobs: { welcome: {} } })
  await mail.worker({ welcome: async () => 'sent' })
  await cluster.faults.changeAddress()
  const job = await mail.add('welcome')
  expect(await job.waitUntilFinished()).toBe('sent')

  const socketFactory = cluster.socketFactory()
  const options = { brokers, socketFactory, retry: { retries: 0 }, logLevel: logLevel.NOTHING }
  await expect(new KafkaJs(options).admin().connect()).rejects.toThrow('no broker at')
})
