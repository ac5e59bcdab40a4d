// What operators and clients see while a majority of the voters is down.

import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

async function isListening(address: string): Promise<true | undefined> {
  const [host, port] = address.split(':')
  const socket = createConnection(Number(port), host)
  return once(socket, 'connect')
    .then(
      () => true as const,
      () => undefined,
    )
    .finally(() => socket.destroy())
}

test('cluster health reports a lost quorum, although no broker could be fenced', async () => {
  await using cluster = await testCluster({ mode: 'inline', durability: 'memory' })
  await Promise.all([cluster.kill(2), cluster.kill(3)])
  const args = ['-b', cluster.bootstrapServers[0] ?? '', '--timeout', '3', '--format', 'json']
  const page = ['--page', `http://${cluster.bootstrapServers[1]}/healthz`]
  // A quorum leader that has lost its followers takes a moment to resign.
  const { code, out } = await eventually(async () => {
    const result = await klamm('cluster', 'health', ...args, ...page)
    return result.out.includes('quorum') ? result : undefined
  }, 'a report of the lost quorum')
  expect(code).toBe(10)
  expect(JSON.parse(out).reasons).toEqual([
    'the metadata quorum does not respond: a majority of the voters may be down',
    'broker 2 does not respond',
    'broker 3 does not respond',
  ])
})

test('instances with and without a disk are live but not ready without a quorum', async () => {
  const directory = temporaryDirectory()
  const firstPort = await freePorts(3)
  const addresses = [0, 1, 2].map(i => `127.0.0.1:${firstPort + i}`)
  const warnings: string[] = []
  const warn = (message: string): void => void warnings.push(message)
  const logger = { messageFirst: true, debug() {}, info() {}, warn, error: warn }
  const common = { mode: 'inline', env: {}, logger } as const
  const voters = Object.fromEntries(addresses.entries())
  const cluster = '4kq2Jt0hQ3GmDq0mVvY0dw'
  await using stack = new AsyncDisposableStack()
  const start = async (options: Parameters<typeof startBroker>[0]) => {
    const broker = await startBroker({ ...common, ...options })
    stack.defer(() => broker.close({ timeoutMs: 0 }))
    return broker
  }
  const [left, ...gone] = await Promise.all(
    [0, 1, 2].map(id => start({ id, cluster, voters, dataDirectory: join(directory, `${id}`) })),
  )
  const guest = await start({ join: addresses })
  await Promise.all([left, guest, ...gone].map(each => each?.ready()))
  await Promise.all(gone.map(each => each.close({ timeoutMs: 0 })))
  for (const instance of [left, guest]) {
    const health = await eventually(async () => {
      const found = await instance?.health()
      return found?.reasons.join().includes('klamm recover') ? found : undefined
    }, 'a report of the lost quorum')
    expect(health).toMatchObject({ isLive: true, isReady: false })
    expect(health.cluster.status).toBe('unavailable')
  }
  expect(warnings).toContain('the cluster has lost its quorum: writes wait or fail')
})

test('a broker with an empty disk does not report a valid password as invalid', async () => {
  const directory = temporaryDirectory()
  await using cluster = await testCluster({
    mode: 'inline',
    durability: 'os',
    logLevel: 'silent',
    dataDirectory: directory,
    users: [{ name: 'alice', password: 'secret' }],
  })
  const brokers = cluster.bootstrapServers[2] ?? ''
  const connect = async (password: string): Promise<void> => {
    const sasl = { mechanism: 'scram-sha-256', username: 'alice', password } as const
    await using admin = new Kafka({ brokers, sasl }).admin()
    await admin.connect({ failFast: true })
  }
  await Promise.all([1, 2, 3].map(brokerId => cluster.kill(brokerId)))
  await rm(join(directory, 'broker-3'), { recursive: true })
  const restarted = cluster.restart(3)
  restarted.catch(() => undefined)
  await eventually(() => isListening(brokers), 'the listener of broker 3')
  await expect(connect('secret')).rejects.toMatchObject({ retriable: true })

  await Promise.all([cluster.restart(1), cluster.restart(2), restarted])
  await cluster.ready()
  await connect('secret')
  await expect(connect('wrong')).rejects.toMatchObject({ code: 'SASL_AUTHENTICATION_FAILED' })
})

test('queue() waits for instances that start late, and other calls name them', async () => {
  const directory = temporaryDirectory()
  const firstPort = await freePorts(2)
  const addresses = [0, 1].map(i => `127.0.0.1:${firstPort + i}`)
  const common = { mode: 'inline', env: {}, logLevel: 'silent', join: addresses } as const
  const start = (i: number) =>
    startBroker({
      ...common,
      expect: 2,
      peers: { listen: `${addresses[i]}` },
      dataDirectory: join(directory, `${i}`),
    })
  await using early = await start(0)
  await using diskless = await startBroker(common)
  const opened = Promise.all(
    [early, diskless].map(each => each.client({ requestTimeoutMs: 4_000 }).queue('mail')),
  )
  const admin = early.client({ requestTimeoutMs: 8_000 }).admin()
  await expect(admin.listTopics()).rejects.toThrow(`no answer from ${addresses[1]}`)
  await using _late = await start(1)
  expect((await opened).map(({ name }) => name)).toEqual(['mail', 'mail'])
}, 120_000)
