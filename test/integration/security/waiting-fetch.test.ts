// A fetch that waits when its login ends gets no record that is written later (SEC-7).

import { Kafka } from '@klamm/client'
import { startCluster } from '@klamm/cluster'
import { expect, test, vi } from 'vitest'

test.each([null, 'new'])(
  'a waiting fetch gets nothing after the password is %s',
  async password => {
    const users = ['root', 'bob'].map(name => ({ name, password: 'old' }))
    const config = { 'super.users': 'User:root;User:bob' }
    await using cluster = await startCluster({ zones: 1, mode: 'inline', users, config })
    await cluster.ready()
    await using admin = cluster.client().admin()
    await using producer = cluster.client().producer()
    const send = (value: string) => producer.send({ topic: 't', messages: [{ value }] })
    await send('before')
    const sasl = { mechanism: 'scram-sha-512', username: 'bob', password: 'old' } as const
    const bob = new Kafka({ brokers: cluster.bootstrapServers, logger: 'silent', sasl })
    const options = { partitions: 'all', fromBeginning: true, maxWaitMs: 10_000 } as const
    await using consumer = bob.consumer({ topics: ['t'], ...options })
    const seen: string[] = []
    const running = consumer.run({ eachMessage: ({ value }) => seen.push(`${value}`) })
    const ended = running.catch(({ code }) => code)
    await vi.waitFor(() => expect(seen).toEqual(['before']), 10_000)
    await admin.alterScramUsers([{ user: 'bob', password }])
    await send('after')
    expect([await ended, seen]).toEqual(['SASL_AUTHENTICATION_FAILED', ['before']])
  },
)
