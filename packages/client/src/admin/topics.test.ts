// Tests the admin calls for topics, including pagination, against brokers that return errors, drop
// connections and omit results.

import {
  CreatePartitions,
  type CreatePartitionsResponse,
  CreateTopics,
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  DeleteTopics,
  DescribeTopicPartitions,
  type DescribeTopicPartitionsResponse,
  type ErrorName,
  errorCodes,
  Metadata,
} from '@klamm/protocol'
import { expect, expectTypeOf, test } from 'vitest'
import { openCore } from '../core.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { Admin } from './admin.ts'
import type { Outcome } from './retry-loop.ts'
import type { CreatedTopic } from './topics.ts'

function adminOf(fake: FakeCluster): Admin {
  return new Admin(openCore(fake.options()))
}

/** A CreateTopics handler that creates each topic unless `errors` has an entry for it. */
function creating(fake: FakeCluster, errors: Readonly<Record<string, ErrorName>> = {}) {
  return ({ topics, validateOnly }: CreateTopicsRequest): CreateTopicsResponse => ({
    throttleTimeMs: 0,
    topics: topics.map(({ name, numPartitions }) => {
      const error = errors[name]
      if (error === undefined && !validateOnly) fake.createTopic(name, Math.max(1, numPartitions))
      return {
        name,
        topicId: 'AAAAAAAAAAAAAAAAAAAAAA',
        errorCode: error === undefined ? 0 : errorCodes[error],
        errorMessage: error === undefined ? null : `because of ${name}`,
        topicConfigErrorCode: 0,
        numPartitions,
        replicationFactor: 3,
        configs: [],
      }
    }),
  })
}

const names = (requests: readonly { readonly request: CreateTopicsRequest }[]) =>
  requests.map(({ request }) => request.topics.map(({ name }) => name))

test('retries only the topics that failed with a retriable error', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.once(CreateTopics, 'close')
  fake.once(CreateTopics, creating(fake, { b: 'NOT_CONTROLLER', c: 'POLICY_VIOLATION' }))
  fake.on(CreateTopics, creating(fake))
  const topics = ['a', 'b', 'c'].map(topic => ({ topic }))
  const outcomes = await fake.settle(admin.createTopics({ topics }, { failures: 'return' }))
  expect(outcomes.map(({ key, error }) => [key, error?.message])).toEqual([
    ['a', undefined],
    ['b', undefined],
    ['c', 'creating c: POLICY_VIOLATION: because of c'],
  ])
  expect(names(fake.requests(CreateTopics))).toEqual([['a', 'b', 'c'], ['a', 'b', 'c'], ['b']])
})

test('caps the timeout in the request at the largest int32', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(CreateTopics, creating(fake))
  const topics = [{ topic: 'a' }]
  await fake.settle(admin.createTopics({ topics }, { timeoutMs: 2 ** 32 }))
  const [created] = fake.requests(CreateTopics)
  expect(created?.request.timeoutMs).toBe(2 ** 31 - 1)
})

test('one failure rejects with that error, and several with an aggregate error', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  const errors = { a: 'POLICY_VIOLATION', b: 'INVALID_CONFIG' } as const
  fake.on(CreateTopics, creating(fake, errors))
  const one = await fake.rejection(admin.createTopics({ topics: [{ topic: 'a' }] }))
  expect(one).toMatchObject({ code: 'POLICY_VIOLATION', topic: 'a', errors: [] })
  const topics = ['a', 'b', 'c'].map(topic => ({ topic }))
  const many = await fake.rejection(admin.createTopics({ topics }))
  expect(many).toMatchObject({
    code: 'POLICY_VIOLATION',
    retriable: false,
    errors: [{ topic: 'a' }, { topic: 'b', code: 'INVALID_CONFIG' }],
  })
  expect(many.message).toMatch(/^2 of 3 failed: .*because of a; .*because of b$/)
})

test('with ifNotExists, returns the actual properties of an existing topic', async () => {
  await using fake = new FakeCluster({ topics: { a: 2 } })
  await using admin = adminOf(fake)
  fake.on(CreateTopics, creating(fake, { a: 'TOPIC_ALREADY_EXISTS' }))
  const topics = [{ topic: 'a', numPartitions: 5 }, { topic: 'b' }]
  const created = await fake.settle(admin.createTopics({ topics, ifNotExists: true }))
  expect(created).toMatchObject([
    { topic: 'a', topicId: fake.topicId('a'), numPartitions: 2, replicationFactor: 3 },
    { topic: 'b' },
  ])
  const error = await fake.rejection(admin.createTopics({ topics: [{ topic: 'a' }] }))
  expect(error.code).toBe('TOPIC_ALREADY_EXISTS')
})

test('does not retry a controller timeout, because the topic may have been created', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(CreateTopics, creating(fake, { a: 'REQUEST_TIMED_OUT' }))
  const error = await fake.rejection(admin.createTopics({ topics: [{ topic: 'a' }] }))
  expect(error.code).toBe('REQUEST_TIMED_OUT')
  expect(fake.requests(CreateTopics)).toHaveLength(1)
})

test('with ifNotExists, retries a controller timeout', async () => {
  await using fake = new FakeCluster({ topics: { a: 2 } })
  await using admin = adminOf(fake)
  fake.once(CreateTopics, creating(fake, { a: 'REQUEST_TIMED_OUT' }))
  fake.on(CreateTopics, creating(fake, { a: 'TOPIC_ALREADY_EXISTS' }))
  const request = { topics: [{ topic: 'a' }], ifNotExists: true }
  expect(await fake.settle(admin.createTopics(request))).toMatchObject([{ numPartitions: 2 }])
})

test('waits until a new topic has leaders, without creating it again', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(CreateTopics, async (request, { sleep }) => {
    const response = creating(fake)(request)
    fake.moveLeader('a', 0, -1)
    sleep(700).then(() => fake.moveLeader('a', 0, 2))
    return response
  })
  const created = await fake.settle(admin.createTopics({ topics: [{ topic: 'a' }] }))
  expect(created).toMatchObject([{ topic: 'a' }])
  expect(fake.nowMs).toBeGreaterThan(700)
  expect(fake.requests(CreateTopics)).toHaveLength(1)
})

test('does not wait for leaders with waitForLeaders: false or validateOnly', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(CreateTopics, creating(fake))
  const topics = [{ topic: 'a', replicaAssignment: [{ partition: 0, replicas: [2, 3] }] }]
  await fake.settle(admin.createTopics({ topics, waitForLeaders: false }))
  await fake.settle(admin.createTopics({ topics, validateOnly: true }))
  expect(fake.requests(Metadata)).toEqual([])
  expect(fake.requests(CreateTopics)[0]?.request.topics[0]).toMatchObject({
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 0, brokerIds: [2, 3] }],
  })
})

test('fails with LEADER_NOT_AVAILABLE if no leader is elected before the timeout', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(CreateTopics, request => {
    const response = creating(fake)(request)
    fake.moveLeader('a', 0, -1)
    return response
  })
  const asked = admin.createTopics({ topics: [{ topic: 'a' }] }, { timeoutMs: 3_000 })
  expect(await fake.rejection(asked)).toMatchObject({
    code: 'LEADER_NOT_AVAILABLE',
    message: 'creating a: the topic was created, but not all partitions have a leader yet',
  })
  expect(fake.nowMs).toBeLessThan(3_500)
})

test('rejects a duplicate topic, and reports a topic missing from the response', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  const twice = admin.createTopics({ topics: [{ topic: 'a' }, { topic: 'a' }] })
  expect(await fake.rejection(twice)).toMatchObject({ code: 'ERR_INVALID_ARGUMENT' })
  fake.on(CreateTopics, () => ({ throttleTimeMs: 0, topics: [] }))
  const lost = admin.createTopics({ topics: [{ topic: 'a' }] })
  expect(await fake.rejection(lost)).toMatchObject({ code: 'ERR_PROTOCOL' })
})

test('an abort signal cancels a call that is waiting to retry', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(CreateTopics, creating(fake, { a: 'NOT_CONTROLLER' }))
  const abort = new AbortController()
  const { signal } = abort
  const asked = fake.rejection(admin.createTopics({ topics: [{ topic: 'a' }] }, { signal }))
  fake.world.scheduler.after(1_000, () => abort.abort(new Error('enough')))
  expect(await asked).toMatchObject({ code: 'ERR_ABORTED', cause: { message: 'enough' } })
  // Let the connection's timer fire once more and find that no request is pending.
  await fake.run(2_000)
  expect(fake.pendingTimers).toBe(0)
})

test('the return type of a call depends on its failures option', () => {
  const admin = {} as Admin
  const give = () => admin.createTopics({ topics: [] })
  const giveOutcomes = () => admin.createTopics({ topics: [] }, { failures: 'return' })
  const giveWithTime = () => admin.createTopics({ topics: [] }, { timeoutMs: 1 })
  expectTypeOf(give).returns.resolves.toEqualTypeOf<readonly CreatedTopic[]>()
  expectTypeOf(giveWithTime).returns.resolves.toEqualTypeOf<readonly CreatedTopic[]>()
  expectTypeOf(giveOutcomes).returns.resolves.toEqualTypeOf<
    readonly Outcome<string, CreatedTopic>[]
  >()
  expect(give).toBeTypeOf('function')
})

test('never sends a CreateTopics version that would drop validateOnly', async () => {
  await using fake = new FakeCluster({ topics: {} })
  fake.versions(CreateTopics, [0, 0])
  await using admin = adminOf(fake)
  const created = admin.createTopics({ topics: [{ topic: 'a' }], validateOnly: true })
  await expect(fake.settle(created)).rejects.toThrow('this client supports versions 2 to 7')
})

test('deletes topics by name with older DeleteTopics versions', async () => {
  await using fake = new FakeCluster({ topics: { a: 1, b: 1 } })
  fake.versions(DeleteTopics, [1, 5])
  await using admin = adminOf(fake)
  fake.on(DeleteTopics, ({ topicNames }) => ({
    throttleTimeMs: 0,
    responses: topicNames.map(name => ({
      name,
      topicId: 'AAAAAAAAAAAAAAAAAAAAAA',
      errorCode: name === 'x' ? errorCodes.UNKNOWN_TOPIC_OR_PARTITION : 0,
      errorMessage: null,
    })),
  }))
  const outcomes = await fake.settle(
    admin.deleteTopics({ topics: ['a', 'x', 'a'] }, { failures: 'return' }),
  )
  expect(outcomes.map(({ key, error }) => [key, error?.code])).toEqual([
    ['a', undefined],
    ['x', 'UNKNOWN_TOPIC_OR_PARTITION'],
  ])
  expect(fake.requests(DeleteTopics)).toHaveLength(1)
})

test('adds partitions with or without explicit replica assignments', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(
    CreatePartitions,
    ({ topics }): CreatePartitionsResponse => ({
      throttleTimeMs: 0,
      results: topics.map(({ name, count }) => ({
        name,
        errorCode: count < 2 ? errorCodes.INVALID_PARTITIONS : 0,
        errorMessage: null,
      })),
    }),
  )
  const topicPartitions = [
    {
      topic: 'a',
      count: 3,
      assignments: [
        [1, 2],
        [2, 3],
      ],
    },
    { topic: 'b', count: 1 },
  ]
  const error = await fake.rejection(
    admin.createPartitions({ topicPartitions, validateOnly: true }),
  )
  expect(error).toMatchObject({ code: 'INVALID_PARTITIONS', errors: [{ topic: 'b' }] })
  expect(fake.requests(CreatePartitions)[0]?.request).toMatchObject({
    validateOnly: true,
    topics: [
      { assignments: [{ brokerIds: [1, 2] }, { brokerIds: [2, 3] }] },
      { assignments: null },
    ],
  })
})

function partition(partitionIndex: number) {
  return {
    errorCode: 0,
    partitionIndex,
    leaderId: 1,
    leaderEpoch: 4,
    replicaNodes: [1, 2],
    isrNodes: [1],
    eligibleLeaderReplicas: [2],
    lastKnownElr: null,
    offlineReplicas: [2],
  }
}

function topicPage(name: string, partitions: readonly number[], error: ErrorName = 'NONE') {
  return {
    errorCode: errorCodes[error],
    name,
    topicId: 'AAAAAAAAAAAAAAAAAAAAAA',
    isInternal: name.startsWith('__'),
    partitions: partitions.map(partition),
    topicAuthorizedOperations: 0,
  }
}

function pages(...list: readonly DescribeTopicPartitionsResponse['topics'][]) {
  return list.map((topics, i) => {
    const isLast = i === list.length - 1
    const nextCursor = isLast ? null : { topicName: `page ${i + 1}`, partitionIndex: 7 }
    return { throttleTimeMs: 0, topics, nextCursor }
  })
}

test('merges a topic that spans several pages', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  const [first, second, third] = pages(
    [topicPage('__x', [0]), topicPage('a', [0, 1])],
    [topicPage('a', [2, 3])],
    [topicPage('a', [4]), topicPage('b', [0])],
  )
  fake.once(DescribeTopicPartitions, first)
  fake.once(DescribeTopicPartitions, 'close')
  fake.once(DescribeTopicPartitions, second)
  fake.once(DescribeTopicPartitions, third)
  const seen: unknown[] = []
  const run = async (): Promise<void> => {
    for await (const { topic, partitions } of admin.topics({ pageSize: 3 })) {
      seen.push([topic, partitions.length])
    }
  }
  await fake.settle(run())
  expect(seen).toEqual([
    ['a', 5],
    ['b', 1],
  ])
  const cursors = fake.requests(DescribeTopicPartitions).map(({ request }) => request.cursor)
  expect(cursors.map(cursor => cursor?.topicName)).toEqual([
    undefined,
    'page 1',
    'page 1',
    'page 2',
  ])
})

test('retries unknown topics for a limited time, and describes those that appear', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  let asked = 0
  fake.on(DescribeTopicPartitions, ({ topics }) => {
    asked += 1
    const isNew = ({ name }: { readonly name: string }): boolean => name === 'new' && asked < 3
    const answers = topics.map(each =>
      isNew(each) || each.name === 'never'
        ? topicPage(each.name, [], 'UNKNOWN_TOPIC_OR_PARTITION')
        : topicPage(each.name, [0]),
    )
    return pages(answers)[0]
  })
  const outcomes = await fake.settle(
    admin.describeTopics(['never', 'new', 'old'], { failures: 'return' }),
  )
  expect(outcomes.map(({ key, error }) => [key, error?.code])).toEqual([
    ['never', 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['new', undefined],
    ['old', undefined],
  ])
  expect(outcomes[2]?.value?.partitions[0]).toEqual({
    partition: 0,
    leaderId: 1,
    leaderEpoch: 4,
    replicas: [1, 2],
    isr: [1],
    offline: [2],
    eligibleLeaders: [2],
    lastKnownEligibleLeaders: undefined,
  })
  expect(fake.nowMs).toBeLessThan(4_000)
})

test('falls back to Metadata if the broker lacks DescribeTopicPartitions', async () => {
  await using fake = new FakeCluster({ topics: { b: 1, a: 2, __internal: 1 } })
  fake.versions(DescribeTopicPartitions, undefined)
  await using admin = adminOf(fake)
  const seen: string[] = []
  const run = async (): Promise<void> => {
    for await (const { topic } of admin.topics({ includeInternal: true })) seen.push(topic)
  }
  await fake.settle(run())
  expect(seen).toEqual(['__internal', 'a', 'b'])
  expect(await fake.settle(admin.listTopics())).toEqual(['a', 'b'])
  const outcomes = await fake.settle(admin.describeTopics(['a', 'x'], { failures: 'return' }))
  expect(outcomes[0]?.value?.partitions).toHaveLength(2)
  expect(outcomes[1]?.error?.code).toBe('UNKNOWN_TOPIC_OR_PARTITION')
})
