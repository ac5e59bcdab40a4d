import { KafkaError, readBatchHeader, readRecords } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { brokers, openReplica, partitionImage } from '../../partition/testing/replica.ts'
import { CoordinatorRuntime } from './coordinator-runtime.ts'
import { answer, type Marker, type Outcome, type Producer, type ReplyTo } from './core/outcome.ts'
import type { Machine } from './core/shard.ts'
import { writeBatch } from './testing/batch-writer.ts'
import { ManualClock } from './testing/manual-clock.ts'
import { MemoryShardLog } from './testing/memory-shard-log.ts'
import { testContext } from './testing/test-context.ts'

/** Each test operation specifies the `Outcome` that the state machine returns for it. */
interface Operation extends Partial<Outcome<Operation, number, never, string>> {
  readonly replyTo?: ReplyTo<void>
}

const nothing = { records: [], changes: [], answers: [], timers: [], waitsForAppended: false }

/** Records every call. */
class Recorder implements Machine<Operation, number, never, string> {
  readonly calls: string[] = []

  decide({ replyTo, ...outcome }: Operation) {
    return { ...nothing, ...outcome, answers: replyTo ? [answer(replyTo, undefined)] : [] }
  }

  replay(record: number, producer?: Producer) {
    this.calls.push(`replay ${record} of ${producer?.producerId}`)
  }

  committed(record: number, _at: unknown, producer?: Producer) {
    this.calls.push(`committed ${record} of ${producer?.producerId}`)
    return { ...nothing, requests: record === 99 ? ['from committed'] : [] }
  }

  replayMarker({ producerId, isCommit, coordinatorEpoch }: Marker) {
    this.calls.push(`replay marker ${producerId} ${isCommit} ${coordinatorEpoch}`)
  }

  committedMarker({ producerId }: Marker) {
    this.calls.push(`committed marker ${producerId}`)
    return nothing
  }

  metadataChanged() {
    this.calls.push('metadata')
    return nothing
  }

  apply() {}

  loaded() {
    return nothing
  }
}

const never = new AbortController().signal
const producer = { producerId: 7, producerEpoch: 1 }
const marker = { ...producer, isCommit: true, coordinatorEpoch: 3 }

function setUp() {
  const clock = new ManualClock()
  const sent: string[] = []
  const runtime = new CoordinatorRuntime<Recorder, Operation, number, never, string>({
    ...testContext(clock, new Map([['__state', { id: 'id', partitionCount: 1 }]])),
    topic: '__state',
    codec: {
      encode: entry => ({ key: new Uint8Array(0), value: new Uint8Array([entry]) }),
      decodeBatch: batch =>
        [...readRecords(batch, readBatchHeader(batch))].map(({ value }) => value?.[0] ?? 0),
    },
    createMachine: () => new Recorder(),
    commitTimeoutMs: () => 5_000,
    send: async request => {
      sent.push(request)
      return { records: [50] }
    },
  })
  const run = (operation: Operation) =>
    runtime.run<void>('key', replyTo => ({ ...operation, replyTo }), never)
  const calls = () => [...runtime.machines()].flatMap(machine => machine.calls)
  return { clock, runtime, sent, run, calls }
}

async function active() {
  const made = setUp()
  const log = new MemoryShardLog(writeBatch)
  made.runtime.elected(0, log)
  await settled()
  return { ...made, log }
}

async function settled(): Promise<void> {
  for (let i = 0; i < 50; i++) await Promise.resolve()
}

test('a shard runs while this broker leads a partition of its topic', async () => {
  const { runtime } = setUp()
  const { partition } = await openReplica()
  partition.lead(partitionImage(), brokers)
  runtime.leadershipChanged(Object.assign(partition, { topicName: 'orders' }), true)
  expect(runtime.stateOf('key')).toBeUndefined()
  runtime.leadershipChanged(Object.assign(partition, { topicName: '__state' }), true)
  expect(runtime.stateOf('key')).toBe('loading')
  runtime.leadershipChanged(partition, false)
  expect(runtime.stateOf('key')).toBeUndefined()
  partition.stop('NOT_LEADER_OR_FOLLOWER')
  runtime.leadershipChanged(partition, true)
  expect(runtime.stateOf('key')).toBeUndefined()
})

test('transactional records and markers are replayed the same way live and during loading', async () => {
  const { runtime, log, run, calls } = await active()
  log.commitsAtOnce = true
  await run({ records: [1], producer })
  await run({ records: [2] })
  await runtime.appendMarker(0, marker, never)
  const expected = [
    'replay 1 of 7',
    'committed 1 of 7',
    'replay 2 of undefined',
    'committed 2 of undefined',
    'replay marker 7 true 3',
    'committed marker 7',
  ]
  expect(calls()).toEqual(expected)
  runtime.elected(0, log.successor(3, 3))
  await settled()
  expect(calls()).toEqual(expected)
})

test('a marker is acknowledged only after the state machine has seen it committed', async () => {
  const { runtime, log, calls } = await active()
  let seen: string[] | undefined
  void runtime.appendMarker(0, marker, never).then(() => {
    seen = calls()
  })
  await settled()
  expect(seen).toBeUndefined()
  log.commit()
  await settled()
  expect(seen).toContain('committed marker 7')
})

test('a marker fails with errors that the marker sender understands', async () => {
  const { runtime, clock, log, calls } = await active()
  const errorOf = (partition: number) =>
    runtime.appendMarker(partition, marker, never).catch((error: KafkaError) => error.errorName)
  expect(await errorOf(1)).toBe('NOT_LEADER_OR_FOLLOWER')
  log.refusal = new KafkaError('INVALID_PRODUCER_EPOCH', 'outdated')
  expect(await errorOf(0)).toBe('INVALID_PRODUCER_EPOCH')
  expect(calls()).toEqual([])
  log.refusal = undefined
  const late = errorOf(0)
  clock.advance(5_000)
  expect(await late).toBe('REQUEST_TIMED_OUT')
})

test('an outgoing request is sent once its records commit, even if the response timed out', async () => {
  const { clock, log, sent, run, calls } = await active()
  const response = run({ records: [1], requests: ['a'] }).catch(() => 'timed out')
  clock.advance(5_000)
  expect(await response).toBe('timed out')
  expect(sent).toEqual([])
  log.commit()
  await settled()
  expect(sent).toEqual(['a'])
  expect(calls()).toContain('replay 50 of undefined')
})

test('handling the result of an outgoing request is retried until the append succeeds', async () => {
  const { clock, log, run, calls } = await active()
  log.refusal = new KafkaError('NOT_ENOUGH_REPLICAS', 'too few')
  await run({ requests: ['a'] })
  await settled()
  expect(calls()).toEqual([])
  log.refusal = undefined
  clock.advance(1_000)
  expect(calls()).toEqual(['replay 50 of undefined'])
})

test('loading does not resend the outgoing requests of old records', async () => {
  const { runtime, log, sent, run } = await active()
  log.commitsAtOnce = true
  await run({ records: [99] })
  runtime.elected(0, log.successor(1, 1))
  await settled()
  expect(sent).toEqual(['from committed'])
})

test('follow-up operations run before the records that caused them commit', async () => {
  const { log, run, calls } = await active()
  const response = run({ records: [1], followUps: [{ records: [2] }] })
  expect(calls()).toEqual(['replay 1 of undefined', 'replay 2 of undefined'])
  log.commit()
  await response
})

test('only loaded state machines see metadata changes', async () => {
  const { runtime, calls } = setUp()
  runtime.elected(0, new MemoryShardLog(writeBatch))
  runtime.metadataChanged({} as never)
  await settled()
  runtime.metadataChanged({} as never)
  expect(calls()).toEqual(['metadata'])
})
