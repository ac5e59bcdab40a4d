// Tests volumes that expand automatically while a producer writes. At the maximum size, producers
// get an error, while consumers and admin requests keep working.

import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { nodeClock } from '@klamm/base/node'
import { expect, test } from 'vitest'
import { StateFile } from '../../../packages/provision/src/state-file.ts'
import { Volumes } from '../../../packages/provision/src/supervisor/volumes.ts'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

const mebibyte = 1024 * 1024

test('a volume grows to its maximum without errors, then rejects producers but not consumers', async () => {
  const directory = temporaryDirectory()
  await using stack = new AsyncDisposableStack()
  const dataDirectory = join(directory, 'data')
  const cluster = stack.use(await testCluster({ zones: 1, dataDirectory, metricsPort: 0 }))
  const admin = stack.use(cluster.client().admin())
  const volume = { type: 'broker', name: '' } as const
  const configs = { 'log.dir.max.bytes': `${40 * mebibyte}` }
  await admin.alterConfigs({ resources: [{ ...volume, configs }] })
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] })

  const stateFile = await StateFile.open(directory, nodeClock, 'test')
  const autoExpand = { targetUtilization: 50, step: '20MiB', maximum: '80MiB' }
  await stateFile.updateFields({
    spec: {
      name: 'lab',
      network: { subnets: { 'zone-a': '127.0.1.0/24' } },
      storage: {
        size: '40MiB',
        autoExpand: { ...autoExpand, cooldown: '0s', checkEvery: '0s' },
      },
    },
  })
  const volumes = new Volumes(admin, stateFile, nodeClock)
  const message = { value: randomBytes(mebibyte - 1_000) }
  const producer = stack.use(cluster.client().producer())
  // Send about 50 MiB, more than the volume's initial size. The volume must expand before it is
  // full.
  for (let sent = 0; sent < 50; sent++) {
    await producer.send({ topic: 'orders', messages: [message] })
    await volumes.check()
  }
  const steps = stateFile.operations.flatMap(({ steps: all }) => all.map(({ what }) => what))
  expect(steps).toEqual(['volumes grow to 60 MiB', 'volumes grow to 80 MiB'])

  const hasty = stack.use(cluster.client().producer({ deliveryTimeoutMs: 1_000 }))
  const refused = await eventually(async () => {
    await volumes.check()
    const sending = hasty.send({ topic: 'orders', messages: [message] })
    return sending.then(
      () => undefined,
      (error: Error) => error.message,
    )
  }, 'a rejected send')
  expect(refused).toContain('the disk of the broker is full')
  expect(stateFile.operations).toHaveLength(2)
  const text = await cluster.metrics()
  expect(text).toContain('klamm_volume_expansions_total{broker="1"} 2\n')
  expect(text).toContain(`klamm_volume_bytes{broker="1"} ${80 * mebibyte}\n`)

  const consumer = stack.use(cluster.client().consumer({ groupId: 'readers', fromBeginning: true }))
  await consumer.subscribe({ topics: ['orders'] })
  for await (const { offset } of consumer.messages()) if (Number(offset) === 40) break
  await admin.deleteTopics({ topics: ['orders'] })
  await admin.createTopics({ topics: [{ topic: 'bills', numPartitions: 1 }] })
  await producer.send({ topic: 'bills', messages: [message] })
})
