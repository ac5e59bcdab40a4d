// The lifecycle of a provisioned cluster on one machine, while a KafkaJS producer keeps writing:
// create it, fill it until its volumes expand, isolate a zone, change a config with a rolling
// restart, scale out, and delete it.

import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka, logLevel } from 'kafkajs'
import { ProvisionedCluster, parseProvision } from 'klamm/provision'
import { makeCertificate } from './certificate.ts'

const home = await mkdtemp(join(tmpdir(), 'klamm-'))
const keystore = join(home, 'broker.pem')
const hosts = [1, 2, 3].flatMap(zone => [1, 2, 3].map(broker => `127.0.${zone}.${broker}`))
const ca = await makeCertificate(keystore, hosts)

const file = new URL('./cluster.yaml', import.meta.url)
const written = parseProvision(await readFile(file, 'utf8'))
const access = { listeners: [], ...written.access, tls: { keystore } }
const spec = { ...written, access }
const cluster = new ProvisionedCluster(home, spec.name)

try {
  await cluster.apply(spec)
  const { brokers = [] } = (await cluster.status()) ?? {}
  for (const { brokerId, zone, host, port } of brokers) {
    console.log(`broker ${brokerId} in ${zone}: ${host}:${port}`)
  }
  const [{ name: username, password } = { name: '', password: '' }] = spec.users ?? []
  const kafka = new Kafka({
    brokers: brokers.map(({ host, port }) => `${host}:${port}`),
    ssl: { ca },
    sasl: { mechanism: 'scram-sha-512', username, password },
    logLevel: logLevel.NOTHING,
    retry: { retries: 30 },
  })

  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  let sent = 0
  let valueBytes = 200_000
  let isOver = false
  const writing = (async () => {
    for (; !isOver; sent++) {
      // Without a key, KafkaJS may retry on another partition, which loses the next order.
      const key = `${sent}`
      const messages = [{ key, value: key.padEnd(valueBytes) }]
      await retryingAuthentication(() => producer.send({ topic: 'orders', messages }))
      await sleep(50)
    }
  })()

  for (let grown = 0; grown < 2;) {
    await sleep(200)
    const { operations = [] } = (await cluster.status()) ?? {}
    grown = operations.filter(({ kind, state }) => kind === 'expand' && state === 'done').length
  }
  console.log('the volumes were auto-expanded twice')
  valueBytes = 1_000

  await cluster.cutZone('zone-b', 5_000)
  console.log('zone-b was isolated, and its replicas are back in sync')

  const config = { 'connections.max.reauth.ms': 3_600_000 }
  await cluster.apply({ ...spec, config })
  console.log('a rolling restart applied a new config')

  await cluster.apply({ ...spec, config, brokersPerZone: 3 })
  console.log(`scaled out to ${(await cluster.status())?.brokers.length} brokers`)

  isOver = true
  await writing
  await producer.disconnect()

  const consumer = kafka.consumer({ groupId: 'billing' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  const read = new Set<string>()
  const everything = Promise.withResolvers<void>()
  await consumer.run({
    eachMessage: async ({ message }) => {
      read.add(`${message.key}`)
      if (read.size === sent) everything.resolve()
    },
  })
  await everything.promise
  await consumer.disconnect()
  console.log('the consumer read every record that was produced')
} finally {
  await cluster.destroy()
  await rm(home, { recursive: true, force: true })
}
console.log('the cluster is deleted')

/** KafkaJS does not retry if a broker shuts down during SASL authentication. */
async function retryingAuthentication(send: () => Promise<unknown>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await send()
      return
    } catch (error) {
      const isInterrupted = /authentication failed: (Closed connection|Connection error)/.test(
        `${error}`,
      )
      if (!isInterrupted || attempt === 5) throw error
      await sleep(200)
    }
  }
}
