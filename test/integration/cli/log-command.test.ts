// Runs `klamm log` on the data of a real cluster while it is running, after it has stopped, and
// after the data is corrupted.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

test('klamm log inspects the data of stopped brokers, and detects corruption', async () => {
  const directory = temporaryDirectory()
  {
    await using cluster = await testCluster({ dataDirectory: directory })
    await using admin = cluster.client().admin()
    await admin.createTopics({ topics: [{ topic: 'letters', numPartitions: 1 }] })
    await using producer = cluster.client().producer()
    for (const value of ['first letter', 'second letter']) {
      await producer.send({ topic: 'letters', messages: [{ key: 'k', value }] })
    }
    const refused = await klamm('log', 'check', join(directory, 'broker-2'))
    expect(refused.code).toBe(1)
    expect(refused.err).toMatch(/broker-2 is open in .*: stop the broker first/)
  }
  const whole = await klamm('log', 'check', directory)
  expect([whole.code, whole.err]).toEqual([0, ''])
  expect(JSON.parse(whole.out)).toMatchObject(
    [1, 2, 3].map(brokerId => ({ brokerId, partitions: 1, batches: 2, problems: [] })),
  )
  const second = join(directory, 'broker-2')
  const dump = await klamm('log', 'dump', second, '-t', 'letters', '-o', '1', '--records')
  expect(dump.code).toBe(0)
  expect(JSON.parse(dump.out)).toMatchObject({
    topic: 'letters',
    firstOffset: 1,
    records: [{ offset: 1, key: 'k', value: 'second letter' }],
  })
  expect((await klamm('log', 'dump', second, '-t', 'bills')).code).toBe(3)
  expect((await klamm('log', 'dump', directory)).err).toContain('specify the directory of one')
  expect((await klamm('log', 'check', join(directory, 'nowhere'))).code).toBe(3)

  const file = join(second, 'segment-0000000000', 'data.mdb')
  const bytes = readFileSync(file)
  const at = bytes.indexOf('first letter')
  bytes[at] = (bytes[at] ?? 0) ^ 1
  writeFileSync(file, bytes)
  const damaged = await klamm('--format', 'table', 'log', 'check', directory)
  expect(damaged.code).toBe(10)
  expect(damaged.out).toMatch(/broker-1: .*: no corruption found/)
  expect(damaged.out).toMatch(/letters +0 +0 +0 +damaged/)
})
