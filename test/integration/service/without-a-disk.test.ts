// Clients that have only the peers' secret: an instance without a disk, and the klamm command.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type BrokerOptions, type ServiceBroker, startBroker } from '@klamm/cluster'
import { pino } from 'pino'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { authority, signed } from '../certificates.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'

const secret = 'the secret of the instances in this test'
const otherSecret = 'the secret of some other cluster altogether'
const directory = temporaryDirectory()
const firstPort = await freePorts(9)
const at = (offset: number): string => `127.0.0.1:${firstPort + offset}`
const [address, unused, clientListener] = [at(0), at(1), at(2)]
const entries: { msg: string }[] = []
const logger = pino({}, { write: line => entries.push(JSON.parse(line)) })
const common = { mode: 'inline', logger, env: {}, peers: { secret } } as const
let stored: ServiceBroker

function withDisk(name: string, listen: string): BrokerOptions {
  const config = {
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
  }
  return { ...common, dataDirectory: join(directory, name), join: listen, expect: 1, config }
}

async function start(options: BrokerOptions): Promise<ServiceBroker> {
  const broker = await startBroker({ ...common, ...options })
  onTestFinished(() => broker.close({ timeoutMs: 0 }))
  return broker
}

function file(name: string, text: string): string {
  writeFileSync(join(directory, name), text)
  return join(directory, name)
}

beforeAll(async () => {
  stored = await startBroker({ ...withDisk('main', address), clients: { listen: clientListener } })
  await stored.ready()
  await stored.client().queue('mail', { partitions: 1 })
})
afterEach(() => void vi.unstubAllEnvs())
afterAll(async () => {
  await stored.close()
})

test('an instance without a disk adds and works on jobs, and reports its health', async () => {
  const instance = await start({ join: [unused, address], metrics: at(3) })
  await instance.ready()
  expect(instance).toMatchObject({ id: -1, clusterId: stored.clusterId })
  const queue = await instance.client().queue<number, number>('mail')
  queue.worker(async ({ data }) => data * 2)
  expect(await (await queue.add('double', 21)).waitUntilFinished()).toBe(42)
  const healthy = { isLive: true, isReady: true, reasons: [], cluster: { status: 'healthy' } }
  await expect.poll(() => instance.health()).toMatchObject(healthy)
  const page = async (path: string) => (await fetch(`http://${at(3)}${path}`)).text()
  await expect.poll(() => page('/metrics')).toContain('\nklamm_diskless_ready 1\n')
  await expect.poll(() => page('/readyz')).toBe('ready\n')
  await instance.close({ leave: true })
  expect(await instance.health()).toMatchObject({ isReady: false })
  expect(() => instance.client()).toThrow('the instance was closed')
})

test('it waits for a cluster, and never uses another at the same address', async () => {
  const instance = await start({ join: at(4) })
  await expect(instance.ready({ timeoutMs: 1 })).rejects.toThrow('cannot reach the cluster')
  const first = await start(withDisk('first', at(4)))
  await instance.ready()
  await first.close()
  await (await start(withDisk('second', at(4)))).ready()
  await expect
    .poll(async () => (await instance.health()).reasons.join())
    .toContain(`expected ${first.clusterId}`)
  expect(await instance.metrics()).toContain('\nklamm_diskless_ready 0\n')
})

test('mistakes in the options are reported', async () => {
  const stranger = await start({ join: [address, unused], peers: { secret: otherSecret } })
  await expect(stranger.ready()).rejects.toThrow('has a different peers.secret: give all instances')
  await expect(start({ join: '192.0.2.1:9192', peers: {} })).rejects.toThrow('set peers.secret')
  await start({ join: address, expect: 3 })
  expect(entries).toContainEqual(expect.objectContaining({ ignored: ['expect'] }))
  await expect(start(withDisk('main', address))).rejects.toThrow('is in use by this process')
})

test('a broker leaves if another can take its data, and otherwise says why it stays', async () => {
  const first = await start(withDisk('leaving', at(7)))
  const instance = await start({ join: [at(7), at(8)] })
  await instance
    .client()
    .producer()
    .send({ topic: 'kept', messages: [{ value: 'a' }] })
  const second = await start({ ...withDisk('staying', at(7)), peers: { secret, listen: at(8) } })
  await second.ready()
  await first.close({ leave: true })
  const admin = instance.client().admin()
  const replicas = async () => (await admin.describeTopics(['kept']))[0]?.partitions[0]?.replicas
  await expect.poll(replicas).toEqual([second.id])
  expect(await admin.fetchTopicOffsets('kept')).toMatchObject([{ high: 1 }])
  await second.close({ leave: true })
  expect(entries.filter(({ msg }) => msg.includes('could not leave'))).toMatchObject([
    { reason: expect.stringContaining('no other broker remains') },
  ])
})

const listed = { code: 0, out: expect.stringContaining('"mail"'), err: '' }

test('the command takes the secret from a file, a variable or the file of a broker', async () => {
  const secretFile = file('secret', `${secret}\n`)
  expect(await klamm('queue', 'ls', '-b', address, '--peers-secret-file', secretFile)).toEqual(
    listed,
  )
  const config = file('broker.yaml', `join: ${address}\npeers: { secret: ${secret} }\n`)
  expect(await klamm('queue', 'ls', '--broker-config', config)).toEqual(listed)
  vi.stubEnv('KLAMM_PEERS_SECRET', secret)
  expect(await klamm('queue', 'ls', '-b', `${unused},${address}`)).toEqual(listed)
})

test("with a broker's variables the command needs no flag, and -b may be either port", async () => {
  vi.stubEnv('KLAMM_BROKER_JOIN', address)
  vi.stubEnv('KLAMM_BROKER_PEERS_SECRET_FILE', file('secret', secret))
  vi.stubEnv('KLAMM_BROKER_USERS_FILE', join(directory, 'unreadable'))
  expect(await klamm('queue', 'ls')).toEqual(listed)
  expect(await klamm('queue', 'ls', '-b', address)).toEqual(listed)
  expect(await klamm('queue', 'ls', '-b', clientListener)).toEqual(listed)
})

test('a missing, wrong or misplaced secret gives one line that does not show it', async () => {
  const failsWith = async (line: string, ...flags: string[]) => {
    const { code, err } = await klamm('queue', 'ls', ...flags)
    expect({ code, lines: err.trimEnd().split('\n') }).toEqual({
      code: 1,
      lines: [expect.stringContaining(line)],
    })
    expect(err).not.toContain('the secret of')
  }
  await failsWith(
    `${address} is a peer port, which needs the cluster's peers.secret`,
    '-b',
    address,
  )
  await failsWith('is a peer port, which needs', '--data-directory', join(directory, 'main'))
  await failsWith('no process that this user can reach', '--data-directory', directory)
  vi.stubEnv('KLAMM_PEERS_SECRET', otherSecret)
  await failsWith('the secret in KLAMM_PEERS_SECRET is not the peers.secret', '-b', address)
  await failsWith(`${clientListener} is not a peer port`, '-b', clientListener)
  await failsWith('connection refused. Give the peer address', '-b', unused)
  await failsWith('has 5 characters', '-b', address, '--peers-secret-file', file('short', 'short'))
})

test('a command that connects to nothing rejects the flags that name a directory', async () => {
  expect(await klamm('log', 'check', directory, '--data-directory', directory)).toMatchObject({
    code: 2,
    err: expect.stringContaining('--data-directory is for commands that connect'),
  })
})

test('the command reaches peer ports with mutual TLS, and without authentication', async () => {
  const ca = await authority()
  const { key, cert } = await signed(ca, 'orders')
  const tls = { keystore: file('own.pem', key + cert), truststore: file('ca.pem', ca.cert) }
  await (await start({ ...withDisk('open', at(5)), peers: {} })).ready()
  expect(await klamm('topic', 'ls', '-b', at(5))).toMatchObject({ code: 0, err: '' })
  const byDirectory = await klamm('topic', 'ls', '--data-directory', join(directory, 'open'))
  expect(byDirectory).toMatchObject({ code: 0, err: '' })
  await (await start({ ...withDisk('tls', at(6)), peers: { tls } })).ready()
  await (await start({ join: at(6), peers: { tls } })).ready()
  vi.stubEnv('KLAMM_BROKER_PEERS_LISTEN', at(6))
  vi.stubEnv('KLAMM_BROKER_PEERS_TLS_KEYSTORE', tls.keystore)
  vi.stubEnv('KLAMM_BROKER_PEERS_TLS_TRUSTSTORE', tls.truststore)
  expect(await klamm('topic', 'ls')).toMatchObject({ code: 0, err: '' })
})
