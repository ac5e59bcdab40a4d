import { type Random, seededRandom } from '@klamm/base'
import { seededTest } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import {
  FetchSessionClient,
  type PlannedFetch,
} from '../../replication/core/fetch-session-client.ts'
import {
  type FetchConditions,
  type FetchPartition,
  nextSessionEpoch,
  type PartitionResponseSummary,
} from './fetch-session.ts'
import { FetchSessionCache, type SessionRequest } from './fetch-session-cache.ts'

function cache(maxSlots = 10, random: Random = seededRandom(1)): FetchSessionCache {
  return new FetchSessionCache({ maxSlots, maxPartitions: 10, evictionMs: 100, random })
}

function partition(topicId: string, fetchOffset = 0): FetchPartition {
  return {
    topicId,
    topicName: undefined,
    partitionIndex: 0,
    fetchOffset,
    partitionMaxBytes: 100,
    currentLeaderEpoch: 1,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
  }
}

const conditions: FetchConditions = {
  replicaId: -1,
  brokerEpoch: -1,
  hasDiskSpace: true,
  apiVersion: 17,
  isolationLevel: 0,
  rackId: '',
  host: '127.0.0.1',
  alias: undefined,
  accessRules: undefined,
}

const neverIdle = () => undefined

function ask(change: Partial<SessionRequest> = {}): SessionRequest {
  return {
    sessionId: 0,
    sessionEpoch: 0,
    usesTopicIds: true,
    isFollower: false,
    owner: 'alice',
    connection: new AbortController().signal,
    conditions,
    partitions: [],
    forgotten: [],
    ...change,
  }
}

const quiet: PartitionResponseSummary = {
  error: 'NONE',
  highWatermark: 5,
  lastStableOffset: 5,
  logStartOffset: 0,
  sizeInBytes: 0,
  hasDivergingEpoch: false,
  preferredReadReplica: -1,
}

/** Opens a session for these topics, and responds with `quiet` for each of them. */
function opened(machine: FetchSessionCache, topics: readonly string[], owner = 'alice'): number {
  const context = machine.begin(ask({ partitions: topics.map(id => partition(id)), owner }), 0)
  return context.respond(
    topics.map(() => quiet),
    0,
    neverIdle,
  ).sessionId
}

function topicsOf(partitions: readonly FetchPartition[]): string[] {
  return partitions.map(({ topicId }) => topicId ?? '')
}

test('a full fetch opens a session, and its response includes every partition', () => {
  const machine = cache()
  const context = machine.begin(ask({ partitions: [partition('a'), partition('b')] }), 0)
  const answer = context.respond([quiet, quiet], 0, neverIdle)
  expect(answer).toMatchObject({ error: 'NONE', included: [0, 1] })
  expect(answer.sessionId).toBeGreaterThan(0)
  expect(machine.size).toBe(1)
})

test('a request with epoch -1 closes the named session and opens no new one', () => {
  const machine = cache()
  const sessionId = opened(machine, ['a'])
  const last = ask({ sessionId, sessionEpoch: -1, partitions: [partition('a')] })
  const context = machine.begin(last, 1)
  expect(machine.size).toBe(0)
  expect(context.respond([quiet], 1, neverIdle)).toEqual({
    error: 'NONE',
    sessionId: 0,
    included: [0],
  })
})

test('an incremental fetch and its response contain only the changed partitions', () => {
  const machine = cache()
  const sessionId = opened(machine, ['a', 'b', 'c'])
  const context = machine.begin(
    ask({
      sessionId,
      sessionEpoch: 1,
      partitions: [partition('b', 7), partition('d')],
      forgotten: [partition('c')],
    }),
    1,
  )
  expect(topicsOf(context.partitions)).toEqual(['a', 'b', 'd'])
  expect(context.partitions[1]?.fetchOffset).toBe(7)
  expect(context.respond([quiet, quiet, quiet], 1, neverIdle).included).toEqual([2])
})

test.each([
  ['records', { sizeInBytes: 10 }],
  ['a high watermark', { highWatermark: 6 }],
  ['a last stable offset', { lastStableOffset: 4 }],
  ['a log start', { logStartOffset: 1 }],
  ['an error', { error: 'NOT_LEADER_OR_FOLLOWER' }],
  ['a diverging epoch', { hasDivergingEpoch: true }],
  ['a preferred replica', { preferredReadReplica: 2 }],
] as const)(
  'an incremental response includes a partition that has %s to report',
  (_what, change) => {
    const machine = cache()
    const sessionId = opened(machine, ['a', 'b'])
    const context = machine.begin(ask({ sessionId, sessionEpoch: 1 }), 1)
    expect(context.respond([quiet, { ...quiet, ...change }], 1, neverIdle).included).toEqual([1])
  },
)

test('a partition is included in the response again once its error has cleared', () => {
  const machine = cache()
  const sessionId = opened(machine, ['a'])
  const failing = machine.begin(ask({ sessionId, sessionEpoch: 1 }), 1)
  failing.respond([{ ...quiet, error: 'NOT_LEADER_OR_FOLLOWER' }], 1, neverIdle)
  const well = machine.begin(ask({ sessionId, sessionEpoch: 2 }), 2)
  expect(well.respond([quiet], 2, neverIdle).included).toEqual([0])
})

test('a partition that just returned data is read last in the next fetch', () => {
  const machine = cache()
  const sessionId = opened(machine, ['a', 'b', 'c'])
  const first = machine.begin(ask({ sessionId, sessionEpoch: 1 }), 1)
  first.respond([{ ...quiet, sizeInBytes: 9 }, quiet, quiet], 1, neverIdle)
  const second = machine.begin(ask({ sessionId, sessionEpoch: 2 }), 2)
  expect(topicsOf(second.partitions)).toEqual(['b', 'c', 'a'])
})

test.each([
  ['an unknown id', { sessionId: 1234 }, 'FETCH_SESSION_ID_NOT_FOUND'],
  ['another owner', { owner: 'mallory' }, 'FETCH_SESSION_ID_NOT_FOUND'],
  ['another epoch', { sessionEpoch: 2 }, 'INVALID_FETCH_SESSION_EPOCH'],
  ['names instead of ids', { usesTopicIds: false }, 'FETCH_SESSION_TOPIC_ID_ERROR'],
] as const)('rejects an incremental fetch with %s', (_what, change, error) => {
  const machine = cache()
  const sessionId = opened(machine, ['a'])
  const context = machine.begin(ask({ sessionId, sessionEpoch: 1, ...change }), 1)
  expect(context.error).toBe(error)
  expect(context.respond([], 1, neverIdle)).toEqual({ error, sessionId: 0, included: [] })
  // The rejected request does not invalidate the session.
  expect(machine.begin(ask({ sessionId, sessionEpoch: 1 }), 1).error).toBe('NONE')
})

test('a client cannot close a session that has another owner', () => {
  const machine = cache()
  const sessionId = opened(machine, ['a'])
  machine.begin(ask({ sessionId, sessionEpoch: -1, owner: 'mallory' }), 1)
  expect(machine.size).toBe(1)
})

test('when two fetches overlap in a session, the earlier one fails with an epoch error', () => {
  const machine = cache()
  const sessionId = opened(machine, ['a'])
  const first = machine.begin(ask({ sessionId, sessionEpoch: 1 }), 1)
  const second = machine.begin(ask({ sessionId, sessionEpoch: 2 }), 1)
  expect(first.respond([quiet], 2, neverIdle).error).toBe('INVALID_FETCH_SESSION_EPOCH')
  expect(second.respond([quiet], 2, neverIdle).error).toBe('NONE')
})

test('a session without partitions is closed', () => {
  const machine = cache()
  const sessionId = opened(machine, ['a'])
  const context = machine.begin(ask({ sessionId, sessionEpoch: 1, forgotten: [partition('a')] }), 1)
  expect(context.partitions).toEqual([])
  expect(context.respond([], 1, neverIdle).sessionId).toBe(0)
  expect(machine.size).toBe(0)
})

test('session epochs wrap around and skip the reserved values 0 and -1', () => {
  expect(nextSessionEpoch(0)).toBe(1)
  expect(nextSessionEpoch(0x7fffffff)).toBe(1)
  expect(nextSessionEpoch(-1)).toBe(-1)
})

test('a recently created session is not evicted for another consumer, even a larger one', () => {
  const machine = cache(1)
  opened(machine, ['a'])
  const context = machine.begin(ask({ partitions: [partition('b'), partition('c')] }), 50)
  expect(context.respond([quiet, quiet], 50, neverIdle).sessionId).toBe(0)
})

test('a session whose connection has closed can be evicted immediately by any client', () => {
  const machine = cache(1)
  const closed = new AbortController()
  const left = ask({ partitions: [partition('a'), partition('b')], connection: closed.signal })
  expect(machine.begin(left, 0).respond([quiet, quiet], 0, neverIdle).sessionId).toBeGreaterThan(0)
  const small = ask({ partitions: [partition('c')] })
  expect(machine.begin(small, 1).respond([quiet], 1, neverIdle).sessionId).toBe(0)
  closed.abort()
  expect(machine.begin(small, 1).respond([quiet], 1, neverIdle).sessionId).toBeGreaterThan(0)
})

test('any client evicts an idle session; only one at least as large evicts an active one', () => {
  const machine = cache(1)
  const sessionId = opened(machine, ['a', 'b'])
  machine.begin(ask({ sessionId, sessionEpoch: 1 }), 150)
  // The session is now old enough to be evicted by one of equal size, but not by a smaller one.
  const small = machine.begin(ask({ partitions: [partition('c')] }), 200)
  expect(small.respond([quiet], 200, neverIdle).sessionId).toBe(0)
  const large = machine.begin(ask({ partitions: [partition('c'), partition('d')] }), 200)
  expect(large.respond([quiet, quiet], 200, neverIdle).sessionId).toBeGreaterThan(0)
  expect(machine.get(sessionId)).toBeUndefined()
  const later = machine.begin(ask({ partitions: [partition('e')] }), 400)
  expect(later.respond([quiet], 400, neverIdle).sessionId).toBeGreaterThan(0)
  expect(machine.evictions).toBe(2)
})

test('a follower evicts a consumer’s session immediately, but not the reverse', () => {
  const machine = cache(1)
  opened(machine, ['a', 'b'])
  const follower = ask({ partitions: [partition('c')], isFollower: true })
  expect(machine.begin(follower, 1).respond([quiet], 1, neverIdle).sessionId).toBeGreaterThan(0)
  machine.begin(ask({ sessionId: 0 }), 1)
  const consumer = ask({ partitions: [partition('d'), partition('e')] })
  expect(machine.begin(consumer, 2).respond([quiet, quiet], 2, neverIdle).sessionId).toBe(0)
})

test('a cache with zero slots opens no sessions', () => {
  const machine = cache(0)
  expect(opened(machine, ['a'])).toBe(0)
  expect(machine.size).toBe(0)
})

seededTest('client and broker agree despite lost responses and sessions', 30, random => {
  const machine = cache(2, random.fork('ids'))
  const client = new FetchSessionClient(10)
  const offsets = new Map(['a', 'b', 'c', 'd', 'e'].map(id => [id, 0]))
  for (let round = 0; round < 60; round++) {
    for (const id of offsets.keys()) {
      if (random.chance(0.3)) offsets.set(id, round)
    }
    const wanted = [...offsets].filter(() => random.chance(0.8)).map(([id, at]) => fetchOf(id, at))
    for (const id of offsets.keys()) client.drop(id)
    const sent = requestOf(client, wanted)
    if (random.chance(0.05)) {
      client.failed()
      continue
    }
    const context = machine.begin(
      ask({
        ...sent,
        isFollower: true,
        partitions: sent.partitions.map(({ topicId, fetch }) =>
          partition(topicId, fetch.fetchOffset),
        ),
        forgotten: sent.forgotten.map(({ topicId }) => partition(topicId)),
      }),
      round,
    )
    if (context.error === 'NONE') {
      const read = context.partitions.map(each => `${each.topicId}${each.fetchOffset}`)
      const asked = wanted.map(each => `${each.topicId}${each.fetch.fetchOffset}`)
      expect(read.sort()).toEqual(asked.sort())
    }
    const answers = context.partitions.map(() => ({ ...quiet, sizeInBytes: random.below(2) }))
    const answer = context.respond(answers, round, neverIdle)
    // Occasionally the broker evicts a session, or a response is lost.
    if (random.chance(0.1)) opened(machine, ['x'], 'bob')
    if (random.chance(0.1)) client.failed()
    else client.responseReceived(answer.error, answer.sessionId)
  }
})

function requestOf(client: FetchSessionClient, wanted: readonly PlannedFetch[]) {
  for (const planned of wanted) client.want(planned)
  return client.request()
}

function fetchOf(topicId: string, fetchOffset: number): PlannedFetch {
  return {
    topicId,
    partitionIndex: 0,
    key: topicId,
    fetch: { fetchOffset, lastFetchedEpoch: 0, currentLeaderEpoch: 1, logStartOffset: 0 },
  }
}

test('the client omits unchanged partitions from an incremental fetch', () => {
  const client = new FetchSessionClient(10)
  const [a, b, c] = [fetchOf('a', 1), fetchOf('b', 1), fetchOf('c', 1)]
  expect(requestOf(client, [a, b])).toMatchObject({ sessionId: 0, sessionEpoch: 0 })
  client.responseReceived('NONE', 99)
  const moved = fetchOf('b', 2)
  expect(requestOf(client, [a, moved, c])).toEqual({
    sessionId: 99,
    sessionEpoch: 1,
    partitions: [moved, c],
    forgotten: [],
    hasMore: false,
  })
  client.responseReceived('NONE', 99)
  client.drop('b')
  expect(requestOf(client, [a, c])).toMatchObject({
    partitions: [],
    forgotten: [{ topicId: 'b', partitionIndex: 0 }],
  })
})

test('a client without a session sends all partitions in every fetch', () => {
  const client = new FetchSessionClient(10)
  const a = fetchOf('a', 1)
  requestOf(client, [a])
  client.responseReceived('NONE', 0)
  expect(requestOf(client, [a])).toMatchObject({ sessionEpoch: 0, partitions: [a], forgotten: [] })
})

test('after an error the session is closed by the request that opens the next one', () => {
  const client = new FetchSessionClient(10)
  requestOf(client, [fetchOf('a', 1)])
  client.responseReceived('NONE', 99)
  requestOf(client, [fetchOf('a', 2)])
  client.responseReceived('INVALID_FETCH_SESSION_EPOCH', 0)
  expect(requestOf(client, [fetchOf('a', 2)])).toMatchObject({ sessionId: 99, sessionEpoch: 0 })
  client.responseReceived('FETCH_SESSION_ID_NOT_FOUND', 0)
  expect(requestOf(client, [fetchOf('a', 2)])).toMatchObject({ sessionId: 0, sessionEpoch: 0 })
})

test('a client that would exceed the limit on cached partitions gets no session', () => {
  const machine = cache()
  const many = Array.from({ length: 6 }, (_, i) => `t${i}`)
  const sessionId = opened(machine, many)
  expect(sessionId).not.toBe(0)
  expect(opened(machine, many, 'bob')).toBe(0)
  expect(opened(machine, many.slice(0, 4), 'bob')).not.toBe(0)
  const next = ask({ sessionId, sessionEpoch: 1 })
  const more = { ...next, partitions: [partition('another')] }
  expect(machine.begin(next, 0).error).toBe('NONE')
  expect(machine.begin({ ...more, sessionEpoch: 2 }, 0).error).toBe('FETCH_SESSION_ID_NOT_FOUND')
  expect(machine.get(sessionId)).toBeUndefined()
})

test('a follower is sent the log start offset until it has adopted it', () => {
  const machine = cache()
  const answer = { ...quiet, logStartOffset: 4 }
  const at = (logStartOffset: number) => [{ ...partition('a', 5), logStartOffset }]
  const respond = (request: Partial<SessionRequest>) =>
    machine.begin(ask({ isFollower: true, ...request }), 0).respond([answer], 0, neverIdle)
  const { sessionId } = respond({ partitions: at(0) })
  expect(respond({ sessionId, sessionEpoch: 1 }).included).toEqual([0])
  expect(respond({ sessionId, sessionEpoch: 2, partitions: at(4) }).included).toEqual([])
})

test('unchanged offsets are sent once more in a new leader epoch', () => {
  const machine = cache()
  const sessionId = opened(machine, ['a'])
  const respond = (sessionEpoch: number, partitions: FetchPartition[]) =>
    machine.begin(ask({ sessionId, sessionEpoch, partitions }), 0).respond([quiet], 0, neverIdle)
      .included
  expect(respond(1, [])).toEqual([])
  expect(respond(2, [{ ...partition('a'), currentLeaderEpoch: 2 }])).toEqual([0])
  expect(respond(3, [])).toEqual([])
})
