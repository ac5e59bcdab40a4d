// Queues that 0.9.0 still ran as share groups, because they were never upgraded to job stores.

import { join } from 'node:path'
import { startCluster } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { clusterSpec } from './contents.ts'
import { afterMigration, queueContents } from './queue-contents.ts'
import { readRecorded, timeFrom, unpack } from './release-files.ts'

const { recordedAtMs, jobIds, queues } = JSON.parse(
  readRecorded('0.9.0', 'contents.json'),
).shareQueues

test('a queue that was never upgraded is migrated whole', async () => {
  using _ = timeFrom(recordedAtMs)
  const spec = clusterSpec(join(unpack('0.9.0'), 'share-queues'), 'fsync')
  await using cluster = await startCluster({ ...spec, mode: 'inline' })
  await cluster.ready()
  expect(await queueContents(cluster.client(), jobIds)).toMatchObject(afterMigration(queues))
})
