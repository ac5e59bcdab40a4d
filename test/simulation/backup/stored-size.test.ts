// A data object is deleted only when no log needs any part of it.

import { Kafka } from '@klamm/client'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const limitMs = 1_000_000

test.for(['a compacted topic', 'a quiet queue'])(
  "%s does not keep a busy queue's finished jobs in the backup",
  async neighbour => {
    const world = new SimWorld({ seed: 1 })
    const objects = new SimObjectStore(world.scheduler, world.random('objects'))
    const backup = { intervalMs: 1_000, retentionMs: 20_000 }
    const config = new Map([['log.retention.check.interval.ms', '5000']])
    const cluster = new SimCluster({ world, brokerIds: [1], config, objects, backup })
    cluster.start(1)
    await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
    const env = world.node('client').start()
    const kafka = new Kafka({ brokers: ['broker-1:9092'], env })
    const sizes: number[] = []
    async function run() {
      const configs = { 'cleanup.policy': 'compact' }
      await kafka.admin().createTopics({ topics: [{ topic: 'positions', configs }] })
      const [producer, quiet] = [kafka.producer(), await kafka.queue('quiet')]
      const busy = await kafka.queue('busy', { history: { count: 0 } })
      busy.worker(() => {})
      for (let second = 1; second <= 300; second++) {
        await busy.add('job', 'x'.repeat(50_000))
        if (neighbour === 'a quiet queue') await quiet.add('job', second)
        else await producer.send({ topic: 'positions', messages: [{ key: 'k', value: 'v' }] })
        await env.clock.sleep(1_000)
        sizes.push([...objects.objects.values()].reduce((sum, each) => sum + each.length, 0))
      }
    }
    await world.scheduler.settle(run(), limitMs)
    const peakFrom = (second: number) => Math.max(...sizes.slice(second, second + 100))
    // The busy queue writes 5 MB in that time.
    expect(peakFrom(200) - peakFrom(100)).toBeLessThan(1_000_000)
  },
)
