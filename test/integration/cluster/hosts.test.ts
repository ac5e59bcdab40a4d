// Tests brokers that find each other only through their config files, as they do on separate hosts.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { expect, test } from 'vitest'
import { greetingFrame } from '../../../packages/node/src/peers/handshake.ts'
import { authority, type Certificate, signed } from '../certificates.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { bundledCommand } from '../package/bundled.ts'

const directory = temporaryDirectory()
const running = new Map<number, ChildProcess>()

const voters = [1, 2, 3]
const ids = [...voters, 4]
const firstPort = await freePorts(3 * ids.length)
const clientsAt = (id: number): string => `127.0.0.1:${firstPort + 2 * id - 2}`
const peersAt = (id: number): string => `127.0.0.1:${firstPort + 2 * id - 1}`
const metricsAt = (id: number): string => `127.0.0.1:${firstPort + 2 * ids.length + id - 1}`

const truststore = join(directory, 'authority.pem')
const ca = await authority()
writeFileSync(truststore, ca.cert)

/** Resolves when the broker prints that it is ready, or rejects if it exits first. */
async function start(id: number): Promise<void> {
  const file = join(directory, `broker-${id}.yaml`)
  const keystore = join(directory, `broker-${id}.pem`)
  const { cert, key } = await signed(ca, `broker-${id}`)
  writeFileSync(keystore, key + cert)
  const tls = `{ keystore: ${keystore}, truststore: ${truststore}, name: 'CN=broker-{id}' }`
  writeFileSync(
    file,
    `
id: ${id}
cluster: 4kq2Jt0hQ3GmDq0mVvY0dw
zone: zone-${id}
data: ${join(directory, `data-${id}`)}
clients: { listen: '${clientsAt(id)}' }
peers: { listen: '${peersAt(id)}', tls: ${tls} }
voters: { ${voters.map(voter => `${voter}: '${peersAt(voter)}'`).join(', ')} }
metrics: '${metricsAt(id)}'
logLevel: error
config: { broker.session.timeout.ms: 2000, broker.heartbeat.interval.ms: 200 }
`,
  )
  const child = spawn(process.execPath, [bundledCommand, 'broker', '--config', file])
  running.set(id, child)
  let said = ''
  child.stderr.on('data', chunk => {
    said += chunk
  })
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  child.stdout.on('data', chunk => {
    if (`${chunk}`.includes(`ready: broker ${id} on ${clientsAt(id)}`)) resolve()
  })
  child.on('close', code => reject(new Error(`broker ${id} ended with ${code}: ${said}`)))
  await promise
}

async function end(id: number, signal: 'SIGTERM' | 'SIGKILL'): Promise<number | null> {
  const child = running.get(id)
  running.delete(id)
  child?.kill(signal)
  const [code] = await once(child as ChildProcess, 'close')
  return code as number | null
}

/** Whether broker 1 responds to the inter-broker handshake from a peer with this certificate. */
function greetedAsBroker(certificate: Certificate | undefined): Promise<boolean> {
  const [host, port] = peersAt(1).split(':')
  const greeting = greetingFrame({
    clusterId: '4kq2Jt0hQ3GmDq0mVvY0dw',
    brokerId: 9,
    address: { kind: 'tcp', host: 'localhost', port: 1 },
    standing: 'started',
  })
  return new Promise(resolve => {
    const socket = connect({ host, port: Number(port), ca: ca.cert, ...certificate, ...anyName })
    socket.once('secureConnect', () => socket.write(greeting))
    socket.once('data', () => {
      resolve(true)
      socket.destroy()
    })
    socket.once('error', () => resolve(false))
    socket.once('close', () => resolve(false))
  })
}

const anyName = { checkServerIdentity: () => undefined }

test('brokers form a cluster, admit a late broker, and re-replicate a lost disk', async () => {
  await Promise.all(voters.map(start))
  await start(4)
  await end(4, 'SIGKILL')
  await start(4)
  const metrics = await (await fetch(`http://${metricsAt(4)}/metrics`)).text()
  expect(metrics).toContain('\nklamm_broker_restarts_total{broker="4"} 1\n')
  for (const stranger of [undefined, await signed(await authority(), 'broker')]) {
    await expect(greetedAsBroker(stranger)).resolves.toBe(false)
  }
  await expect(greetedAsBroker(await signed(ca, 'broker-9'))).resolves.toBe(true)
  const kafka = new Kafka({ brokers: ids.map(clientsAt) })
  await using admin = kafka.admin()
  const topic = 'letters'
  await admin.createTopics({ topics: [{ topic, numPartitions: 4, replicationFactor: 3 }] })
  await using producer = kafka.producer()
  const write = (value: string) =>
    producer.send({ topic, messages: [0, 1, 2, 3].map(partition => ({ partition, value })) })
  await write('a')
  const directoryOf2 = async (): Promise<string | undefined> => {
    const { voters: now } = await admin.describeQuorum()
    return now.find(({ replicaId }) => replicaId === 2)?.replicaDirectoryId
  }
  const lost = await directoryOf2()
  await end(2, 'SIGKILL')
  rmSync(join(directory, 'data-2'), { recursive: true })
  await write('b')
  await start(2)
  const whole = async (): Promise<true | undefined> => {
    const [described] = await admin.describeTopics([topic])
    return described?.partitions.every(({ isr }) => isr.length === 3) ? true : undefined
  }
  await eventually(whole, 'all replicas in sync')
  // The two remaining voters form a majority only once broker 2 is a voter again.
  const votesAgain = async (): Promise<true | undefined> => {
    const directory = await directoryOf2()
    return directory !== undefined && directory !== lost ? true : undefined
  }
  await eventually(votesAgain, 'the broker being a voter again, with a new directory id')
  expect(await end(1, 'SIGTERM')).toBe(0)
  await write('c')
  for (const id of [2, 3, 4]) expect(await end(id, 'SIGTERM')).toBe(0)
})
