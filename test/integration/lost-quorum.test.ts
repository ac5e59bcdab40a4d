// What operators and clients see while a majority of the voters is down.

import { once } from 'node:events'
import { mkdtempDisposable, rm } from 'node:fs/promises'
import { createConnection } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka } from '@klamm/client'
import { expect, test } from 'vitest'
import { eventually } from './eventually.ts'
import { klamm } from './klamm-command.ts'
import { testCluster } from './test-cluster.ts'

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

test('a broker with an empty disk does not report a valid password as invalid', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'klamm-lost-quorum-'))
  await using cluster = await testCluster({
    mode: 'inline',
    durability: 'os',
    logLevel: 'silent',
    dataDirectory: directory.path,
    users: [{ name: 'alice', password: 'secret' }],
  })
  const brokers = cluster.bootstrapServers[2] ?? ''
  const connect = async (password: string): Promise<void> => {
    const sasl = { mechanism: 'scram-sha-256', username: 'alice', password } as const
    await using admin = new Kafka({ brokers, sasl }).admin()
    await admin.connect({ failFast: true })
  }
  await Promise.all([1, 2, 3].map(brokerId => cluster.kill(brokerId)))
  await rm(join(directory.path, 'broker-3'), { recursive: true })
  const restarted = cluster.restart(3)
  restarted.catch(() => undefined)
  await eventually(() => isListening(brokers), 'the listener of broker 3')
  await expect(connect('secret')).rejects.toMatchObject({ retriable: true })

  await Promise.all([cluster.restart(1), cluster.restart(2), restarted])
  await cluster.ready()
  await connect('secret')
  await expect(connect('wrong')).rejects.toMatchObject({ code: 'SASL_AUTHENTICATION_FAILED' })
})
