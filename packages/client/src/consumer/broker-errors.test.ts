// Runs a consumer through its whole lifecycle with a fault at one step: every error that a broker
// may return there, and responses that are missing, late or malformed. The `outcomes` table lists
// the expected effect of each error.

import { type ErrorName, Heartbeat, LeaveGroup } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ConsumerBench } from './testing/consumer-bench.ts'
import { type RefusalName, refusals, refuse } from './testing/refusals.ts'

interface Outcomes {
  /** The consumer continues, and no record is delivered twice. */
  readonly passes: readonly ErrorName[]
  /**
   * The consumer rejoins with a new member id or generation, and uncommitted records are delivered
   * again.
   */
  readonly loses?: readonly ErrorName[]
  /** `run` rejects with the error. */
  readonly ends: readonly ErrorName[]
}

const moving = ['COORDINATOR_NOT_AVAILABLE', 'COORDINATOR_LOAD_IN_PROGRESS'] as const
const notThere = [...moving, 'NOT_COORDINATOR', 'REQUEST_TIMED_OUT'] as const
const notLeading = [
  'NOT_LEADER_OR_FOLLOWER',
  'LEADER_NOT_AVAILABLE',
  'REPLICA_NOT_AVAILABLE',
  'KAFKA_STORAGE_ERROR',
  'FENCED_LEADER_EPOCH',
  'UNKNOWN_LEADER_EPOCH',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'OFFSET_NOT_AVAILABLE',
] as const
const forbidden = ['GROUP_AUTHORIZATION_FAILED'] as const

/** The errors that Kafka documents for each response, by API and by position in the response. */
const outcomes: Readonly<Record<RefusalName, Outcomes>> = {
  FindCoordinator: { passes: moving, ends: [...forbidden, 'INVALID_GROUP_ID', 'INVALID_REQUEST'] },
  JoinGroup: {
    passes: [...notThere, 'REBALANCE_IN_PROGRESS', 'UNKNOWN_MEMBER_ID'],
    ends: [
      ...forbidden,
      'INCONSISTENT_GROUP_PROTOCOL',
      'INVALID_SESSION_TIMEOUT',
      'INVALID_GROUP_ID',
      'GROUP_MAX_SIZE_REACHED',
      'FENCED_INSTANCE_ID',
      'UNSUPPORTED_VERSION',
    ],
  },
  SyncGroup: {
    passes: [...notThere, 'REBALANCE_IN_PROGRESS', 'ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID'],
    ends: [...forbidden, 'INCONSISTENT_GROUP_PROTOCOL', 'FENCED_INSTANCE_ID'],
  },
  Heartbeat: {
    passes: [...notThere, 'REBALANCE_IN_PROGRESS'],
    loses: ['ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID'],
    ends: [...forbidden, 'FENCED_INSTANCE_ID'],
  },
  OffsetCommit: {
    passes: [
      ...notThere,
      'REBALANCE_IN_PROGRESS',
      'UNKNOWN_TOPIC_OR_PARTITION',
      // These errors fail only the commit, not the consumer: see `commit`.
      ...forbidden,
      'TOPIC_AUTHORIZATION_FAILED',
      'OFFSET_METADATA_TOO_LARGE',
      'INVALID_COMMIT_OFFSET_SIZE',
    ],
    loses: ['ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID'],
    ends: ['FENCED_INSTANCE_ID'],
  },
  OffsetFetch: {
    passes: [...notThere, 'ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID'],
    ends: [...forbidden, 'INVALID_GROUP_ID'],
  },
  'OffsetFetch, of a partition': {
    passes: ['UNSTABLE_OFFSET_COMMIT', 'UNKNOWN_TOPIC_OR_PARTITION'],
    ends: ['TOPIC_AUTHORIZATION_FAILED'],
  },
  ListOffsets: {
    passes: [...notLeading, 'UNSUPPORTED_FOR_MESSAGE_FORMAT'],
    ends: ['TOPIC_AUTHORIZATION_FAILED'],
  },
  OffsetForLeaderEpoch: {
    passes: [...notLeading, 'UNSUPPORTED_VERSION'],
    ends: ['TOPIC_AUTHORIZATION_FAILED'],
  },
  Fetch: {
    passes: [
      'FETCH_SESSION_ID_NOT_FOUND',
      'INVALID_FETCH_SESSION_EPOCH',
      'FETCH_SESSION_TOPIC_ID_ERROR',
    ],
    ends: ['UNSUPPORTED_VERSION'],
  },
  'Fetch, of a partition': {
    passes: [...notLeading, 'INCONSISTENT_TOPIC_ID', 'OFFSET_OUT_OF_RANGE', 'CORRUPT_MESSAGE'],
    ends: ['TOPIC_AUTHORIZATION_FAILED', 'UNSUPPORTED_COMPRESSION_TYPE'],
  },
  // A leaving member ignores errors in the response.
  LeaveGroup: { passes: [...notThere, ...forbidden, 'UNKNOWN_MEMBER_ID'], ends: [] },
  'LeaveGroup, of the member': { passes: ['UNKNOWN_MEMBER_ID', 'FENCED_INSTANCE_ID'], ends: [] },
}

/**
 * Errors that are not specific to one API. Kafka's error table defines whether they are retriable.
 */
const anywhere: Outcomes = {
  passes: ['UNKNOWN_SERVER_ERROR', 'NETWORK_EXCEPTION'],
  ends: ['SECURITY_DISABLED'],
}

interface Life {
  readonly seen: string
  readonly hasLost: boolean
  /** The code of the error that `run` rejected with. Undefined if the consumer was closed. */
  readonly ended: string | undefined
}

/**
 * Runs a consumer that joins, reads `a`, sends heartbeats, follows a leader change, reads `b`,
 * commits and leaves.
 */
async function life(trouble: (bench: ConsumerBench) => void): Promise<Life> {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  trouble(bench)
  const consumer = bench.consumer({ rebalanceTimeoutMs: 10_000 })
  let seen = ''
  let hasLost = false
  let ended: string | undefined
  consumer.on('rebalance', ({ lost }) => {
    hasLost ||= lost.length > 0
  })
  const running = consumer.run({
    eachMessage: ({ value }) => {
      seen += value
    },
  })
  running.catch(error => {
    ended = error.code
  })
  const comes = (value: string): Promise<void> => {
    bench.produce(0, [value])
    return cluster.until(() => seen.endsWith(value) || ended !== undefined, 120_000)
  }
  await comes('a')
  const heard = cluster.requests(Heartbeat).length
  await cluster.until(() => cluster.requests(Heartbeat).length > heard + 1 || ended !== undefined)
  cluster.moveLeader('t', 0, 2)
  await comes('b')
  await cluster.until(() => cluster.committed('g', 't', 0) === 2 || ended !== undefined, 120_000)
  await cluster.settle(consumer.close())
  return { seen, hasLost, ended }
}

function refusing(name: RefusalName, errors: readonly ErrorName[]) {
  return ({ cluster }: ConsumerBench): void => {
    for (const error of errors) {
      cluster.once(refusals[name].schema, request => refuse(name, request, error))
    }
  }
}

for (const [name, { passes, loses = [], ends }] of Object.entries(outcomes) as [
  RefusalName,
  Outcomes,
][]) {
  test(`${name}: the consumer recovers from each non-fatal error in turn`, async () => {
    const errors = [...passes, ...anywhere.passes]
    const { ended, seen, hasLost } = await life(refusing(name, errors))
    expect({ ended, seen, hasLost }).toEqual({ ended: undefined, seen: 'ab', hasLost: false })
  })

  test.each(loses)(
    `${name}: after %s the consumer loses its partitions and rejoins`,
    async error => {
      const { ended, seen, hasLost } = await life(refusing(name, [error]))
      expect({ ended, hasLost }).toEqual({ ended: undefined, hasLost: true })
      expect(new Set(seen)).toEqual(new Set('ab'))
    },
  )

  test.each(ends)(`${name}: %s is fatal to the consumer`, async error => {
    expect(await life(refusing(name, [error]))).toMatchObject({ ended: error })
  })
}

test.each([
  ...['JoinGroup', 'SyncGroup', 'Heartbeat', 'OffsetFetch', 'ListOffsets', 'Fetch'],
] as RefusalName[])('%s: an unexpected non-retriable error is fatal', async name => {
  const [error = 'NONE'] = anywhere.ends
  expect(await life(refusing(name, [error]))).toMatchObject({ ended: error })
})

test.each([200, 60_000])(
  'after a fatal error the consumer can run again, even if LeaveGroup takes %d ms',
  async leaveMs => {
    await using bench = new ConsumerBench({ topics: { t: 1 } })
    const { cluster } = bench
    refusing('Heartbeat', forbidden)(bench)
    cluster.once(LeaveGroup, (_, { sleep }) => sleep(leaveMs).then(() => undefined))
    const consumer = bench.consumer({ rebalanceTimeoutMs: 10_000 })
    const seen: unknown[] = []
    const run = () =>
      consumer
        .run({ eachMessage: ({ value }) => void seen.push(value) })
        .catch(e => seen.push(e.code))
    await cluster.settle(run())
    expect(cluster.requests(LeaveGroup)).toHaveLength(1)
    await cluster.run(10)
    bench.produce(0, ['a'])
    void run()
    await cluster.until(() => seen.length === 2, 120_000)
    expect(seen).toEqual([...forbidden, 'a'])
  },
)

const steps = Object.keys(outcomes).filter(name => !name.includes(',')) as RefusalName[]

test.each(steps)(
  '%s: the consumer survives lost connections and missing, late or bad responses',
  async name => {
    const { schema } = refusals[name]
    const { ended, seen, hasLost } = await life(({ cluster }) => {
      for (const answer of ['close', 'cut', 'garbage', 'drop'] as const)
        cluster.once(schema, answer)
      cluster.once(schema, async (_, { sleep }) => {
        await sleep(5_000)
        return undefined
      })
    })
    expect({ ended, seen, hasLost }).toEqual({ ended: undefined, seen: 'ab', hasLost: false })
  },
)
