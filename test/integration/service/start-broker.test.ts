// startBroker: the brokers of a service's instances form one cluster.

import { once } from 'node:events'
import { chmodSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import type { Worker } from 'node:worker_threads'
import { temporaryDirectory } from '@klamm/base/fixture'
import { nodeClock } from '@klamm/base/node'
import { Broker } from '@klamm/broker'
import { string } from '@klamm/client'
import { type BrokerOptions, type ServiceBroker, startBroker } from '@klamm/cluster'
import { pino } from 'pino'
import { expect, onTestFinished, test, vi } from 'vitest'
import { authority, signed } from '../certificates.ts'
import { eventually } from '../eventually.ts'
import { freePorts, listen } from '../free-ports.ts'

const secret = 'the secret of the instances in this test'

/** Sets up a service with `voterCount` voters, whose instances all log to `entries`. */
async function service(voterCount: number) {
  const directory = temporaryDirectory()
  const firstPort = await freePorts(voterCount + 1)
  const addressOf = (id: number): string => `127.0.0.1:${firstPort + id}`
  const entries: { level: number; msg: string; [field: string]: unknown }[] = []
  const logger = pino({ base: { app: 'shop' } }, { write: line => entries.push(JSON.parse(line)) })
  const started: ServiceBroker[] = []
  onTestFinished(async () => {
    await Promise.all(started.map(broker => broker.close({ timeoutMs: 0 })))
  })
  const dataOf = (id: number): string => join(directory, `${id}`)
  const start = async (id: number, options: BrokerOptions = {}): Promise<ServiceBroker> => {
    const broker = await startBroker({
      id,
      cluster: '4kq2Jt0hQ3GmDq0mVvY0dw',
      voters: Array.from({ length: voterCount }, (_, i) => `${i}@${addressOf(i)}`).join(),
      dataDirectory: dataOf(id),
      peers: { secret, advertise: addressOf(id) },
      config: {
        'offsets.topic.num.partitions': 1,
        'transaction.state.log.num.partitions': 1,
        'group.initial.rebalance.delay.ms': 0,
      },
      mode: 'inline',
      logger,
      env: {},
      ...options,
    })
    started.push(broker)
    return broker
  }
  const messages = (): string[] => entries.map(({ msg }) => msg)
  return { start, started, entries, messages, directory, dataOf, addressOf, firstPort }
}

function until(broker: ServiceBroker, reason: string): Promise<true> {
  const has = async () => (await broker.health()).reasons.join().includes(reason) || undefined
  return eventually(has, reason)
}

async function send(broker: ServiceBroker, value: string, partitions = [0]): Promise<void> {
  await using producer = broker.client().producer()
  const messages = partitions.map(partition => ({ partition, value }))
  await producer.send({ topic: 'orders', messages })
}

async function read(
  broker: ServiceBroker,
  count: number,
  groupProtocol?: 'consumer',
): Promise<string[]> {
  const options = { groupId: 'g', topics: ['orders'], fromBeginning: true, value: string() }
  await using consumer = broker.client().consumer({ ...options, groupProtocol, autoCommit: false })
  const values: string[] = []
  for await (const { value } of consumer.messages()) if (values.push(`${value}`) === count) break
  return values.sort()
}

test('instances form a cluster, reach all brokers, and re-replicate a wiped volume', async () => {
  const { start, entries, messages, dataOf, addressOf } = await service(3)
  const first = await start(0)
  await until(first, 'broker 2')
  expect(await first.health()).toMatchObject({ isLive: true, isReady: false })
  await expect(first.ready({ timeoutMs: 1 })).rejects.toThrow(
    `cannot reach broker 1 (connecting to ${addressOf(1)}`,
  )
  await expect(first.ready({ signal: AbortSignal.timeout(1) })).rejects.toThrow('aborted')
  expect(entries).toContainEqual(expect.objectContaining({ app: 'shop', missing: [1, 2] }))

  const [second, , notVoter] = await Promise.all([start(1), start(2), start(3)])
  await Promise.all([first.ready(), notVoter.ready()])
  const admin = first.client().admin()
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 4 }] })
  const [topic] = await admin.describeTopics(['orders'])
  expect(topic?.partitions.map(({ leaderId }) => leaderId).sort()).toEqual([0, 1, 2, 3])
  await send(notVoter, 'a', [0, 1, 2, 3])
  expect(await first.metrics()).toContain('topic="orders"')

  await second.close()
  expect(await second.health()).toMatchObject({ isReady: false, reasons: ['it is shutting down'] })
  expect(() => second.client()).toThrow('broker 1 was closed')
  await send(first, 'b', [0, 1, 2, 3])
  rmSync(dataOf(1), { recursive: true })
  entries.length = 0
  const again = await start(1, { bootstrap: false })
  await eventually(
    async () => (await again.health()).isReady || undefined,
    'waiting for the wiped broker to be ready',
  )
  expect(messages().join()).toContain('the cluster exists: rejoining as a new replica')
  expect(messages().join()).not.toContain('creating a new cluster')
  expect((await read(again, 8)).join('')).toBe('aaaabbbb')
})

test('a broker thread that crashes is restarted with its data', async () => {
  const { start, entries } = await service(1)
  const created = once(process, 'worker')
  const broker = await start(0, { mode: 'worker' })
  const [thread] = (await created) as [Worker]
  await broker.ready()
  await send(broker, 'a')
  expect(entries).toContainEqual(
    expect.objectContaining({ level: 30, msg: 'listening', broker: 0 }),
  )
  // An empty message of Klamm's own makes the thread's message handler throw.
  thread.postMessage({ klamm: null })
  expect((await broker.health()).reasons.join()).toContain('it crashed')
  const crash = await eventually(
    async () => entries.find(({ msg }) => msg === 'the broker crashed and will be restarted'),
    'waiting for the crash to be logged',
  )
  await broker.ready()
  await send(broker, 'b')
  expect(await read(broker, 2)).toEqual(['a', 'b'])
  expect(crash).toMatchObject({ level: 50, error: { type: 'TypeError' } })
})

/** Returns a function that gives the latest inline broker a fatal error, as a failed disk does. */
function inlineCrashes(): () => void {
  const start = vi.spyOn(Broker.prototype, 'start')
  onTestFinished(() => start.mockRestore())
  return () => (start.mock.contexts.at(-1) as Broker).failed(new Error('the disk failed'))
}

test('an inline broker that crashes is not ready, and is restarted with its data', async () => {
  const { start, dataOf, directory } = await service(1)
  const crash = inlineCrashes()
  const broker = await start(0, { dataDirectory: relative('.', dataOf(0)) })
  await broker.ready()
  await send(broker, 'a')
  // A relative path must still refer to the same directory after the application changes its
  // working directory.
  const cwd = vi.spyOn(process, 'cwd').mockReturnValue(join(directory, 'a/b/c/d/e/f/g/h'))
  onTestFinished(() => cwd.mockRestore())
  crash()
  expect(await broker.health()).toMatchObject({ isLive: true, isReady: false })
  await broker.ready()
  expect(await read(broker, 1)).toEqual(['a'])
})

test('a broker whose volume has vanished reports itself lost, and creates no new cluster', async () => {
  const { start, started, dataOf, entries, messages } = await service(1)
  const crash = inlineCrashes()
  const broker = await start(0)
  await broker.ready()
  entries.length = 0
  crash()
  await until(broker, 'it crashed and is restarting')
  rmSync(dataOf(0), { recursive: true })
  // Skips the backoff between restarts, and the shutdown's timeout.
  const { setTimer } = nodeClock
  const timers = vi.spyOn(nodeClock, 'setTimer').mockImplementation((_, run) => setTimer(1, run))
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never)
  onTestFinished(() => {
    timers.mockRestore()
    exit.mockRestore()
    // After the exit, nothing answers `close`.
    started.length = 0
  })
  await expect(broker.ready()).rejects.toThrow("mount the cluster's volume")
  expect((await broker.lost).message).toContain(`${dataOf(0)} is empty`)
  expect(await broker.health()).toMatchObject({ isLive: false, isReady: false })
  await expect.poll(() => exit.mock.calls).toEqual([[1]])
  expect(messages().join()).not.toContain('creating a new cluster')
})

test('the client runs transactions, and a KIP-848 group drops a dead member', async () => {
  const { start } = await service(1)
  const broker = await start(0)
  await broker.ready()
  await using producer = broker.client().producer({ transactionalId: 't' })
  await producer.transaction(tx => tx.send({ topic: 'orders', messages: [{ value: 'a' }] }))
  const options = { groupId: 'g', topics: ['orders'], fromBeginning: true, autoCommit: false }
  // A closed static member keeps its partitions until its session times out, so it stands in for a
  // killed member.
  const dead = broker
    .client()
    .consumer({ ...options, groupProtocol: 'consumer', groupInstanceId: 'a' })
  for await (const _ of dead.messages()) break
  await dead.close()
  expect(await read(broker, 1, 'consumer')).toEqual(['a'])
  await using admin = broker.client().admin()
  const [group] = await admin.describeConfigs({ resources: [{ type: 'group', name: 'g' }] })
  expect(group?.configs.get('consumer.session.timeout.ms')?.value).toBe('4000')
})

test.each([
  { users: [{ name: 'a', password: 'b' }] },
  { config: { listeners: 'SASL_PLAINTEXT://127.0.0.1:0' } },
])('a broker with %j refuses a peer port that needs no credentials', async logins => {
  const { start } = await service(1)
  await expect(start(0, { peers: {}, ...logins })).rejects.toThrow(/peer port. Set peers.secret/)
})

test('a broker without a client listener warns only of configs that have no effect', async () => {
  const { start, entries } = await service(1)
  await start(0, { config: { 'num.io.threads': 2, 'num.partitions': 2 } })
  expect(entries.flatMap(({ configs }) => configs ?? [])).toEqual(['num.io.threads'])
})

test('closing an inline broker that has no majority rejects a pending ready()', async () => {
  const { start } = await service(2)
  const both = await Promise.all([start(0), start(1)])
  await Promise.all(both.map(broker => broker.ready()))
  await Promise.all(both.map(broker => broker.close()))
  const alone = await start(0)
  const waiting = expect(alone.ready()).rejects.toThrow('broker 0 was closed')
  await alone.close()
  await waiting
})

test('no cluster forms if the cluster ids differ, or with bootstrap: false', async () => {
  const { start, messages } = await service(2)
  const first = await start(0)
  const stranger = await start(1, { cluster: 'A'.repeat(22) })
  await until(first, `belongs to cluster ${'A'.repeat(22)}`)
  await until(stranger, 'belongs to cluster 4kq2')
  const waiting = stranger.ready()
  await stranger.close()
  await expect(waiting).rejects.toThrow('broker 1 was closed')
  const careful = await start(1, { bootstrap: false })
  await expect(careful.ready({ timeoutMs: 300 })).rejects.toThrow('bootstrap is false')
  expect(messages().join()).toContain('two voters tolerate no failure')
  expect(messages().join()).not.toContain('creating a new cluster')
})

test('startBroker() rejects on problems that the operator can fix', async () => {
  const { start, directory, firstPort, messages } = await service(1)
  await expect(start(0, { env: { KLAMM_BROKER_BOOTSTRAP: '"true"' } })).rejects.toThrow()
  expect(messages()).toEqual([expect.stringContaining('KLAMM_BROKER_BOOTSTRAP: the quotes are')])
  await expect(start(0, { bootstrap: false })).rejects.toThrow("mount the cluster's volume")
  const file = join(directory, 'file')
  writeFileSync(file, '')
  await expect(start(0, { dataDirectory: file })).rejects.toThrow(`${file} cannot be used`)
  await expect(start(0, { logger: 'warn' as never })).rejects.toThrow('must be pino-compatible')
  const server = await listen(firstPort)
  await expect(start(0)).rejects.toThrow(`port ${firstPort} on 127.0.0.1 is in use`)
  await once(server.close(), 'close')
  await (await start(0)).close()
  await expect(start(0, { cluster: 'A'.repeat(22) })).rejects.toThrow('4kq2Jt0hQ3GmDq0mVvY0dw')
})

test('a voter of a new cluster does not start if its client port is in use', async () => {
  const { start, addressOf, firstPort } = await service(3)
  const server = await listen(firstPort + 3)
  onTestFinished(() => void server.close())
  await expect(start(0, { clients: { listen: addressOf(3) } })).rejects.toThrow(
    `port ${firstPort + 3} on 127.0.0.1 is in use`,
  )
})

test('with mutual TLS the client uses the certificate of its broker', async () => {
  const { start, directory } = await service(1)
  const ca = await authority()
  const { key, cert } = await signed(ca, 'broker-0')
  const [keystore, truststore] = [join(directory, 'own.pem'), join(directory, 'ca.pem')]
  writeFileSync(keystore, key + cert)
  writeFileSync(truststore, ca.cert)
  const broker = await start(0, {
    peers: { tls: { keystore, truststore, name: 'CN=broker-{id}' } },
  })
  await send(broker, 'a')
  expect(await read(broker, 1, 'consumer')).toEqual(['a'])
})

test('a broker with peers closes an existing data directory to other users', async () => {
  const { start, dataOf } = await service(1)
  mkdirSync(dataOf(0))
  chmodSync(dataOf(0), 0o755)
  await (await start(0)).ready()
  const folders = [dataOf(0), join(dataOf(0), 'meta')]
  expect(folders.map(path => statSync(path).mode & 0o007)).toEqual([0, 0])
})
