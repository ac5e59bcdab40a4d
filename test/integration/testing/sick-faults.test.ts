// Tests the faults that make one broker slow, as its clients see them. Every time that is checked
// is a lower bound, which a busy machine cannot break.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

/** Creates a topic on these brokers, of which the first leads. Returns a function that sends. */
async function topicOn(cluster: Cluster, replicas: number[]) {
  const topic = `on-${replicas.join('-')}`
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic, replicaAssignment: [{ partition: 0, replicas }] }] })
  const producer = cluster.client().producer()
  const send = async (): Promise<number> => {
    const startMs = performance.now()
    await producer.send({ topic, messages: [{ value: 'x' }] })
    return performance.now() - startMs
  }
  await send()
  return send
}

const config = { 'broker.session.timeout.ms': 60_000, 'replica.lag.time.max.ms': 60_000 }

test('a sick disk or link delays the partitions that need it, and no others', async () => {
  await using cluster = await testCluster({ mode: 'inline', durability: 'memory', config })
  const [send, sendElsewhere] = [await topicOn(cluster, [1, 3]), await topicOn(cluster, [1, 2])]
  for (const rule of [
    { kind: 'hangDisk', brokerId: 3 },
    { kind: 'slowDisk', brokerId: 3, delayMs: 600_000 },
    { kind: 'cutLink', brokerId: 3, peerId: 1 },
    { kind: 'cutLink', brokerId: 1, peerId: 3 },
  ] as const) {
    const fault = await cluster.faults.add(rule)
    const sending = send()
    await sendElsewhere()
    expect(await Promise.race([sending, sleep(200, 'waits')]), rule.kind).toBe('waits')
    await fault.heal()
    await sending
  }
})

test('a broker with a hung disk can be killed and stopped', async () => {
  await using cluster = await testCluster({ mode: 'inline', zones: 1 })
  const send = await topicOn(cluster, [1])
  for (const end of ['kill', 'stop'] as const) {
    const fault = await cluster.faults.hangDisk()
    const log = await cluster.faults.logRequests({ api: 'Produce' })
    const sending = send()
    await log.hit({ timeoutMs: 60_000 })
    await cluster[end](1)
    await fault.heal()
    await cluster.restart(1)
    await sending
  }
  expect(cluster.failures).toEqual([])
})

test.each(['worker', 'process'] as const)(
  '%s: a CPU limit and a slow disk delay sends',
  async mode => {
    await using cluster = await testCluster({ mode, zones: 1, durability: 'memory', config })
    const send = await topicOn(cluster, [1])
    const limit = await cluster.faults.limitCpu({ share: 0.1 })
    // Of any second, nine tenths pass in blocks of 90 ms.
    let blockedMs = 0
    for (const endMs = performance.now() + 1_000; performance.now() < endMs;) {
      const ms = await send()
      if (ms > 45) blockedMs += ms
    }
    expect(blockedMs).toBeGreaterThan(250)
    await limit.heal()
    await cluster.faults.slowDisk({ delayMs: 300 })
    expect(await send()).toBeGreaterThan(295)
  },
)
