// Tests what happens to a record for every error that a broker may return to a producer, and for
// every way in which a response can be lost.

import {
  type ApiSchema,
  ApiVersions,
  apiSchemas,
  type ErrorName,
  errorCodes,
  InitProducerId,
  Metadata,
  Produce,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { KafkaError } from '../errors.ts'
import { Kafka } from '../kafka.ts'
import { versionsResponse } from '../testing/default-answers.ts'
import { type Answer, FakeCluster } from '../testing/fake-cluster.ts'
import { refusal, values } from './testing/stored.ts'

/**
 * - `again`: the request is retried, and the record is stored.
 * - `assumed`: the record is reported as stored without a retry.
 * - `fails`: send() rejects with this error.
 */
type Outcome = 'again' | 'assumed' | 'fails'

type Outcomes = Readonly<Partial<Record<ErrorName, Outcome>>>

const produce: Outcomes = {
  CORRUPT_MESSAGE: 'again',
  UNKNOWN_TOPIC_OR_PARTITION: 'again',
  LEADER_NOT_AVAILABLE: 'again',
  NOT_LEADER_OR_FOLLOWER: 'again',
  FENCED_LEADER_EPOCH: 'again',
  UNKNOWN_TOPIC_ID: 'again',
  INCONSISTENT_TOPIC_ID: 'again',
  REQUEST_TIMED_OUT: 'again',
  NETWORK_EXCEPTION: 'again',
  NOT_ENOUGH_REPLICAS: 'again',
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: 'again',
  KAFKA_STORAGE_ERROR: 'again',
  THROTTLING_QUOTA_EXCEEDED: 'again',
  // These errors concern only the sequence state, so the record is resent with new numbers.
  OUT_OF_ORDER_SEQUENCE_NUMBER: 'again',
  UNKNOWN_PRODUCER_ID: 'again',
  INVALID_PRODUCER_EPOCH: 'again',
  DUPLICATE_SEQUENCE_NUMBER: 'assumed',
  UNKNOWN_SERVER_ERROR: 'fails',
  MESSAGE_TOO_LARGE: 'fails',
  RECORD_LIST_TOO_LARGE: 'fails',
  INVALID_TOPIC_EXCEPTION: 'fails',
  INVALID_REQUIRED_ACKS: 'fails',
  TOPIC_AUTHORIZATION_FAILED: 'fails',
  CLUSTER_AUTHORIZATION_FAILED: 'fails',
  INVALID_TIMESTAMP: 'fails',
  INVALID_RECORD: 'fails',
  INVALID_REQUEST: 'fails',
  UNSUPPORTED_FOR_MESSAGE_FORMAT: 'fails',
  UNSUPPORTED_COMPRESSION_TYPE: 'fails',
  UNSUPPORTED_VERSION: 'fails',
  POLICY_VIOLATION: 'fails',
  PRODUCER_FENCED: 'fails',
}

const initProducerId: Outcomes = {
  COORDINATOR_LOAD_IN_PROGRESS: 'again',
  COORDINATOR_NOT_AVAILABLE: 'again',
  NOT_COORDINATOR: 'again',
  REQUEST_TIMED_OUT: 'again',
  THROTTLING_QUOTA_EXCEEDED: 'again',
  CLUSTER_AUTHORIZATION_FAILED: 'fails',
  UNSUPPORTED_VERSION: 'fails',
  UNKNOWN_SERVER_ERROR: 'fails',
}

/** Errors of a single topic in a Metadata response. */
const topic: Outcomes = {
  UNKNOWN_TOPIC_OR_PARTITION: 'again',
  LEADER_NOT_AVAILABLE: 'again',
  UNKNOWN_TOPIC_ID: 'again',
  INVALID_TOPIC_EXCEPTION: 'fails',
  TOPIC_AUTHORIZATION_FAILED: 'fails',
  INVALID_REPLICATION_FACTOR: 'fails',
  POLICY_VIOLATION: 'fails',
  UNKNOWN_SERVER_ERROR: 'fails',
}

const noTopics = {
  throttleTimeMs: 0,
  brokers: [],
  clusterId: null,
  controllerId: -1,
  topics: [],
  clusterAuthorizedOperations: 0,
}

function topicError(errorCode: number): Answer<typeof Metadata> {
  const rest = { topicId: 'AAAAAAAAAAAAAAAAAAAAAA', isInternal: false, partitions: [] }
  const one = { errorCode, name: 'a', ...rest, topicAuthorizedOperations: 0 }
  return { ...noTopics, errorCode: 0, topics: [one] }
}

const apiTables: readonly {
  readonly name: string
  readonly outcomes: Outcomes
  answer(fake: FakeCluster, error: ErrorName): void
}[] = [
  {
    name: 'Produce',
    outcomes: produce,
    answer: (fake, error) => fake.once(Produce, request => refusal(request, error)),
  },
  {
    name: 'InitProducerId',
    outcomes: initProducerId,
    answer(fake, error) {
      const none = { throttleTimeMs: 0, producerId: -1, producerEpoch: -1 }
      fake.once(InitProducerId, { ...none, errorCode: errorCodes[error] })
    },
  },
  {
    name: 'a topic in Metadata',
    outcomes: topic,
    answer: (fake, error) => fake.once(Metadata, topicError(errorCodes[error])),
  },
]

/**
 * Sends one record to a new cluster. Returns the error, if any, and the number of stored copies.
 */
async function sendOne(prepare: (fake: FakeCluster) => void) {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  prepare(fake)
  const producer = new Kafka(fake.options({ requestTimeoutMs: 6_000 })).producer()
  const sent = producer.send({ topic: 'a', messages: [{ value: 'v' }] })
  const error = await fake.settle(
    sent.then(
      () => undefined,
      (reason: unknown) => reason,
    ),
  )
  const tookMs = fake.nowMs
  await fake.settle(producer.close())
  await fake.run(10)
  expect([fake.pendingTimers, fake.openConnections]).toEqual([0, 0])
  return { error: error as KafkaError | undefined, copies: values(fake, 'a').length, tookMs }
}

for (const { name, outcomes, answer } of apiTables) {
  test(`each error of ${name} has the expected outcome`, async () => {
    for (const error of Object.keys(errorCodes) as ErrorName[]) {
      if (error === 'NONE') continue
      const result = await sendOne(fake => answer(fake, error))
      const outcome =
        result.error !== undefined ? 'fails' : result.copies === 1 ? 'again' : 'assumed'
      // An error that is not in the table may have any outcome.
      expect([error, outcome]).toEqual([error, outcomes[error] ?? outcome])
      if (outcome !== 'fails') continue
      expect(result.error).toMatchObject({ code: error, topic: 'a', errno: errorCodes[error] })
      expect([error, result.copies]).toEqual([error, 0])
    }
  })
}

test('retries Metadata after a top-level error', async () => {
  for (const error of ['REBOOTSTRAP_REQUIRED', 'UNKNOWN_SERVER_ERROR'] as const) {
    const { copies } = await sendOne(fake => {
      fake.once(Metadata, { ...noTopics, errorCode: errorCodes[error] })
    })
    expect([error, copies]).toEqual([error, 1])
  }
})

test('tries another broker when one rejects ApiVersions, and fails if all do', async () => {
  const rangeOf = (schema: ApiSchema) => schema.versions
  const refused = versionsResponse({ schemas: apiSchemas, rangeOf }, errorCodes.INVALID_REQUEST)
  const { copies } = await sendOne(fake => fake.once(ApiVersions, refused))
  expect(copies).toBe(1)
  const { error } = await sendOne(fake => fake.on(ApiVersions, () => refused))
  expect(error).toMatchObject({ code: 'ERR_PROTOCOL', retriable: false })
  expect(error?.message).toContain('the broker rejected ApiVersions: INVALID_REQUEST')
})

for (const schema of [ApiVersions, Metadata, InitProducerId, Produce]) {
  for (const how of ['close', 'drop', 'cut', 'garbage'] as const) {
    test(`a record is stored although a response to ${schema.name} is lost (${how})`, async () => {
      const { error, copies, tookMs } = await sendOne(fake => fake.once(schema, how))
      // The first Metadata response is malformed, so the client assumes that the peer is not a
      // broker.
      if (how === 'garbage' && schema.key === Metadata.key) {
        expect(error).toMatchObject({ code: 'ERR_PROTOCOL' })
        return
      }
      expect([error, copies]).toEqual([undefined, 1])
      expect(tookMs).toBeLessThan(how === 'drop' ? 8_000 : 2_000)
    })
  }

  test(`waits for a slow ${schema.name} response`, async () => {
    const { copies } = await sendOne(fake => {
      fake.once(schema, async (_request: unknown, context) => {
        await context.sleep(1_500)
        return undefined
      })
    })
    expect(copies).toBe(1)
  })
}
