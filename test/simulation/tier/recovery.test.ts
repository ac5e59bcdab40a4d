// `klamm recover` keeps a tier of which the surviving disk's metadata knows nothing.

import { present } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { Recovery, StoredData } from '@klamm/broker'
import { RestorePoint } from '@klamm/broker/restore'
import { expect, test } from 'vitest'
import { Survivor } from '../../../packages/broker/src/disaster/core/survivor.ts'
import { tierRecords } from '../../../packages/broker/src/disaster/core/tiers.ts'
import { numbered, startSite, topic } from './site.ts'

const values = numbered(300)
const { signal } = new AbortController()

test.each([true, false])(
  'the backup names the tier of an old disk (tiered then: %s)',
  async was => {
    const site = await startSite({ configs: { 'remote.storage.enable': `${was}` } })
    const { cluster, settle, bucket } = site
    await site.send(values.slice(0, 3))
    await settle(cluster.stop(3, 5_000))
    await site.configure({ 'remote.storage.enable': 'true' })
    await site.send(values.slice(3))
    await site.offloaded()
    await site.sleep(2_000)
    const tiered = values.slice(0, site.leader().log.logStartOffset)
    for (const id of [1, 2]) cluster.replaceDisk(id)

    const point = await settle(RestorePoint.open(bucket.view(site.env.clock), {}, signal))
    const node = cluster.node(3)
    const recovery = Recovery.plan(await StoredData.read(node.start().storage), point.image)
    node.stop()
    expect(recovery.report.tieredTopics).toEqual([topic])
    await settle(recovery.apply({ ...node.start(), log: silentLogger }, () => {}))
    node.crash('power')
    for (const id of [3, 1, 2]) {
      cluster.start(id)
      await site.sleep(5_000)
    }
    await settle(site.kafka.producer().send({ topic, messages: [{ value: 'new' }] }))
    // The points from before the recovery expire meanwhile.
    await site.sleep(30_000)
    expect(await site.readUpTo('new')).toEqual([...tiered, 'new'])
  },
)

test('a log that starts after the known tier extends it', async () => {
  const site = await startSite()
  await site.until(() => site.findLeader() !== undefined)
  const { image } = present(site.cluster.broker(site.leader().brokerId), 'it runs').quorum
  const log = { startOffset: 90, endOffset: 99, isCorrupt: false, openTransactions: new Map() }
  const disk = { brokerId: 1, directoryId: '', image, hasLostTail: false, logOf: () => log }
  expect(tierRecords(new Survivor(disk), undefined)).toMatchObject([
    { kind: 'partitionTier', tier: { startOffset: 0, endOffset: 90 } },
  ])
})
