// Tests programs that call connect() every time they need a connection.

import { expect, test } from 'vitest'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { Kafka, logLevel } from './index.ts'

test.each(['producer', 'admin'] as const)(
  'one %s that connects twice leaks nothing after disconnect()',
  async of => {
    await using cluster = new FakeCluster({ brokers: 1 })
    const { env, bootstrap: brokers } = cluster
    const client = new Kafka({ brokers, env, logLevel: logLevel.NOTHING })[of]()
    await cluster.settle(Promise.all([client.connect(), client.connect()]))
    await cluster.settle(client.disconnect())
    // Also disconnect while connect() is still pending.
    const connecting = client.connect()
    await cluster.settle(client.disconnect())
    await cluster.settle(connecting)
    await cluster.run(1_000)
    expect(cluster.openConnections).toBe(0)
    expect(cluster.pendingTimers).toBe(0)
  },
)
