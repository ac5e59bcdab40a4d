// Which thread runs a task, and when threads start and exit.

import { setTimeout as sleep } from 'node:timers/promises'
import { setEnvironmentData } from 'node:worker_threads'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { TestTask } from '../testing/task-thread.ts'
import {
  BlockingThreads,
  type BlockingThreadsOptions,
  type TaskOptions,
} from './blocking-threads.ts'
import { performance } from './real-time.ts'
import { TaskMailbox } from './task-mailbox.ts'

const entry = new URL('../testing/task-thread.ts', import.meta.url)
const patient = { timeout: 20_000 }

function poolOf(options: Partial<BlockingThreadsOptions> = {}) {
  const pool = new BlockingThreads<TestTask>({ entry, name: 'test', threadsPerUser: 2, ...options })
  const threadOf = (task: TestTask = {}, how?: TaskOptions): Promise<unknown> =>
    pool.run(task, how).catch((error: Error) => error.message)
  return { pool, threadOf }
}

function blocker() {
  const until = new Int32Array(new SharedArrayBuffer(4))
  const open = (): void => {
    Atomics.store(until, 0, 1)
    Atomics.notify(until, 0)
  }
  return { until, open }
}

test('starts another thread for a task that waits, up to the limit, and ends it when idle', async () => {
  const { pool, threadOf } = poolOf({ times: { idleMs: 50, unusedMs: 50 } })
  const use = pool.use()
  const { until, open } = blocker()
  const blocked = threadOf({ until })
  const second = await threadOf()
  const more = [threadOf({ until }), threadOf()]
  open()
  const first = await blocked
  expect(second).not.toBe(first)
  await Promise.all(more)
  await expect.poll(() => pool.threadCount, patient).toBe(1)
  expect(await threadOf()).toBe(first)
  use[Symbol.dispose]()
  await expect.poll(() => pool.threadCount, patient).toBe(0)
})

test.for([
  { when: 'for one short task beside another', count: 1, blockedMs: 0, stays: false },
  { when: 'for many tasks', count: 200, blockedMs: 0, stays: true },
  { when: 'while the first was slow', count: 1, blockedMs: 50, stays: true },
  { when: 'for a long task', count: 1, blockedMs: 0, isLong: true, stays: true },
])('an additional thread that was used $when stays: $stays', async example => {
  const idleMs = 1_000
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  const { pool, threadOf } = poolOf({ times: { idleMs } })
  using _ = pool.use()
  await threadOf()
  await threadOf({}, { isLong: true })

  nowMs += idleMs / 2
  const { until, open } = blocker()
  const blocked = threadOf({ until })
  for (let i = 0; i < example.count; i++) await threadOf({}, { isLong: example.isLong })
  nowMs += example.blockedMs
  open()
  await blocked

  nowMs += idleMs / 2
  if (example.stays) {
    await sleep(1.5 * idleMs)
    expect(pool.threadCount).toBe(2)
    nowMs += idleMs
  }
  await expect.poll(() => pool.threadCount, patient).toBe(1)
})

test('a long task leaves the first thread free, unless there may be no other', async () => {
  for (const threadsPerUser of [1, 2]) {
    const { pool, threadOf } = poolOf({ threadsPerUser })
    using _ = pool.use()
    const first = await threadOf()
    expect((await threadOf({}, { isLong: true })) === first).toBe(threadsPerUser === 1)
  }
})

test('releases a resource only in the threads that have used it', async () => {
  const { pool, threadOf } = poolOf()
  using _ = pool.use()
  const { until, open } = blocker()
  const blocked = threadOf({ until }, { resource: 'a' })
  await threadOf({}, { resource: 'b' })
  const released: string[] = []
  const a = pool.release('a', {}).then(() => released.push('a'))
  await pool.release('b', {}).then(() => released.push('b'))
  open()
  await Promise.all([a, blocked])
  expect(released).toEqual(['b', 'a'])
})

test('rejects the task of a thread that exits, and replaces the thread', async () => {
  const { pool, threadOf } = poolOf()
  using _ = pool.use()
  expect(await threadOf({ exits: true })).toMatch('the thread "test" has exited')
  expect(await threadOf()).toMatch(/^\d+$/)
})

test('declines tasks if no thread can start', async () => {
  const { pool } = poolOf({ entry: new URL('./missing.js', import.meta.url) })
  using _ = pool.use()
  for (let i = 0; i < 2; i++) expect((await pool.run({}))?.declined).toMatch('missing.js')
  expect(pool.threadCount).toBe(0)
})

test('small tasks run once each, between other tasks and beside one another', async () => {
  const { pool, threadOf } = poolOf({ threadsPerUser: 1 })
  using _ = pool.use()
  const small = (i: number): Promise<unknown> =>
    pool
      .runSmall({ numbers: [i], bytes: new Uint8Array(i % 3).fill(7) })
      .catch((error: Error) => error.message)
  const expected = (i: number): string => `${i}:${Array(i % 3).fill(7)}`
  const thread = await threadOf()
  for (let i = 0; i < 300; i++) {
    if (i % 7 === 0) expect(await threadOf({}, { resource: 'file' })).toBe(thread)
    const results = Promise.all([small(i), ...(i % 5 === 0 ? [small(i + 1)] : [])])
    // This message reaches the thread while it has a small task.
    if (i % 7 === 0) expect(await pool.release('file', {})).toBe(true)
    expect(await results).toEqual([expected(i), ...(i % 5 === 0 ? [expected(i + 1)] : [])])
  }
})

test('a small task succeeds without a message, also just before the reply to a later task', async () => {
  const { until, open } = blocker()
  setEnvironmentData('gate', until)
  const { pool, threadOf } = poolOf({ threadsPerUser: 1 })
  using _ = pool.use()
  const thread = await threadOf()
  setEnvironmentData('gate', undefined as never)
  const small = (i: number): Promise<unknown> =>
    pool.runSmall({ numbers: [i], bytes: new Uint8Array() }).catch(e => e.message)
  // Only this event loop can end the task.
  const stuck = small(-1)
  expect(await Promise.race([stuck, sleep(20, 'running')])).toBe('running')
  open()
  expect(await stuck).toBeUndefined()
  for (let i = 0; i < 300; i++) {
    expect(await threadOf({}, { resource: 'file' })).toBe(thread)
    const results = Promise.all([small(-1), pool.release('file', {}), small(i), small(-1)])
    expect(await results).toEqual([undefined, true, `${i}:`, undefined])
  }
})

test('a late notification does not end the wait for the next small task', async () => {
  const mailbox = new TaskMailbox()
  mailbox.put({ numbers: [], bytes: new Uint8Array() })
  const ended = mailbox.ended().then(() => mailbox.hasSucceeded)
  const fields = new Int32Array(mailbox.memory)
  for (let i = 0; i < 8; i++) Atomics.notify(fields, i)
  await sleep(20)
  mailbox.messageSent()
  mailbox.serve(
    () => null,
    () => expect.unreachable(),
  )
  expect(await ended).toBe(true)
})
