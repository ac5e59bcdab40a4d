// SASL authentication in virtual time: the same seed produces the same bytes, including those of
// re-authentication.

import { newUsers, openBroker } from '@klamm/broker'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'

const directoryId = 'c2ltLWRpcmVjdG9yeS0wMQ'

/** Runs an authenticating client for one minute, and returns the hash of the trace. */
async function minute(seed: number): Promise<string> {
  const world = new SimWorld({ seed })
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
      ['connections.max.reauth.ms', '10000'],
      ['offsets.topic.replication.factor', '1'],
    ]),
    onFailure: error => {
      throw error
    },
  })
  const broker = await scheduler.settle(opening)
  await scheduler.settle(broker.ready())
  const clientOf = (password: string) => {
    const sasl = { mechanism: 'scram-sha-512', username: user.name, password } as const
    const brokers = ['broker-1:9092']
    return new Kafka({ brokers, sasl, env: world.node(`client with ${password}`).start() }).admin()
  }
  const admin = clientOf(user.password)
  for (let i = 0; i < 60; i++) {
    await scheduler.settle(admin.describeCluster())
    await scheduler.runFor(1_000)
  }
  const refused = clientOf('wrong')
  const error = await scheduler.settle(refused.connect().catch((reason: unknown) => reason))
  expect(error).toMatchObject({ code: 'SASL_AUTHENTICATION_FAILED' })
  const { client } = broker.report().requests
  const logins = client.find(({ api }) => api === 'SaslHandshake')?.count ?? 0
  expect(logins).toBeGreaterThan(6)
  // The client used one connection throughout: a late re-authentication would have closed it.
  expect(client.find(({ api }) => api === 'ApiVersions')?.count).toBeLessThan(4)
  await scheduler.settle(Promise.all([admin.close(), refused.close()]))
  return world.trace.hash
}

test('a client authenticates and re-authenticates in time, identically for the same seed', async () => {
  expect(await minute(7)).toBe(await minute(7))
})
