import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

test.each([
  ['inline', 'memory'],
  ['worker', 'os'],
] as const)('slow reads hold a replay, and no send (%s, %s)', async (mode, durability) => {
  const stored = durability === 'os' && { dataDirectory: temporaryDirectory() }
  await using cluster = await testCluster({ mode, durability, zones: 1, ...stored })
  const kafka = cluster.client()
  await kafka.admin().createTopics({ topics: [{ topic: 'old' }] })
  const producer = kafka.producer()
  const send = (value: string) => producer.send({ topic: 'old', messages: [{ value }] })
  await send('a')
  await send('b')
  const fault = await cluster.faults.slowDisk({ delayMs: 0, readDelayMs: 600_000 })
  const seen: string[] = []
  await using consumer = kafka.consumer({ groupId: 'g', topics: ['old'], fromBeginning: true })
  void consumer.run({ eachMessage: ({ value }) => void seen.push(`${value}`) })
  await new Promise(resolve => setTimeout(resolve, 500))
  await send('c')
  expect(seen).toEqual([])

  await cluster.faults.slowDisk({ delayMs: 0, readDelayMs: 1 })
  await fault.heal()
  await expect.poll(() => seen).toEqual(['a', 'b', 'c'])
  const counter = durability === 'os' ? 'read_bytes' : 'reads'
  await expect
    .poll(() => cluster.metrics())
    .toMatch(new RegExp(`^klamm_disk_${counter}_total\\S* [1-9]`, 'm'))
  await expect(cluster.faults.slowDisk({ delayMs: 0 })).rejects.toThrow('delayMs must be')
})
