import { seeds } from '@klamm/base/testing'
import { Fetch, zeroUuid } from '@klamm/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { StoredLog } from '../../../packages/broker/src/storage/segments/stored-log.ts'
import { RawClient } from '../raw/raw-client.ts'
import { Replays, replayAll } from './replays.ts'

test.each(seeds(1))('replays get their records, and never stall a broker (seed %d)', async seed => {
  await expect(replayAll(seed)).resolves.toBeUndefined()
})

test('replays do not stall a broker that cannot ask its page cache either', async () => {
  const site = new Replays(3)
  await site.fill({ short: { 'retention.ms': '500000' } })
  await site.consume('short', 'first')
  await expect(site.share('short')).resolves.toBeUndefined()
})

test('small batches are regrouped once, if they will last and the disk has room', async () => {
  const site = new Replays(1)
  const { cluster, world } = site
  const moves = vi.spyOn(StoredLog.prototype, 'move')
  onTestFinished(() => moves.mockRestore())
  const moved = () => moves.mock.calls.flat(2).length
  await site.fill({
    kept: {},
    byTime: { 'retention.ms': '500000' },
    bySize: { 'retention.bytes': '100000' },
  })
  cluster.node(3).disk.fillUpTo(100_000_000)
  await world.scheduler.runFor(20_000)
  const perReplica = moved() / 2
  expect(perReplica).toBeGreaterThan(240 - 64)
  expect(perReplica).toBeLessThanOrEqual(240)

  cluster.node(3).disk.fillUpTo(Number.POSITIVE_INFINITY)
  cluster.crash(1, 'process')
  cluster.start(1)
  await world.scheduler.runFor(20_000)
  expect(moved()).toBe(3 * perReplica)
  const logs = new Set(moves.mock.contexts.map(log => (log as StoredLog).id))
  expect([...logs]).toEqual([site.replicas('kept')[0]?.key])
  await site.consume('kept', 'reader')
})

async function regroupedAfter(bytesOf: (i: number) => number) {
  const site = new Replays(1)
  const { clock } = site.world.node('watch').start()
  const moves: { atMs: number; endMs: number; log: StoredLog; bytes: number }[] = []
  const { move } = StoredLog.prototype
  using _ = vi.spyOn(StoredLog.prototype, 'move').mockImplementation(async function (
    this: StoredLog,
    batches,
  ) {
    const bytes = batches.reduce((sum, each) => sum + each.sizeInBytes, 0)
    const atMs = clock.monotonicMs()
    const hasMoved = await move.call(this, batches)
    moves.push({ atMs, endMs: clock.monotonicMs(), log: this, bytes })
    return hasMoved
  })
  await site.fill({ a: {}, b: {}, c: {} }, i => 'x'.repeat(bytesOf(i)))
  await site.world.scheduler.runFor(20_000)
  return { site, moves }
}

test('a few larger batches are regrouped with the small ones, but not on their own', async () => {
  const mixed = await regroupedAfter(i => (i % 4 === 0 ? 12_000 : 400))
  const copied = mixed.moves.reduce((sum, each) => sum + each.bytes, 0)
  expect(copied).toBeGreaterThan(0.7 * 9 * mixed.site.replicas('a')[0]!.log.sizeBytes)
  expect((await regroupedAfter(() => 12_000)).moves).toEqual([])
})

test('a broker regroups the logs that it leads first, at 8 MB a second at most', async () => {
  const { site, moves } = await regroupedAfter(() => 7_000)
  let orderedCount = 0
  for (const { partitions } of site.cluster.running) {
    const own = moves.flatMap(move => {
      const { log, leader } = partitions.all.find(({ key }) => key === move.log.id)!
      // Each broker has one allowance.
      return log.allowance === move.log.allowance ? [{ ...move, isLed: leader !== undefined }] : []
    })
    expect(own.length).toBeGreaterThan(30)
    for (const [i, { endMs, bytes }] of own.slice(0, -1).entries())
      expect(own[i + 1]!.atMs - endMs).toBeGreaterThan(bytes / 8_000 - 1)
    if (!own.some(({ isLed }) => isLed)) continue
    expect(own[0]!.isLed).toBe(true)
    orderedCount += 1
  }
  expect(orderedCount).toBeGreaterThan(1)
})

test('klamm.regroup.enable stops and resumes regrouping, whose bytes are counted', async () => {
  const site = new Replays(1)
  const { cluster, world, kafka } = site
  const copied = () => cluster.running.map(broker => broker.report().disk.regroupedBytes)
  const enable = (value: string) => {
    const configs = { 'klamm.regroup.enable': value }
    const resources = [{ type: 'broker', name: '', configs }] as const
    return site.settle(kafka.admin().alterConfigs({ resources }))
  }
  await site.start()
  await enable('false')
  await site.fill({ kept: {} })
  await world.scheduler.runFor(20_000)
  expect(copied()).toEqual([0, 0, 0])

  await enable('true')
  await world.scheduler.runFor(20_000)
  const { sizeBytes } = site.replicas('kept')[0]!.log
  for (const bytes of copied()) {
    expect(bytes).toBeGreaterThan(0.7 * sizeBytes)
    expect(bytes).toBeLessThanOrEqual(sizeBytes)
  }
})

test('a fetch with a live partition also has records of one on disk', async () => {
  const site = new Replays(2)
  await site.fill({ old: { 'retention.ms': '500000' }, live: { 'retention.ms': '500000' } })
  const [old, live] = ['old', 'live'].map(
    topic => site.replicas(topic).find(each => each.brokerId === 1)!,
  )
  const env = site.world.node('raw').start()
  const address = { host: 'broker-1', port: 9092 }
  const client = new RawClient({ env, random: env.random, bootstrap: [address] })
  const unknown = {
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    highWatermark: -1,
  }
  const topics = [live!, old!].map(({ topicName, highWatermark }, i) => ({
    topic: topicName,
    topicId: zeroUuid,
    partitions: [
      {
        partition: 0,
        fetchOffset: i === 0 ? highWatermark - 1 : 0,
        partitionMaxBytes: 1e6,
        ...unknown,
        replicaDirectoryId: zeroUuid,
      },
    ],
  }))
  const request = {
    ...{ clusterId: null, replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } },
    ...{ sessionId: 0, sessionEpoch: -1, forgottenTopicsData: [], rackId: '' },
    isolationLevel: 0,
    maxBytes: 1e7,
    maxWaitMs: 0,
    minBytes: 1,
    topics,
  }
  const response = await site.settle(client.ask(address, to => to.request(Fetch, 11, request)))
  const sizes = response!.responses.map(({ partitions }) => partitions[0]!.records!.length)
  expect(sizes.map(size => size > 0)).toEqual([true, true])
})
