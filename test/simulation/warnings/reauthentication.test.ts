// Re-authentication on a connection that has a long poll in flight.

import { newUsers, openBroker } from '@klamm/broker'
import { Kafka } from '@klamm/client'
import { SimLogger, SimWorld } from '@klamm/sim'
import { expect, test, vi } from 'vitest'

const directoryId = 'c2ltLWRpcmVjdG9yeS0wMQ'

test('an idle worker re-authenticates without losing a connection', async () => {
  const world = new SimWorld({ seed: 1 })
  const { scheduler } = world
  const env = world.node('broker-1').start()
  const listener = {
    name: 'CLIENTS',
    protocol: 'SASL_PLAINTEXT',
    listen: { kind: 'tcp', host: 'broker-1', port: 9092 },
    advertised: { host: 'broker-1' },
  } as const
  const user = { name: 'alice', password: 'right' }
  const opening = openBroker(env, {
    brokerId: 1,
    clusterId: 'c2ltLWNsdXN0ZXItMDAwMA',
    zone: 'a',
    directoryId,
    voters: [{ nodeId: 1, directoryId }],
    listeners: [listener],
    firstUsers: await newUsers([user], env.secrets),
    config: new Map([
      ['connections.max.reauth.ms', '5000'],
      ['super.users', 'User:alice'],
      ['default.replication.factor', '1'],
      ['min.insync.replicas', '1'],
      ['offsets.topic.replication.factor', '1'],
    ]),
    onFailure: error => {
      throw error
    },
  })
  const broker = await scheduler.settle(opening)
  await scheduler.settle(broker.ready())
  const sasl = { mechanism: 'scram-sha-512', username: user.name, password: user.password } as const
  const kafka = new Kafka({ brokers: ['broker-1:9092'], sasl, env: world.node('client').start() })
  const queue = await scheduler.settle(kafka.queue('mail'))
  expect(queue.isStore).toBe(true)
  const seen: string[] = []
  const worker = queue.worker(job => void seen.push(job.name))
  // Only one poll per broker is short, so the second worker's is long.
  const other = (await scheduler.settle(kafka.queue('other'))).worker(() => {})
  using warn = vi.spyOn(SimLogger.prototype, 'warn')
  await scheduler.settle(queue.add('welcome', {}))
  await scheduler.runFor(20_000)
  const countOf = (name: string): number =>
    broker.report().requests.client.find(({ api }) => api === name)?.count ?? 0
  const [connections, logins] = [countOf('ApiVersions'), countOf('SaslHandshake')]
  await scheduler.runFor(120_000)
  expect(countOf('SaslHandshake')).toBeGreaterThan(logins + 20)
  expect(countOf('ApiVersions')).toBe(connections)
  expect(seen).toEqual(['welcome'])
  expect(warn.mock.calls).toEqual([])
  await scheduler.settle(Promise.all([worker.close(), other.close()]))
})
