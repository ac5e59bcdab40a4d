import { expect, test } from 'vitest'
import { WorkerThread } from './worker-thread.ts'

const tasks = new URL('../testing/thread-tasks.ts', import.meta.url)

test('a result that arrives after its task was aborted is dropped', async () => {
  await using thread = new WorkerThread(tasks)
  await thread.run('echo', 0)
  const flags = new Int32Array(new SharedArrayBuffer(8))
  const abort = new AbortController()
  const aborted = thread.run('signalAfterReply', flags, [], abort.signal)
  // The task is sent in a microtask, while Node is still reading the port's messages.
  await Promise.resolve()
  Atomics.store(flags, 0, 1)
  Atomics.notify(flags, 0)
  // This thread reads no message while it waits, so the result is in its queue.
  expect(Atomics.wait(flags, 1, 0, 20_000)).not.toBe('timed-out')
  abort.abort()
  await expect(aborted).rejects.toThrow(/aborted/)
  expect(await thread.run('echo', 1)).toBe(1)
})

test('a thread that cannot start fails its task', async () => {
  await using thread = new WorkerThread(new URL('../testing/missing.ts', import.meta.url))
  await expect(thread.run('echo', 0)).rejects.toThrow(/missing\.ts/)
  await expect(thread.run('echo', 0)).rejects.toThrow(/missing\.ts/)
})
