// Entry point of a read thread; see read-threads.ts.

import { getPriority, setPriority } from 'node:os'
import { loadGlibc } from '@klamm/base/glibc'
import { onParentMessage, postToParent, uninterrupted } from '@klamm/base/safe-worker'
import { readParts } from './read-parts.ts'
import type { ReadReply, ReadTask } from './read-threads.ts'
import { ReadableFile, readWaits } from './readable-file.ts'

const slowReadMs = 0.5
/** POSIX_FADV_RANDOM */
const randomAccess = 1
let advise: ((...values: number[]) => unknown) | undefined

/** What follows a batch in its file mostly belongs to other logs. */
function turnOffReadAhead({ descriptor }: ReadableFile): void {
  using _ = uninterrupted()
  advise ??= loadGlibc()?.func('int posix_fadvise(int, long, long, int)') ?? (() => {})
  advise(descriptor, 0, 0, randomAccess)
}

/** Otherwise each task takes the CPU from the event loop that has just sent it. */
function lowerPriority(): void {
  try {
    // Only on Linux does a priority belong to the thread, and not to its process.
    if (process.platform === 'linux') setPriority(Math.min(19, getPriority() + 5))
  } catch (error) {
    // A sandbox may forbid it.
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SYSTEM_ERROR') throw error
  }
}

lowerPriority()
onParentMessage(({ path, parts, target }: ReadTask) => {
  const before = { ...readWaits }
  let bytes: Uint8Array | undefined
  try {
    using file = new ReadableFile(path)
    turnOffReadAhead(file)
    bytes = readParts(
      file,
      parts.map(([key, from, length]) => ({ key: Buffer.from(key, 'latin1'), from, length })),
      target,
    )
  } catch {
    // The event loop repeats the read, and knows whether the file should have these parts.
    bytes = undefined
  }
  const [count, ms] = [readWaits.count - before.count, readWaits.totalMs - before.totalMs]
  const isSlow = 2 * count >= parts.length && ms >= count * slowReadMs
  const result: ReadReply = { bytes, hasWaited: count > 0, isSlow }
  postToParent({ result, target }, [target.buffer as ArrayBuffer])
})
postToParent(null)
