// A backup in every way to start a cluster, and with an S3 endpoint that misbehaves.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { renameSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { temporaryDirectory } from '@klamm/base/fixture'
import { RestorePoint } from '@klamm/broker/restore'
import { Kafka } from '@klamm/client'
import { openObjectStore } from '@klamm/node/objects/open-object-store'
import { expect, onTestFinished, test } from 'vitest'
import { credentials, guardAws, region } from '../aws/guard.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { finished, startKlamm } from '../klamm-process.ts'
import { testCluster } from '../test-cluster.ts'
import { folderUrl } from './folder-url.ts'

const { signal } = new AbortController()
const root = temporaryDirectory()

const valueBytes = 100_000

async function produce(port: number): Promise<void> {
  const kafka = new Kafka({ brokers: `127.0.0.1:${port}`, requestTimeoutMs: 120_000 })
  await using admin = kafka.admin()
  await using producer = kafka.producer()
  await admin.createTopics({ topics: [{ topic: 't' }] })
  await producer.send({ topic: 't', messages: [{ value: randomBytes(valueBytes) }] })
}

/** Waits for a point that nobody has asked for. */
async function expectBackedUp(url: string): Promise<void> {
  const point = await eventually(async () => {
    const newest = await RestorePoint.open(openObjectStore(url), {}, signal).catch(() => undefined)
    return newest !== undefined && newest.sizeBytes > valueBytes ? newest : undefined
  }, 'a restore point with the record')
  await point.verify(() => {}, signal)
}

/** An S3 endpoint on loopback. Resolves with the URL of a backup in it. */
async function endpoint(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  return `s3://bucket/prefix?endpoint=http://127.0.0.1:${port}&region=${region}`
}

test('a broker file configures a backup', async () => {
  const [port, url] = [await freePorts(2), folderUrl(root, 'of-file')]
  const file = join(root, 'broker.yaml')
  const text = `
id: 1
cluster: 4kq2Jt0hQ3GmDq0mVvY0dw
data: ${root}/file-data
clients: { listen: '127.0.0.1:${port}' }
peers: { listen: '127.0.0.1:${port + 1}' }
voters: { 1: '127.0.0.1:${port + 1}' }
logLevel: error
backup: { url: '${url}', intervalMs: 200 }`
  writeFileSync(file, text)
  const { child, code } = startKlamm(['broker', '--config', file])
  await produce(port)
  await expectBackedUp(url)
  child.kill()
  expect(await code).toBe(0)
})

test('cluster.yaml configures a backup', async () => {
  const [port, url] = [await freePorts(1), folderUrl(root, 'of-spec')]
  const file = join(root, 'cluster.yaml')
  const text = `
name: lab
network: { subnets: { a: 127.0.0.0/24 } }
storage: { size: 1GiB }
access: { listeners: [{ protocol: PLAINTEXT, port: ${port} }] }
backup: { url: '${url}', intervalMs: 200 }`
  writeFileSync(file, text)
  const provision = (...args: string[]) =>
    finished(startKlamm(['provision', ...args, '--home', join(root, 'home'), '-f', file]))
  try {
    const { code, err } = await provision('apply')
    expect(code, err).toBe(0)
    await produce(port)
    await expectBackedUp(url)
  } finally {
    await provision('destroy', '--yes')
  }
})

test('klamm up --backup reports a refusal without the secrets that the store repeats', async () => {
  await using _guard = await guardAws()
  const sessionToken = 'made-up-session-token'
  const requests: string[] = []
  const url = await endpoint((request, response) => {
    const echo = JSON.stringify(request.headers) + credentials.secretAccessKey
    requests.push(echo)
    response
      .writeHead(403)
      .end(`<Error><Code>InvalidToken</Code><Message>${echo}</Message></Error>`)
  })
  const port = await freePorts(2)
  const options = `--zones 1 --mode inline --durability memory --log-level debug --port ${port}`
  process.env.AWS_SESSION_TOKEN = sessionToken
  const up = startKlamm([
    'up',
    ...options.split(' '),
    '--metrics-port',
    `${port + 1}`,
    '--backup',
    url,
  ])
  delete process.env.AWS_SESSION_TOKEN
  const ended = finished(up)
  await produce(port)
  await using admin = new Kafka({ brokers: `127.0.0.1:${port}` }).admin()
  const failure = inspect(await admin.backUpNow().catch((error: unknown) => error))
  const health = await klamm('-b', `127.0.0.1:${port}`, 'cluster', 'health')
  const page = await (await fetch(`http://127.0.0.1:${port + 1}/healthz`)).text()
  const metrics = await (await fetch(`http://127.0.0.1:${port + 1}/metrics`)).text()
  up.child.kill()
  const { out, err } = await ended
  for (const text of [failure, health.out, page]) expect(text).toContain('HTTP 403 InvalidToken')
  expect(health.code).toBe(10)
  expect(metrics).toContain('klamm_backup_point_timestamp_seconds{broker="1"} 0\n')
  expect(metrics).toMatch(/^klamm_backup_age_seconds{broker="1"} \d/m)
  expect(requests[0]).toContain(sessionToken)
  const shown = [failure, health.out, health.err, page, metrics, out, err].join()
  for (const secret of [sessionToken, credentials.secretAccessKey, 'Signature=']) {
    expect(shown).not.toContain(secret)
  }
})

test('a store that hangs, fails or cuts connections fails no request, and gets few objects at once', async () => {
  await using _guard = await guardAws()
  const objects = new Map<string, Buffer>()
  let fault: 'hangs' | 'fails' | 'cuts' | undefined
  const hanging: Socket[] = []
  let failedCount = 0
  const url = await endpoint(async (request, response) => {
    const key = request.url ?? ''
    if (fault === 'hangs' && key.includes('/data/')) {
      hanging.push(request.resume().socket)
      return
    }
    if (fault === 'fails' || fault === 'cuts') {
      failedCount += 1
      if (fault === 'cuts') request.socket.destroy()
      else response.writeHead(503).end('<Error><Code>SlowDown</Code></Error>')
      return
    }
    const body = Buffer.concat(await request.toArray().catch(() => []))
    if (request.method === 'PUT') objects.set(key, body)
    if (key.includes('list-type')) response.end('<ListBucketResult></ListBucketResult>')
    else if (request.method === 'PUT') response.end()
    else if (objects.has(key)) response.end(objects.get(key))
    else response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>')
  })
  const backup = { url, intervalMs: 3_600_000 }
  await using cluster = await testCluster({ zones: 1, backup, logLevel: 'silent' })
  const [admin, producer] = [cluster.client().admin(), cluster.client().producer()]
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: 1 }] })
  await admin.backUpNow()
  const messages = [{ value: randomBytes(900_000) }]
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) await producer.send({ topic: 't', messages })
  }
  const expectNoPoint = () => expect(admin.backUpNow({ timeoutMs: 300 })).rejects.toThrow()

  fault = 'hangs'
  await write(30)
  await expectNoPoint()
  await expect.poll(() => hanging.length).toBeGreaterThan(1)
  await write(5)
  expect(hanging.filter(each => !each.destroyed).length).toBeLessThanOrEqual(2)
  for (fault of ['fails', 'cuts'] as const) {
    failedCount = 0
    for (const each of hanging) each.destroy()
    await expectNoPoint()
    await expect.poll(() => failedCount).toBeGreaterThan(0)
    await write(1)
  }

  fault = undefined
  expect(await admin.backUpNow({ timeoutMs: 120_000 })).toMatchObject({ problem: undefined })
  const storedBytes = [...objects.values()].reduce((sum, { length }) => sum + length, 0)
  expect(storedBytes).toBeGreaterThan(37 * 900_000)
})

test('retention goes on deleting records while the store is unusable', async () => {
  const path = join(root, 'unusable')
  const config = { 'log.retention.check.interval.ms': 100 }
  const backup = { url: folderUrl(path), intervalMs: 100 }
  await using cluster = await testCluster({ zones: 1, backup, config, logLevel: 'silent' })
  const [admin, producer] = [cluster.client().admin(), cluster.client().producer()]
  const configs = { 'retention.bytes': 3 * valueBytes }
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: 1, configs }] })
  await admin.backUpNow()
  renameSync(path, `${path}-away`)
  writeFileSync(path, '')
  const messages = [{ value: randomBytes(valueBytes) }]
  for (let i = 0; i < 30; i++) await producer.send({ topic: 't', messages })
  await expect(admin.backUpNow()).rejects.toThrow('cannot use')
  const start = async () => await admin.listOffsets([{ topic: 't', partition: 0, at: 'earliest' }])
  await expect.poll(async () => (await start())[0]?.offset).toBeGreaterThan(20)
})
