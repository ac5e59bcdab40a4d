// Page views arrive in a topic, some of them late, and are counted by page and minute.

import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster } from 'klamm'
import { feed, openCounts } from './counts.ts'

await using cluster = await startCluster({ config: { 'group.initial.rebalance.delay.ms': 0 } })
await cluster.ready()
const kafka = cluster.client()
await using admin = kafka.admin()
const configs = { 'retention.ms': -1 }
await admin.createTopics({ topics: [{ topic: 'views', numPartitions: 2, configs }] })

const counts = await openCounts(kafka, 'view-counts')
const stop = new AbortController()
const feeding = feed(kafka, 'views', counts.name, stop.signal)

const noon = Date.parse('2026-03-01T12:00Z')
const views = Array.from({ length: 300 }, (_, i) => ({
  key: i % 3 === 0 ? '/cart' : '/home',
  value: 'a view',
  // Not in the order of time.
  timestamp: noon + ((i * 7) % 150) * 1_000,
}))
await using producer = kafka.producer()
await producer.send({ topic: 'views', messages: views })

while ((await counts.getSummary()).totals.completed < views.length) await sleep(100)
stop.abort()
await feeding

for (const { key, value } of (await counts.getStates()).states) console.log(key, value)
console.log('one window:', await counts.getState('/cart 2026-03-01T12:01'))
await counts.close()
