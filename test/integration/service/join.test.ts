// startBroker with `join`: forming a cluster, joining one, and never having two.

import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type BrokerOptions, type ServiceBroker, startBroker } from '@klamm/cluster'
import { expect, onTestFinished, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { inAnHour } from '../first-deploy.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'

const secret = 'the secret of the instances in this test'

async function service(size: number) {
  const directory = temporaryDirectory()
  const firstPort = await freePorts(size)
  const addresses = Array.from({ length: size }, (_, i) => `127.0.0.1:${firstPort + i}`)
  const started: ServiceBroker[] = []
  onTestFinished(async () => {
    await Promise.all(started.map(broker => broker.close({ timeoutMs: 0 })))
  })
  const dataOf = (i: number): string => join(directory, `${i}`)
  const alone = async (i: number, options: BrokerOptions = {}): Promise<ServiceBroker> => {
    const common = {
      dataDirectory: dataOf(i),
      mode: 'inline',
      logLevel: 'silent',
      env: {},
    } as const
    const broker = await startBroker({ ...common, ...options })
    started.push(broker)
    return broker
  }
  const start = (i: number, options: BrokerOptions = {}) =>
    alone(i, { join: addresses, expect: 3, peers: { secret, listen: addresses[i] }, ...options })
  return { alone, start, addresses, dataOf }
}

function until(broker: ServiceBroker, reason: string): Promise<true> {
  return eventually(async () => {
    const { reasons, cluster } = await broker.health()
    return [...reasons, ...cluster.reasons].join().includes(reason) || undefined
  }, reason)
}

function recordingLogger() {
  const messages: string[] = []
  const log = (message: string): void => void messages.push(message)
  return { messages, logger: { messageFirst: true, debug() {}, info: log, warn: log, error: log } }
}

const allReady = (brokers: ServiceBroker[]) => Promise.all(brokers.map(broker => broker.ready()))

test('instances that start at once form one cluster, and keep their ids', async () => {
  const { start } = await service(4)
  const brokers = await Promise.all([0, 1, 2, 3].map(i => start(i)))
  await allReady(brokers)
  expect(new Set(brokers.map(({ clusterId }) => clusterId)).size).toBe(1)
  expect(new Set(brokers.map(({ id }) => id)).size).toBe(4)
  await brokers[2]?.close()
  const again = await start(2, { mode: 'worker' })
  expect([again.id, again.clusterId]).toEqual([brokers[2]?.id, brokers[2]?.clusterId])
  await again.ready()
})

test('an instance says whom it waits for, and closes meanwhile', async () => {
  const { start, addresses } = await service(3)
  const first = await start(0, { mode: 'worker' })
  await start(1)
  await until(first, `no answer from ${addresses[2]} (connection refused)`)
  await until(first, 'run an instance with a dataDirectory at every address')
  expect([first.id, first.clusterId]).toEqual([-1, ''])
  await expect(first.ready({ timeoutMs: 1 })).rejects.toThrow('the data directory is empty')
  await first.close()
  await start(0)
})

test('an instance with data keeps its cluster, also one with configured ids', async () => {
  const { alone, start, addresses } = await service(3)
  const cluster = '4kq2Jt0hQ3GmDq0mVvY0dw'
  const before = await alone(2, { id: 0, cluster, voters: { 0: `${addresses[2]}` } })
  await (await before.client().queue('mail')).add('a', 'kept')
  await before.close()
  const empty = await Promise.all([start(0), start(1)])
  await until(empty[0], 'no answer')
  const brokers = [...empty, await start(2)]
  await allReady(brokers)
  expect(brokers.map(({ clusterId }) => clusterId)).toEqual([cluster, cluster, cluster])
  const queue = await empty[0].client().queue('mail')
  expect(await new Promise(resolve => queue.worker(job => resolve(job.data)))).toBe('kept')
})

test('two clusters never merge, say so, and get no new instance', async () => {
  const { alone, start } = await service(3)
  for (const i of [0, 1]) {
    const broker = await alone(i)
    await broker.ready()
    await broker.close()
  }
  const [one, two] = await Promise.all([start(0), start(1)])
  await until(one, `another cluster (${two.clusterId}`)
  await until(two, `another cluster (${one.clusterId}`)
  expect((await one.health()).cluster.status).toBe('degraded')
  const third = await start(2)
  await until(third, 'join leads to 2 clusters')
  await two.close()
  await third.ready()
  expect(third.clusterId).toBe(one.clusterId)
})

test('an instance with another secret says so, and forms no cluster', async () => {
  const { start, addresses } = await service(2)
  await (await start(0, { expect: 1, bootstrap: inAnHour() })).ready()
  const peers = { secret: 'x'.repeat(32), listen: addresses[1] }
  await until(await start(1, { expect: 1, bootstrap: inAnHour(), peers }), 'different peers.secret')
})

test('instances that cannot ask everyone wait for klamm cluster init', async () => {
  const { start, addresses, dataOf } = await service(4)
  const file = `${dataOf(0)}.secret`
  writeFileSync(file, secret)
  const init = (...args: string[]) =>
    klamm('cluster', 'init', '-b', `${addresses[1]}`, '--format', 'json', ...args)
  const withSecret = ['--peers-secret-file', file, '--timeout', '60']
  const failure = (text: string) => ({ code: 1, err: expect.stringContaining(text) })
  expect(await init(...withSecret)).toMatchObject(failure('no instance answers'))
  // Neither `true` nor a time that has passed is a permission.
  const past = new Date(Date.now() - 1_000).toISOString()
  const brokers = await Promise.all(
    [true, true, past].map((bootstrap, i) => start(i, { bootstrap })),
  )
  for (const [i, each] of brokers.entries())
    await until(each, `"klamm cluster init -b ${addresses[i]}"`)
  expect(await init()).toMatchObject(failure("needs the cluster's peers.secret"))
  const { code, out } = await init(...withSecret)
  await allReady(brokers)
  const { clusterId } = JSON.parse(out)
  expect([code, ...brokers.map(each => each.clusterId)]).toEqual([0, ...Array(3).fill(clusterId)])
  expect(await init(...withSecret)).toMatchObject(failure(`${clusterId} exists already`))
})

test('klamm cluster init reports what the instances still wait for', async () => {
  const { start, addresses } = await service(3)
  await until(await start(0, { peers: { listen: addresses[0] } }), 'no answer')
  const { code, err } = await klamm('cluster', 'init', '-b', `${addresses[0]}`, '--timeout', '1')
  expect([code, err]).toEqual([1, expect.stringContaining(`no answer from ${addresses[1]}`)])
})

test('a time in bootstrap must have a zone, and must be near', async () => {
  const { start } = await service(3)
  await expect(start(0, { bootstrap: '2030-01-31T12:00' })).rejects.toThrow('a time with its zone')
  await expect(start(0, { bootstrap: '2999-01-31T12:00Z' })).rejects.toThrow('two hours ahead')
})

test('an instance without join serves instances without a disk under its name', async () => {
  const { alone, addresses } = await service(1)
  const advertise = `${addresses[0]}`.replace('127.0.0.1', 'localhost')
  await (await alone(0, { peers: { secret, advertise } })).ready()
  await using worker = await startBroker({ join: advertise, peers: { secret }, env: {} })
  await (await worker.client().queue('mail')).add('a', 'b')
})

test('bootstrap: false keeps a lone instance from starting empty', async () => {
  const { alone } = await service(1)
  await expect(alone(0, { bootstrap: false })).rejects.toThrow('bootstrap is false')
  await (await alone(0)).ready()
})

test('a copy of a data directory is refused, and the original keeps working', async () => {
  const { start, addresses, dataOf } = await service(4)
  const three = { join: addresses.slice(0, 3) }
  const { logger, messages: warnings } = recordingLogger()
  const brokers = await Promise.all([0, 1, 2].map(i => start(i, three)))
  await allReady(brokers)
  await brokers[2]?.close()
  cpSync(dataOf(2), dataOf(3), { recursive: true })
  const original = await start(2, { ...three, logger, logLevel: 'warn' })
  await original.ready()
  const queue = await original.client().queue('mail')
  const refusal = `another instance has this id: broker ${original.id} already runs at ${addresses[2]}`
  await expect(start(3, three)).rejects.toThrow(refusal)
  // The others name the original, even if `join` does not.
  await expect(start(3, { join: addresses.slice(0, 2) })).rejects.toThrow(refusal)
  await eventually(
    async () => warnings.join().includes('another instance has this id') || undefined,
    'a warning of the original',
  )
  await queue.add('a', 'b')
  await eventually(async () => (await original.health()).isReady || undefined, 'readiness')
})

test('of two instances with one id that meet later, the younger stops', async () => {
  const { alone, start, addresses, dataOf } = await service(2)
  const first = await alone(0)
  await first.ready()
  await first.close()
  cpSync(dataOf(0), dataOf(1), { recursive: true })
  // Only the older one has the other's address, and finds it when it next looks around.
  const older = await start(0)
  await older.ready()
  const younger = await start(1, { join: addresses.slice(1) })
  await until(younger, 'another instance has this id')
  expect(await older.health()).toMatchObject({ isReady: true })
})

test('a first start and its first queue log a few lines', async () => {
  const { alone } = await service(1)
  const { logger, messages } = recordingLogger()
  const broker = await alone(0, { logger, logLevel: 'info' })
  await (await broker.client().queue('mail')).add('a', 'b')
  expect(messages.filter(each => each !== 'slow request').length, `${messages}`).toBeLessThan(10)
})
