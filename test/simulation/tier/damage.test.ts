// A backup notices objects that are missing or changed, and uploads them again (BAK-6).

import { present } from '@klamm/base'
import { ObjectStoreError } from '@klamm/base/env'
import { expect, onTestFinished, test, vi } from 'vitest'
import { History } from '../../../packages/broker/src/backup/history.ts'
import { restored } from './restored.ts'
import { numbered, type Site, startSite, topic } from './site.ts'

const values = numbered(300)
const more = numbered(30, 'more')
const onDisk = { 'remote.storage.enable': 'false', 'local.retention.bytes': '-2' }

const harms = {
  missing: () => undefined,
  truncated: (bytes: Uint8Array) => bytes.subarray(0, 10),
  altered: (bytes: Uint8Array) => bytes.toReversed(),
}

function harm({ bucket }: Site, keys: readonly string[], kind: keyof typeof harms = 'missing') {
  expect(keys).not.toEqual([])
  const before = keys.map(key => [key, present(bucket.objects.get(key), key)] as const)
  for (const [key, bytes] of before) {
    const after = harms[kind](bytes)
    if (after === undefined) bucket.objects.delete(key)
    else bucket.objects.set(key, after)
  }
  return before
}

const keysOf = ({ bucket }: Site, part: string) =>
  [...bucket.objects.keys()].filter(key => key.includes(part)).sort()
const holding = (site: Site, value: string | undefined) =>
  keysOf(site, '/data/').filter(key =>
    Buffer.from(site.bucket.objects.get(key) ?? []).includes(`${value}`),
  )
const objects = {
  'data object': (site: Site) => holding(site, values[100]),
  'index page': (site: Site) => keysOf(site, '-index'),
  manifest: (site: Site) => keysOf(site, '-full').slice(-1),
}

const statuses = ({ cluster }: Pick<Site, 'cluster'>) =>
  cluster.running.map(broker => broker.report().backup)
const damaged = (site: Site) => site.until(() => statuses(site).every(each => each?.damage))

/** Waits until every broker reports a verification that began after the call. */
async function verified(site: Site) {
  const nowMs = site.env.clock.wallMs()
  await site.until(() =>
    statuses(site).every(each => (each?.verifiedMs ?? 0) > nowMs && !each?.damage),
  )
}

async function written(configs?: Record<string, string>) {
  const site = await startSite({ ...(configs && { configs }) })
  await site.send(values)
  if (configs === undefined) await site.offloaded()
  await site.sleep(2_000)
  await verified(site)
  return site
}

async function restartAll(site: Site, meanwhile: () => void) {
  for (const id of site.cluster.brokerIds) site.cluster.crash(id, 'process')
  await site.sleep(1_000)
  meanwhile()
  for (const id of site.cluster.brokerIds) site.cluster.start(id)
  await site.until(() => site.cluster.isReady())
}

test.each<[keyof typeof harms, keyof typeof objects]>([
  ['truncated', 'data object'],
  ['altered', 'data object'],
  ['missing', 'index page'],
  ['missing', 'manifest'],
  ['altered', 'manifest'],
])('an idle cluster reports and repairs its %s %s', async (kind, what) => {
  const site = await written(onDisk)
  harm(site, objects[what](site), kind)
  await expect(restored(site)).rejects.toThrow('sim://bucket')
  await damaged(site)
  await verified(site)
  const copy = await restored(site)
  expect(copy.point.defects).toEqual([])
  expect(await copy.readUpTo(values.at(-1))).toEqual(values)
})

test('a repair uploads only the damaged records', async () => {
  const site = await written(onDisk)
  const before = new Set(holding(site, values[200]))
  harm(site, holding(site, values[100]))
  await damaged(site)
  await verified(site)
  expect(holding(site, values[100])).toHaveLength(1)
  expect(holding(site, values[200]).filter(key => !before.has(key))).toEqual([])
})

test('a compacted log is uploaded whole if compaction has changed the damaged part', async () => {
  const site = await startSite({
    configs: {
      ...onDisk,
      'cleanup.policy': 'compact',
      'segment.ms': '500',
      'delete.retention.ms': '0',
      'min.cleanable.dirty.ratio': '0',
    },
  })
  const producer = site.kafka.producer()
  const send = (key: string, value: string | null) =>
    site.settle(producer.send({ topic, messages: [{ key, value }] }))
  for (const value of values.slice(0, 20)) await send(value, value)
  await site.sleep(3_000)
  await send(`${values[0]}`, null)
  await send('next', 'next to the tombstone')
  // The cleaner removes the deleted record in one run, and the tombstone in a later one.
  for (let i = 0; i < 4; i++) {
    await site.sleep(16_000)
    await send(`filler ${i}`, `filler ${i}`)
  }
  await send('last', 'last')
  await site.sleep(2_000)
  const fillers = [0, 1, 2, 3].map(i => `filler ${i}`)
  const expected = [...values.slice(1, 20), 'next to the tombstone', ...fillers, 'last']
  expect(await site.readUpTo('last')).toEqual(expected)
  harm(site, holding(site, 'next to the tombstone'))
  await damaged(site)
  await verified(site)
  expect(await (await restored(site)).readUpTo('last')).toEqual(expected)
})

test.each([
  ['claim', 'klamm-backup.json'],
  ['history', 'original/'],
])('a deleted %s is written again', async (_, part) => {
  const site = await written(onDisk)
  harm(site, keysOf(site, part))
  await damaged(site)
  await verified(site)
  expect(await (await restored(site)).readUpTo(values.at(-1))).toEqual(values)
})

test('damage that could not be repaired yet is still reported after a change of controller', async () => {
  const site = await written(onDisk)
  harm(site, holding(site, values[100]))
  await site.until(() => statuses(site).some(each => each?.damage))
  site.bucket.setFaults({ isDown: true, timeoutMs: 100 })
  await damaged(site)
  const controller = site.cluster.running.find(({ quorum }) => quorum.controller.isActive)
  site.cluster.crash(present(controller, 'a controller').brokerId, 'process')
  await site.sleep(15_000)
  expect(statuses(site).map(each => each?.damage)).toEqual([expect.any(String), expect.any(String)])
  site.bucket.setFaults()
  await verified(site)
  expect(await (await restored(site)).readUpTo(values.at(-1))).toEqual(values)
})

test.each(['data object', 'manifest'] as const)(
  'a %s that was lost while the cluster was down is repaired',
  async what => {
    const site = await written(onDisk)
    await restartAll(site, () => harm(site, objects[what](site), 'altered'))
    await verified(site)
    expect(await (await restored(site)).readUpTo(values.at(-1))).toEqual(values)
  },
)

test('an unreadable manifest costs a tier no record that another manifest names', async () => {
  const site = await written()
  await site.configure({ 'retention.ms': '-1' })
  await site.sleep(2_000)
  await restartAll(site, () => harm(site, keysOf(site, '/points/').slice(-1), 'altered'))
  await verified(site)
  expect(await site.readUpTo(values.at(-1))).toEqual(values)
  expect(await (await restored(site)).readUpTo(values.at(-1))).toEqual(values)
})

test('lost tiered records stay reported, and later points restore all others', async () => {
  const site = await written()
  const lost = harm(site, holding(site, values[100]))
  await damaged(site)
  await site.send(more)
  await restartAll(site, () => {})
  await site.sleep(20_000)
  for (const status of statuses(site)) {
    expect(status?.damage).toContain(`partition 0 of ${topic} lacks tiered records`)
    expect(status?.problem).toBeUndefined()
  }
  const copy = await restored(site)
  const kept = values.filter(value => !lost.some(([, bytes]) => Buffer.from(bytes).includes(value)))
  expect(copy.point.name.isIncomplete).toBe(true)
  expect(await copy.readUpTo(more.at(-1))).toEqual([...kept, ...more])
  await copy.offloaded()
  expect(await copy.readUpTo(more.at(-1))).toEqual([...kept, ...more])

  for (const [key, bytes] of lost) site.bucket.objects.set(key, bytes)
  await verified(site)
  expect(await (await restored(site)).readUpTo(more.at(-1))).toEqual([...values, ...more])
})

test('a restore exposes no aborted record whose marker was lost with a tier', async () => {
  const site = await startSite()
  const producer = site.kafka.producer({ transactionalId: 'writer' })
  const first = await site.settle(producer.beginTransaction())
  await site.settle(first.send({ topic, messages: [{ partition: 0, value: 'aborted' }] }))
  await site.send(values.slice(0, 100))
  await site.settle(first.abort())
  await site.send(values.slice(100, 200))
  const second = await site.settle(producer.beginTransaction())
  await site.settle(second.send({ topic, messages: [{ partition: 0, value: 'committed' }] }))
  await site.settle(second.commit())
  await site.send(values.slice(200))
  await site.offloaded()
  await site.sleep(2_000)
  harm(site, [...new Set([...holding(site, values[99]), ...holding(site, values[103])])])
  await damaged(site)
  await site.sleep(3_000)
  const read = await (await restored(site)).readUpTo(values.at(-1))
  expect(read.filter(value => !value.startsWith('record'))).toEqual(['committed'])
})

test('an emptied prefix gets points again, and a store that returns has its tier back', async () => {
  const site = await written()
  const away = harm(site, keysOf(site, ''))
  await damaged(site)
  await site.send(more)
  await site.sleep(5_000)
  const local = [...values.slice(site.leader().log.logStartOffset), ...more]
  expect(await (await restored(site)).readUpTo(more.at(-1))).toEqual(local)
  site.bucket.objects.clear()
  for (const [key, bytes] of away) site.bucket.objects.set(key, bytes)
  await verified(site)
  expect(await site.readUpTo(more.at(-1))).toEqual([...values, ...more])
})

test('verification reads one object per interval of an idle cluster, and writes nothing', async () => {
  const site = await written(onDisk)
  await site.sleep(30_000)
  const { get, put } = site.bucket.counts
  await site.sleep(50_000)
  // 100 intervals, and the controller's own reads of the claim and of other owners.
  // It also looks for the question of a copy once a second.
  const reads = site.bucket.counts.get - get - 50
  expect(reads).toBeGreaterThan(90)
  expect(reads).toBeLessThan(105)
  expect(site.bucket.counts.put).toBe(put)
})

test('a backup whose objects may not be read is not called verified', async () => {
  const site = await written(onDisk)
  const denied = new ObjectStoreError('denied', 'the object is archived')
  const reads = vi.spyOn(History.prototype, 'page').mockRejectedValue(denied)
  onTestFinished(() => reads.mockRestore())
  await damaged(site)
  expect(statuses(site)[0]).toMatchObject({ damage: denied.message, problem: undefined })
  reads.mockRestore()
  await verified(site)
})
