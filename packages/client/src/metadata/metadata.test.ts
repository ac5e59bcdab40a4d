// Tests the client's cache of topics and leaders, and when it is refreshed.

import { errorCodes, Metadata, type ResponseOf } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from '../core.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import type { MetadataChange } from './metadata.ts'

/** Builds a Metadata response for a single topic with the given error. */
function topicError(name: string, errorCode: number): ResponseOf<typeof Metadata> {
  return {
    throttleTimeMs: 0,
    brokers: [{ nodeId: 1, host: 'broker-1', port: 9092, rack: null }],
    clusterId: null,
    controllerId: 1,
    topics: [
      {
        errorCode,
        name,
        topicId: 'AAAAAAAAAAAAAAAAAAAAAA',
        isInternal: false,
        partitions: [],
        topicAuthorizedOperations: 0,
      },
    ],
    clusterAuthorizedOperations: 0,
    errorCode: 0,
  }
}

test('requests a topic’s metadata once and then serves it from the cache', async () => {
  await using fake = new FakeCluster({ topics: { a: 3 } })
  await using core = openCore(fake.options())
  const topic = await fake.settle(core.metadata.topic('a'))
  expect(topic.partitions.map(({ leaderId }) => leaderId)).toEqual([1, 2, 3])
  expect(topic.topicId).toBe(fake.topicId('a'))
  expect(await core.metadata.topic('a')).toBe(topic)
  expect(core.metadata.cached('a')).toBe(topic)
  expect(core.metadata.nameOf(topic.topicId)).toBe('a')
  expect([...core.metadata.brokers.keys()]).toEqual([1, 2, 3])
  expect(core.metadata.clusterId).toBe('fake-cluster-0000000-w')
  expect(fake.requests(Metadata)).toHaveLength(1)
})

test('batches concurrent topic lookups into one request', async () => {
  await using fake = new FakeCluster({ topics: { a: 1, b: 1, c: 1 } })
  await using core = openCore(fake.options())
  await fake.settle(Promise.all(['a', 'b', 'a', 'c'].map(name => core.metadata.topic(name))))
  const asked = fake.requests(Metadata).map(({ request }) => request.topics?.map(t => t.name))
  expect(asked).toEqual([['a', 'b', 'c']])
})

test('fails soon for an unknown topic, but waits for one that is being auto-created', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  expect(await fake.rejection(core.metadata.topic('typo'))).toMatchObject({
    code: 'UNKNOWN_TOPIC_OR_PARTITION',
    topic: 'typo',
  })
  expect(fake.nowMs).toBeLessThan(4_000)
  const waiting = core.metadata.topic('late', { allowAutoTopicCreation: true })
  const made = fake.run(8_000).then(() => fake.createTopic('late', 1))
  await made
  expect(await fake.settle(waiting)).toMatchObject({ name: 'late' })
  expect(fake.requests(Metadata).at(-1)?.request.allowAutoTopicCreation).toBe(true)
})

test.each([
  ['LEADER_NOT_AVAILABLE', true],
  ['INVALID_TOPIC_EXCEPTION', false],
  ['TOPIC_AUTHORIZATION_FAILED', false],
] as const)('%s is retried: %s', async (code, isRetried) => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  fake.once(Metadata, topicError('a', errorCodes[code]))
  const asked = core.metadata.topic('a')
  if (isRetried) expect(await fake.settle(asked)).toMatchObject({ name: 'a' })
  else expect(await fake.rejection(asked)).toMatchObject({ code, retriable: false, topic: 'a' })
})

test('a leaderless partition does not block the topic lookup', async () => {
  await using fake = new FakeCluster({ topics: { a: 2 } })
  await using core = openCore(fake.options())
  fake.moveLeader('a', 1, -1)
  const topic = await fake.settle(core.metadata.topic('a'))
  expect(topic.partitions.map(({ leaderId }) => leaderId)).toEqual([1, -1])
})

test.each(['close', 'drop', 'garbage'] as const)(
  'retries a lost first response, but fails on a malformed one (%s)',
  async how => {
    await using fake = new FakeCluster({ topics: { a: 1 } })
    await using core = openCore(fake.options())
    fake.once(Metadata, how)
    const asked = core.metadata.topic('a')
    if (how === 'garbage')
      expect(await fake.rejection(asked)).toMatchObject({ code: 'ERR_PROTOCOL' })
    else expect(await fake.settle(asked)).toMatchObject({ name: 'a' })
  },
)

test('retries a malformed response once the cluster has responded before', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.refresh())
  fake.once(Metadata, 'garbage')
  expect(await fake.settle(core.metadata.topic('a'))).toMatchObject({ name: 'a' })
})

test('retries until the timeout when no broker is reachable', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  await using core = openCore(fake.options())
  fake.kill(1)
  const error = await fake.rejection(core.metadata.topic('a', { timeoutMs: 5_000 }))
  expect(error.code).toBe('ERR_CONNECTION')
  expect(fake.nowMs).toBeGreaterThan(3_500)
  expect(fake.nowMs).toBeLessThan(5_100)
})

test('a refresh switches to another broker when the queried one hangs', async () => {
  await using fake = new FakeCluster({ topics: { a: 3 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.refresh())
  // The broker that receives the next request hangs from then on.
  fake.once(Metadata, (_request, { brokerId }) => {
    fake.freeze(brokerId)
    return 'drop'
  })
  const atMs = fake.nowMs
  await fake.settle(core.metadata.refresh())
  expect(fake.nowMs - atMs).toBeLessThan(4_000)
})

test('a lookup after distrust() switches to another broker when the queried one hangs', async () => {
  await using fake = new FakeCluster({ topics: { a: 3 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.topic('a'))
  fake.once(Metadata, (_request, { brokerId }) => {
    fake.freeze(brokerId)
    return 'drop'
  })
  core.metadata.distrust('a')
  const atMs = fake.nowMs
  await fake.settle(core.metadata.topic('a'))
  expect(fake.nowMs - atMs).toBeLessThan(4_000)
})

test('after distrust(), queries other brokers than the one already connected', async () => {
  await using fake = new FakeCluster({ topics: { a: 3 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.topic('a'))
  const askedAgain = new Set<number>()
  for (let i = 0; i < 20; i++) {
    core.metadata.distrust('a')
    await fake.settle(core.metadata.topic('a'))
    askedAgain.add(fake.requests(Metadata).at(-1)?.brokerId ?? -1)
  }
  expect([...askedAgain].sort()).toEqual([1, 2, 3])
})

test('aborting one lookup does not cancel the request that other callers share', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  for (const id of [1, 2, 3]) fake.delay(id, 1_000)
  const abort = new AbortController()
  const [given, kept] = [
    core.metadata.topic('a', { signal: abort.signal }),
    core.metadata.topic('a'),
  ]
  const rejected = fake.rejection(given)
  abort.abort(new Error('enough'))
  expect(await rejected).toMatchObject({ code: 'ERR_ABORTED', cause: { message: 'enough' } })
  expect(await fake.settle(kept)).toMatchObject({ name: 'a' })
})

test('invalidate() causes a refresh, and the cached topic stays readable meanwhile', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.topic('a'))
  fake.moveLeader('a', 0, 2)
  core.metadata.invalidate('a')
  expect(core.metadata.cached('a')?.partitions[0]?.leaderId).toBe(1)
  const topic = await fake.settle(core.metadata.topic('a'))
  expect(topic.partitions[0]).toMatchObject({ leaderId: 2, leaderEpoch: 1 })
})

test('a burst of invalidations causes only a few requests', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.topic('a'))
  for (let i = 0; i < 200; i++) {
    core.metadata.invalidate('a')
    await fake.run(10)
  }
  expect(fake.requests(Metadata).length).toBeLessThan(10)
  expect(fake.requests(Metadata).length).toBeGreaterThan(2)
})

test('each leader of a quick rolling restart is found as soon as the first', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.topic('a'))
  for (const leaderId of [2, 3, 1, 2, 3, 1]) {
    fake.moveLeader('a', 0, leaderId)
    core.metadata.invalidate('a')
    await fake.run(250)
    expect(core.metadata.cached('a')?.partitions[0]?.leaderId).toBe(leaderId)
  }
})

test('accepts a leader hint only if its epoch is newer and its address is known', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.topic('a'))
  const { metadata } = core
  expect(metadata.leaderHint('a', 0, 2, 0)).toBe(false)
  expect(metadata.leaderHint('a', 0, 9, 5)).toBe(false)
  expect(metadata.leaderHint('a', 0, 9, 5, [{ id: 9, host: 'n', port: 1, rack: null }])).toBe(true)
  expect(metadata.cached('a')?.partitions[0]).toMatchObject({ leaderId: 9, leaderEpoch: 5 })
  expect(metadata.brokers.get(9)?.host).toBe('n')
  // Stale metadata from a broker does not revert the leader.
  await fake.settle(metadata.refresh())
  expect(metadata.cached('a')?.partitions[0]).toMatchObject({ leaderId: 9, leaderEpoch: 5 })
})

test('leader epochs start over for a deleted and re-created topic', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  fake.moveLeader('a', 0, 2)
  const { topicId } = await fake.settle(core.metadata.topic('a'))
  fake.deleteTopic('a')
  fake.createTopic('a', 1)
  await fake.settle(core.metadata.refresh())
  const topic = core.metadata.cached('a')
  expect(topic?.topicId).not.toBe(topicId)
  expect(topic?.partitions[0]?.leaderEpoch).toBe(0)
  expect(core.metadata.nameOf(topicId)).toBeUndefined()
})

test('a watch reports changes to its topics after metadata expires or is invalidated', async () => {
  await using fake = new FakeCluster({ topics: { a: 1, b: 1 } })
  await using core = openCore(fake.options({ metadataMaxAgeMs: 60_000 }))
  using watch = core.metadata.watch(['a'])
  const seen: MetadataChange[] = []
  watch.onChange(change => seen.push(change))
  await fake.run(1_000)
  expect(seen).toMatchObject([{ changed: [{ name: 'a' }], gone: [] }])
  await fake.settle(core.metadata.topic('b'))
  expect(seen).toHaveLength(1)
  fake.addPartitions('a', 2)
  await fake.run(61_000)
  expect(seen[1]?.changed[0]?.partitions).toHaveLength(2)
  fake.moveLeader('a', 0, 3)
  core.metadata.invalidate('a')
  await fake.run(1_000)
  expect(seen[2]?.changed[0]?.partitions[0]?.leaderId).toBe(3)
  fake.deleteTopic('a')
  await fake.run(61_000)
  expect(seen[3]).toEqual({ changed: [], gone: ['a'] })
})

test('a watched topic that does not exist yet is seen soon after it is created', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  using watch = core.metadata.watch(['later'])
  const seen: MetadataChange[] = []
  watch.onChange(change => seen.push(change))
  await fake.run(10_000)
  fake.createTopic('later', 1)
  await fake.run(3_000)
  expect(seen).toMatchObject([{ changed: [{ name: 'later' }] }])
})

test('a watch of all topics reports created and deleted topics', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options({ metadataMaxAgeMs: 1_000 }))
  using watch = core.metadata.watch('all')
  const names: string[] = []
  watch.onChange(({ changed, gone }) => {
    names.push(...changed.map(({ name }) => `+${name}`), ...gone.map(name => `-${name}`))
  })
  await fake.run(500)
  fake.createTopic('b', 1)
  fake.deleteTopic('a')
  await fake.run(1_500)
  expect(names).toEqual(['+a', '+b', '-a'])
})

test('background refreshes stop when the last watch is disposed', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options({ metadataMaxAgeMs: 1_000 }))
  const watch = core.metadata.watch(['a'])
  await fake.run(5_500)
  const count = fake.requests(Metadata).length
  expect(count).toBeGreaterThan(3)
  watch[Symbol.dispose]()
  await fake.run(10_000)
  expect(fake.requests(Metadata)).toHaveLength(count)
  expect(fake.pendingTimers).toBe(0)
})

test('topics() omits topics that do not exist', async () => {
  await using fake = new FakeCluster({ topics: { a: 1, b: 1 } })
  await using core = openCore(fake.options())
  const some = await fake.settle(core.metadata.topics(['b', 'x', 'b']))
  expect(some.map(({ name }) => name)).toEqual(['b'])
  const all = await fake.settle(core.metadata.topics('all'))
  expect(all.map(({ name }) => name)).toEqual(['a', 'b'])
})

test('returns to the bootstrap addresses after REBOOTSTRAP_REQUIRED', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.topics('all'))
  fake.once(Metadata, {
    ...topicError('a', 0),
    topics: [],
    errorCode: errorCodes.REBOOTSTRAP_REQUIRED,
  })
  const refused = core.metadata.refresh()
  expect(await fake.rejection(refused)).toMatchObject({ code: 'REBOOTSTRAP_REQUIRED' })
  expect(core.brokers.known.size).toBe(0)
  core.metadata.invalidate()
  expect(await fake.settle(core.metadata.topic('a'))).toMatchObject({ name: 'a' })
})
