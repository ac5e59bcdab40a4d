// Runs the blocking work of the object stores outside the event loop and libuv's thread pool. These
// threads are not the disk threads, so a backup on a mount that hangs delays no commit.

import { BlockingThreads, siblingUrl } from '@klamm/base/node'
import { type ObjectTask, type ObjectTasks, runTask } from './object-tasks.ts'
import { within } from './within.ts'

const threadCount = 3
const timeoutMs = 60_000

const threads = new BlockingThreads<ObjectTask>({
  entry: siblingUrl('object-thread-main', import.meta.url),
  name: 'klamm backup',
  threadsPerUser: threadCount,
  // Longer than the usual interval of a backup, which would otherwise start a thread each time.
  times: { unusedMs: 30_000 },
})

/** Tasks wait here and not in the pool, where one that was given up would keep its bytes. */
const waiting = new Set<() => void>()
let runningCount = 0

/** Rejects with the task's error, or like `within`. A task that has begun runs to its end. */
export async function inThread<Name extends keyof ObjectTasks>(
  name: Name,
  args: Parameters<ObjectTasks[Name]>,
  what: string,
  signal: AbortSignal,
): Promise<ReturnType<ObjectTasks[Name]>> {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers<unknown>()
  const start = (): void => {
    const task = { name, args: args.map(trimmed) }
    runningCount += 1
    void threads
      .call(task, () => runTask(task))
      .then(resolve, reject)
      .finally(() => {
        runningCount -= 1
        startNext()
      })
  }
  waiting.add(start)
  startNext()
  try {
    return (await within(promise, timeoutMs, what, signal)) as ReturnType<ObjectTasks[Name]>
  } finally {
    waiting.delete(start)
  }
}

function startNext(): void {
  const [start] = waiting
  if (start === undefined || runningCount >= threadCount) return
  waiting.delete(start)
  start()
}

/** Posting a view copies its whole buffer. */
function trimmed(value: unknown): unknown {
  const isSmallPart = value instanceof Uint8Array && value.length * 2 < value.buffer.byteLength
  return isSmallPart ? new Uint8Array(value) : value
}
