// Compares the metrics and health endpoints of real clusters with the activity of their clients.

import type { Cluster, ClusterMode } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

const modes: readonly ClusterMode[] = ['inline', 'worker', 'process']
const records = 300

async function ask(cluster: Cluster, path: string) {
  const response = await fetch(`${cluster.metricsUrl}${path}`)
  return { status: response.status, body: await response.text() }
}

/** The sum over all series of a metric that have these labels. */
async function sum(cluster: Cluster, name: string, ...labels: readonly string[]): Promise<number> {
  const { body } = await ask(cluster, '/metrics')
  const series = body.split('\n').filter(line => line.startsWith(`${name}{`))
  const chosen = series.filter(line => labels.every(label => line.includes(label)))
  return chosen.reduce((total, line) => total + Number(line.slice(line.lastIndexOf(' '))), 0)
}

test.each(modes)(
  '%s: the metrics report produced records, requests and consumer lag',
  async mode => {
    await using cluster = await testCluster({ mode, metricsPort: 0 })
    const kafka = cluster.client()
    await using admin = kafka.admin()
    await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 3 }] })
    await using producer = kafka.producer()
    const sends = Array.from({ length: records }, (_, i) =>
      producer.send({ topic: 'orders', messages: [{ partition: i % 3, value: `order ${i}` }] }),
    )
    // Also scrape while the sends are in flight.
    expect((await ask(cluster, '/metrics')).status).toBe(200)
    await Promise.all(sends)
    const topic = 'topic="orders"'
    expect(await sum(cluster, 'kafka_server_brokertopicmetrics_messagesin_total', topic)).toBe(
      records,
    )
    expect(await sum(cluster, 'kafka_topic_partition_current_offset', topic)).toBe(records)
    expect(await sum(cluster, 'kafka_server_replicamanager_leadercount')).toBeGreaterThanOrEqual(3)
    expect(await sum(cluster, 'kafka_controller_kafkacontroller_activecontrollercount')).toBe(1)
    const produced = await sum(cluster, 'kafka_network_requestmetrics_requests_total', 'Produce')
    expect(produced).toBeGreaterThan(0)
    expect(produced).toBeLessThanOrEqual(records)

    await admin.setOffsets({
      groupId: 'billing',
      topic: 'orders',
      partitions: [{ partition: 0, offset: 90 }],
    })
    expect(await sum(cluster, 'kafka_consumergroup_lag', topic, 'partition="0"')).toBe(10)
  },
)

test('/readyz and /healthz report a killed broker until it has restarted', async () => {
  await using cluster = await testCluster({ metricsPort: 0 })
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 3 }] })
  const becomes = (path: string, text: string) =>
    eventually(async () => {
      const { body, status } = await ask(cluster, path)
      return body.includes(text) ? status : undefined
    }, `${path} says ${text}`)
  expect(await becomes('/readyz', 'ready\n')).toBe(200)
  await cluster.kill(2)
  expect(await becomes('/readyz', 'broker 2: it does not respond')).toBe(503)
  expect(await becomes('/healthz', 'broker 2 is fenced')).toBe(200)
  expect(await becomes('/healthz', 'replicas not in sync: orders-')).toBe(200)
  expect(await becomes('/livez', 'ok')).toBe(200)
  await cluster.restart(2)
  expect(await becomes('/healthz', '"healthy"')).toBe(200)
})
