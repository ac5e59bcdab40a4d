// A cluster with durability 'os' is killed, and started again after a reboot.

import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const topic = 'letters'

/** Simulates a reboot by changing the boot id stored in the directory. */
function reboot(directory: string): void {
  const path = join(directory, '.unsynced')
  const marker: object = JSON.parse(readFileSync(path, 'utf8'))
  writeFileSync(path, JSON.stringify({ ...marker, bootId: 'an earlier one' }))
}

test.each([1, 3])('%i brokers keep their topics and records across a reboot', async count => {
  const dataDirectory = temporaryDirectory()
  const brokerIds = [1, 2, 3].slice(0, count)
  const zones = brokerIds.map(id => `zone-${id}`)
  const spec = { dataDirectory, zones, durability: 'os' } as const
  const values = Array.from({ length: 20 }, (_, i) => `letter ${i}`)
  {
    await using cluster = await testCluster({ ...spec, mode: 'process' })
    {
      await using admin = cluster.client().admin()
      await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
      await using producer = cluster.client().producer()
      for (const value of values) await producer.send({ topic, messages: [{ value }] })
    }
    const segment = join(dataDirectory, 'broker-1', 'segment-0000000000')
    await expect.poll(() => readdirSync(segment).join(), { timeout: 20_000 }).toContain('journal-')
    await Promise.all(brokerIds.map(id => cluster.kill(id)))
  }
  for (const id of brokerIds) reboot(join(dataDirectory, `broker-${id}`))

  const checked = await klamm('log', 'check', dataDirectory)
  expect([checked.code, checked.err]).toEqual([0, ''])
  expect([JSON.parse(checked.out)].flat()).toMatchObject(
    brokerIds.map(brokerId => ({ brokerId, batches: values.length, problems: [] })),
  )

  await using cluster = await testCluster({ ...spec, mode: 'inline' })
  await using producer = cluster.client().producer()
  await producer.send({ topic, messages: [{ value: 'last' }] })
  await using consumer = cluster
    .client()
    .consumer({ groupId: 'readers', topics: [topic], fromBeginning: true })
  const read: string[] = []
  for await (const { value } of consumer.messages()) {
    if (read.push(String(value)) > values.length) break
  }
  expect(read).toEqual([...values, 'last'])
})

test('a single broker with a torn Raft state from 0.1.0 explains how to recover its records', async () => {
  const dataDirectory = temporaryDirectory()
  const spec = { dataDirectory, zones: 1, durability: 'os', mode: 'inline' } as const
  {
    await using cluster = await testCluster(spec)
    await using admin = cluster.client().admin()
    await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
    await using producer = cluster.client().producer()
    await producer.send({ topic, messages: [{ value: 'still here' }] })
  }
  const directory = join(dataDirectory, 'broker-1')
  writeFileSync(join(directory, '.unsynced'), JSON.stringify({ suspects: [], bootId: 'earlier' }))
  truncateSync(join(directory, 'raft', 'data.mdb'), 8_192)

  await expect(testCluster(spec)).rejects.toThrow(
    `with a backup; "klamm log dump --records ${directory}" prints the records`,
  )
  expect((await klamm('log', 'dump', '--records', directory)).out).toContain('still here')
})
