// Tests every version of Fetch through its wire encoding.

import { errorCodes, type Fetch, type RequestOf } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { Partition } from '../partition/partition.ts'
import { batchOf, brokers, partitionImage } from '../partition/testing/replica.ts'
import { appendProduced } from '../produce/append.ts'
import { ClientQuotaUsage } from '../quota/client-quota-usage.ts'
import { TokenBucket } from '../quota/token-bucket.ts'
import { unrestricted } from '../security/authorization/access.ts'
import { brokerPrincipal } from '../security/principal.ts'
import { settled } from '../testing/turns.ts'
import { fetch } from './fetch.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { ledTopic, topicId } from './testing/led-topic.ts'

type Request = RequestOf<typeof Fetch>

function request(fetchOffset: number, more: Partial<Request> = {}, index = 0): Partial<Request> {
  return {
    replicaId: -1,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 1_000_000,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [
      {
        topic: 'orders',
        topicId,
        partitions: [
          {
            partition: index,
            currentLeaderEpoch: -1,
            fetchOffset,
            lastFetchedEpoch: -1,
            logStartOffset: -1,
            partitionMaxBytes: 1_000_000,
            replicaDirectoryId: 'AAAAAAAAAAAAAAAAAAAAAA',
            highWatermark: 0,
          },
        ],
      },
    ],
    forgottenTopicsData: [],
    rackId: '',
    ...more,
  }
}

async function produced(partition: Partition, value: string): Promise<Uint8Array> {
  const batch = batchOf({ values: [value] })
  appendProduced(partition, batch, {
    acks: 1,
    origin: 'client',
    zstdIsAllowed: true,
    wallMs: 1_000_000,
  })
  await settled()
  return batch
}

test.each(versionsOf(fetch))('v%i returns the stored batches unchanged', async apiVersion => {
  const { services, partition } = await ledTopic()
  await produced(partition, 'a')
  const second = await produced(partition, 'b')
  const { responses } = await ask(fetch, services, { apiVersion }, request(1))
  expect(responses).toHaveLength(1)
  const [answer] = responses[0]?.partitions ?? []
  expect(answer).toMatchObject({ partitionIndex: 0, errorCode: 0, highWatermark: 2 })
  expect(Buffer.concat([...(answer?.records ?? [])])).toEqual(Buffer.from(second))
  if (apiVersion >= 13) expect(responses[0]?.topicId).toBe(topicId)
  else expect(responses[0]?.topic).toBe('orders')
})

test.each(versionsOf(fetch))('v%i returns errors per partition', async apiVersion => {
  const { services } = await ledTopic()
  const beyond = await ask(fetch, services, { apiVersion }, request(5))
  expect(beyond.responses[0]?.partitions[0]?.errorCode).toBe(errorCodes.OFFSET_OUT_OF_RANGE)
  const elsewhere = await ask(fetch, services, { apiVersion }, request(0, {}, 1))
  const [partition] = elsewhere.responses[0]?.partitions ?? []
  expect(partition?.errorCode).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)
  if (apiVersion < 16) return
  expect(partition?.currentLeader).toEqual({ leaderId: 2, leaderEpoch: 0 })
  expect(elsewhere.nodeEndpoints).toMatchObject([{ nodeId: 2, host: 'broker-2' }])
})

test.each(versionsOf(fetch))(
  'v%i: a possibly stale leader returns no range error',
  async version => {
    const { services } = await ledTopic()
    const cutOff = { ...services, confirmNotFenced: async () => false }
    const { responses, nodeEndpoints } = await ask(
      fetch,
      cutOff,
      { apiVersion: version },
      request(5),
    )
    const [partition] = responses[0]?.partitions ?? []
    expect(partition?.errorCode).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)
    if (version < 16) return
    expect(partition?.currentLeader).toEqual({ leaderId: -1, leaderEpoch: -1 })
    expect(nodeEndpoints).toEqual([])
  },
)

test('treats a client that claims to be a follower as a consumer', async () => {
  const { services, partition } = await ledTopic()
  await produced(partition, 'a')
  const before = partition.leader?.followers.size
  const claim = { replicaState: { replicaId: 2, replicaEpoch: 20 } }
  const { responses } = await ask(fetch, services, { apiVersion: 17 }, request(0, claim))
  expect(responses[0]?.partitions[0]).toMatchObject({ errorCode: 0, highWatermark: 1 })
  expect(partition.leader?.followers.size).toBe(before)
})

test('an incremental fetch returns only the partitions that changed', async () => {
  const { services, partition } = await ledTopic()
  await produced(partition, 'a')
  const apiVersion = 13
  const opened = await ask(fetch, services, { apiVersion }, request(0, { sessionEpoch: 0 }))
  const { sessionId } = opened
  expect(sessionId).not.toBe(0)
  const step = (sessionEpoch: number, topics: Request['topics'] = []) =>
    ask(fetch, services, { apiVersion }, request(0, { sessionId, sessionEpoch, topics }))
  const moved = await step(1, request(1).topics)
  expect(moved).toMatchObject({ errorCode: 0, responses: [] })
  await produced(partition, 'b')
  expect((await step(2)).responses[0]?.partitions[0]).toMatchObject({ highWatermark: 2 })
  expect(await step(2)).toMatchObject({
    errorCode: errorCodes.INVALID_FETCH_SESSION_EPOCH,
    responses: [],
  })
})

test('a session belongs to one user: other users can neither use nor close it', async () => {
  const { services, partition } = await ledTopic()
  await produced(partition, 'a')
  const as = (name: string, sessionId: number, sessionEpoch: number) => {
    const options = { apiVersion: 13, principal: { type: 'User', name } }
    const more = sessionId === 0 ? {} : { topics: [] }
    return ask(fetch, services, options, request(0, { sessionId, sessionEpoch, ...more }))
  }
  const { sessionId } = await as('alice', 0, 0)
  expect((await as('mallory', sessionId, 1)).errorCode).toBe(errorCodes.FETCH_SESSION_ID_NOT_FOUND)
  await as('mallory', sessionId, -1)
  expect((await as('alice', sessionId, 1)).errorCode).toBe(errorCodes.NONE)
})

test('returns a top-level error for an unknown session id', async () => {
  const { services } = await ledTopic()
  const asked = request(0, { sessionId: 77, sessionEpoch: 3 })
  const answer = await ask(fetch, services, { apiVersion: 12 }, asked)
  expect(answer.errorCode).toBe(errorCodes.FETCH_SESSION_ID_NOT_FOUND)
})

test('a waiting fetch completes when records arrive', async () => {
  const { services, partition, clock } = await ledTopic()
  const waiting = ask(fetch, services, { apiVersion: 12 }, request(0, { maxWaitMs: 0x7fffffff }))
  await settled()
  await produced(partition, 'a')
  const { responses } = await waiting
  expect(responses[0]?.partitions[0]?.records?.[0]?.length).toBeGreaterThan(0)
  clock.advance(0)
  expect(clock.pendingTimers).toBe(0)
})

test('an empty fetch completes the follower’s waiting fetch, but only if a broker sends it', async () => {
  const { services, partition } = await ledTopic()
  partition.lead(partitionImage({ leaderEpoch: 2 }), brokers)
  const replicaState = { replicaId: 2, replicaEpoch: 20 }
  const context = {
    apiVersion: 17,
    correlationId: 1,
    clientId: 'broker-2',
    principal: brokerPrincipal,
    listenerName: undefined,
    sasl: undefined,
    connectionId: 1,
    remoteAddress: 'peer:2',
    access: unrestricted,
    account: undefined,
    requestBytes: 100,
    signal: new AbortController().signal,
  }
  const fetches = (listener: 'client' | 'peer', more: Partial<Request>) => {
    const whole = request(0, { replicaState, ...more }) as Request
    return fetch.handle(services, { ...context, listener }, whole)
  }
  let isAnswered = false
  const waiting = Promise.resolve(fetches('peer', { maxWaitMs: 500 })).finally(() => {
    isAnswered = true
  })
  await fetches('client', { topics: [] })
  await settled()
  expect(isAnswered).toBe(false)
  await fetches('peer', { topics: [] })
  await waiting
})

test('caps a client’s maxWaitMs at five minutes', async () => {
  const { services, clock } = await ledTopic()
  const waiting = ask(fetch, services, { apiVersion: 12 }, request(0, { maxWaitMs: 0x7fffffff }))
  await settled()
  clock.advance(5 * 60_000)
  expect((await waiting).responses[0]?.partitions[0]?.errorCode).toBe(0)
})

test('caps a response at the client’s quota and does not wait for a larger minBytes', async () => {
  const { services, partition } = await ledTopic()
  const batch = await produced(partition, 'a')
  await produced(partition, 'b')
  const account = new ClientQuotaUsage({
    produced: [],
    fetched: [new TokenBucket(batch.byteLength, 1, 0)],
    requestTimeMs: undefined,
    changed: undefined,
    maxThrottleMs: 1_000,
  })
  const asked = request(0, { maxWaitMs: 500, minBytes: 10_000 })
  const { responses } = await ask(fetch, services, { apiVersion: 12, account }, asked)
  expect(responses[0]?.partitions[0]?.records).toEqual([batch])
})
