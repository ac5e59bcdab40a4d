import { silentLogger } from '@klamm/base/env'
import { KafkaError, readBatchHeader, readRecords } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { Counter, type CounterOperation } from '../testing/counter.ts'
import type { ReplyTo } from './core/outcome.ts'
import { type ShardCodec, ShardDriver } from './shard-driver.ts'
import { writeBatch } from './testing/batch-writer.ts'
import { ManualClock } from './testing/manual-clock.ts'
import { MemoryShardLog } from './testing/memory-shard-log.ts'

/** One byte per record. */
const codec: ShardCodec<number> = {
  encode: entry => ({ key: new Uint8Array(0), value: new Uint8Array([entry]) }),
  decodeBatch: batch =>
    [...readRecords(batch, readBatchHeader(batch))].map(({ value }) => value?.[0] ?? 0),
}

function emptyLog(): MemoryShardLog {
  return new MemoryShardLog(writeBatch)
}

/** A log that holds the records 1, 2 and 3, committed. */
function logOfThree(): MemoryShardLog {
  const log = emptyLog()
  for (const record of [1, 2, 3]) log.append([codec.encode(record)])
  log.commit()
  return log
}

function start(log = logOfThree()) {
  const clock = new ManualClock()
  const bugs: unknown[] = []
  const driver = ShardDriver.start({
    machine: new Counter(),
    codec,
    log,
    clock,
    logger: silentLogger,
    commitTimeoutMs: 5_000,
    nextTurn: () => clock.sleep(0),
    onBug: error => bugs.push(error),
  })
  const run = (kind: CounterOperation['kind'], amount = 0, signal = never): Promise<number> => {
    return driver.run((replyTo: ReplyTo<number>) => ({ kind, amount, replyTo }), signal)
  }
  return { clock, driver, log, bugs, run }
}

const never = new AbortController().signal

/** Lets pending microtasks run, without advancing the clock. */
async function settled(): Promise<void> {
  for (let i = 0; i < 50; i++) await Promise.resolve()
}

async function active(log = logOfThree()) {
  const started = start(log)
  await settled()
  expect(started.driver.state).toBe('active')
  return started
}

function errorOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    value => `no error but ${value}`,
    (error: unknown) => (error instanceof KafkaError ? error.errorName : `${error}`),
  )
}

test('a shard returns COORDINATOR_LOAD_IN_PROGRESS until it has read the whole log', async () => {
  const log = logOfThree()
  for (let i = 0; i < 20; i++) log.append([codec.encode(1)])
  log.commit()
  const { driver, run } = start(log)
  expect(driver.state).toBe('loading')
  expect(await errorOf(run('read'))).toBe('COORDINATOR_LOAD_IN_PROGRESS')
  await settled()
  expect(await run('read')).toBe(26)
})

test('loading a long log yields to the event loop between reads', async () => {
  const log = logOfThree()
  for (let i = 0; i < 17; i++) log.append([codec.encode(1)])
  log.commit()
  log.batchesPerRead = 5
  const { clock, driver, run } = start(log)
  for (let turn = 0; turn < 3; turn++) {
    await settled()
    expect(driver.state).toBe('loading')
    clock.advance(0)
  }
  await settled()
  expect(await run('read')).toBe(23)
})

test('an empty log is loaded immediately', async () => {
  const { run } = await active(emptyLog())
  expect(await run('read')).toBe(0)
})

test('a new leader serves no requests until it knows that its whole log is committed', async () => {
  // The previous leader committed all three records, but the new leader's high watermark lags.
  const { driver, log, run } = start(logOfThree().successor(3, 1))
  await settled()
  expect(driver.state).toBe('loading')
  log.commit(2)
  await settled()
  expect(driver.state).toBe('loading')
  log.commit(3)
  await settled()
  expect(await run('read')).toBe(6)
})

test('records appended while the shard waits for the high watermark are also loaded', async () => {
  const { driver, log, run } = start(logOfThree().successor(3, 1))
  await settled()
  log.append([codec.encode(10)])
  log.commit(3)
  await settled()
  expect(driver.state).toBe('loading')
  log.commit(4)
  await settled()
  expect(await run('read')).toBe(16)
})

test('a request completes when its records are committed', async () => {
  const { log, run } = await active()
  let answer: number | undefined
  const answered = run('add', 4).then(sum => {
    answer = sum
  })
  await settled()
  expect(answer).toBeUndefined()
  expect(await run('read')).toBe(6)
  log.commit()
  await answered
  expect(answer).toBe(10)
  expect(await run('read')).toBe(10)
})

test('responses are released in order, several together when the high watermark jumps', async () => {
  const { log, run } = await active()
  const order: number[] = []
  const answers = [1, 2, 3].map(amount => run('add', amount).then(sum => order.push(sum)))
  log.commit(5)
  await settled()
  expect(order).toEqual([7, 9])
  log.commit()
  await Promise.all(answers)
  expect(order).toEqual([7, 9, 12])
})

test('losing leadership fails pending requests and stops further writes', async () => {
  const { driver, log, run } = await active()
  const waiting = errorOf(run('add', 4))
  log.lose()
  expect(await waiting).toBe('NOT_COORDINATOR')
  expect(driver.state).toBe('resigned')
  const endOffset = log.logEndOffset
  expect(await errorOf(run('add', 5))).toBe('NOT_COORDINATOR')
  expect(await errorOf(run('read'))).toBe('NOT_COORDINATOR')
  expect(log.logEndOffset).toBe(endOffset)
})

test('resigning fails pending requests and cancels the shard’s timers', async () => {
  const { clock, driver, log, run } = await active()
  run('arm', 50)
  const waiting = errorOf(run('add', 4))
  driver.resign()
  expect(await waiting).toBe('NOT_COORDINATOR')
  const endOffset = log.logEndOffset
  clock.advance(1_000)
  log.commit()
  await settled()
  expect(log.logEndOffset).toBe(endOffset)
  expect(clock.timerCount).toBe(0)
})

test('a shard that resigns while it loads never becomes active', async () => {
  const { driver, log, run } = start(logOfThree().successor(3, 1))
  await settled()
  driver.resign()
  log.commit()
  await settled()
  expect(driver.state).toBe('resigned')
  expect(await errorOf(run('read'))).toBe('NOT_COORDINATOR')
})

test('losing leadership while loading is not reported as a bug', async () => {
  const { bugs, driver, log } = start(logOfThree().successor(3, 1))
  await settled()
  log.lose()
  await settled()
  expect(driver.state).toBe('resigned')
  expect(bugs).toEqual([])
})

test('append errors are translated into coordinator error codes', async () => {
  const { driver, log, run } = await active()
  const words = {
    NOT_ENOUGH_REPLICAS: 'COORDINATOR_NOT_AVAILABLE',
    MESSAGE_TOO_LARGE: 'UNKNOWN_SERVER_ERROR',
  } as const
  for (const name of ['NOT_ENOUGH_REPLICAS', 'MESSAGE_TOO_LARGE'] as const) {
    log.refusal = new KafkaError(name, 'no')
    expect(await errorOf(run('add', 4))).toBe(words[name])
  }
  log.refusal = undefined
  expect(driver.state).toBe('active')
  expect(await run('readAppended')).toBe(6)
})

test('the shard resigns if an append fails because another broker is the leader', async () => {
  const { driver, log, run } = await active()
  log.lose()
  expect(await errorOf(run('add', 4))).toBe('NOT_COORDINATOR')
  expect(driver.state).toBe('resigned')
})

test('a timer fires at its deadline and is retried until its records are appended', async () => {
  const { clock, log, run } = await active()
  await run('arm', 50)
  log.refusal = new KafkaError('NOT_ENOUGH_REPLICAS', 'no')
  clock.advance(50)
  expect(log.logEndOffset).toBe(3)
  log.refusal = undefined
  clock.advance(1_000)
  expect(log.logEndOffset).toBe(4)
  log.commit()
  await settled()
  expect(await run('read')).toBe(106)
})

test('a request fails if its records are not committed in time', async () => {
  const { clock, run } = await active()
  const waiting = errorOf(run('add', 4))
  clock.advance(5_000)
  expect(await waiting).toBe('COORDINATOR_NOT_AVAILABLE')
})

test('an operation scheduled during loading runs after loading', async () => {
  const { clock, driver, log } = start()
  driver.schedule('x', { kind: 'add', amount: 7 })
  await settled()
  clock.advance(0)
  expect(log.logEndOffset).toBe(4)
})

test('an aborted request rejects immediately, but its appended records still commit', async () => {
  const { log, run } = await active()
  const abort = new AbortController()
  const waiting = errorOf(run('add', 4, abort.signal))
  abort.abort(new Error('gone'))
  expect(await waiting).toBe('Error: gone')
  log.commit()
  await settled()
  expect(await run('read')).toBe(10)
  expect(await errorOf(run('add', 4, abort.signal))).toBe('Error: gone')
  expect(log.logEndOffset).toBe(4)
})

test('a bug in the state machine is thrown to the caller; a failed log read is reported', async () => {
  const { bugs, driver, run } = await active()
  const abort = new AbortController()
  expect(() => run('bug', 0, abort.signal)).toThrow('a bug in the machine')
  // The caller has no promise to await, so a rejection on abort would be unhandled.
  abort.abort(new Error('gone'))
  const broken = logOfThree()
  broken.read = () => Promise.reject(new Error('the disk is gone'))
  const { bugs: others, driver: other } = start(broken)
  await settled()
  expect(others.map(String)).toEqual(['Error: the disk is gone'])
  expect([other.state, driver.state, bugs.length]).toEqual(['resigned', 'active', 0])
})

test('a bug in a timer is reported, and the shard resigns', async () => {
  const { bugs, clock, driver } = await active()
  driver.schedule('x', { kind: 'bug', amount: 0 })
  clock.advance(0)
  expect(bugs.map(String)).toEqual(['Error: a bug in the machine'])
  expect(driver.state).toBe('resigned')
})

test('disposing does not wait for pending commits or for loading', async () => {
  const { driver, run } = await active()
  const waiting = errorOf(run('add', 4))
  await driver[Symbol.asyncDispose]()
  expect(await waiting).toBe('NOT_COORDINATOR')
  const loading = start(logOfThree().successor(3, 1)).driver
  await settled()
  await loading[Symbol.asyncDispose]()
  expect(loading.state).toBe('resigned')
})
