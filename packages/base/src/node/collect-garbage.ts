// Requests a full garbage collection. It pauses the thread, so it is only for Klamm's own threads.

import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { isBun } from './is-bun.ts'

let collector = globalThis.gc

/**
 * With `shrinks`, V8 also compacts the heap and releases its free pages, including those of the
 * young generation. That takes a few times as long.
 */
export function collectGarbage({ shrinks }: { readonly shrinks: boolean }): void {
  if (isBun) return
  if (collector === undefined) {
    // The flag adds `gc` to contexts that are created while it is set. If another thread clears it
    // in between, the next call tries again.
    setFlagsFromString('--expose-gc')
    collector = runInNewContext('globalThis.gc')
    setFlagsFromString('--no-expose-gc')
  }
  if (shrinks) collector?.({ type: 'major', execution: 'sync', flavor: 'last-resort' })
  else collector?.()
}

const quietMs = 3_000

/** Shrinks the heap once, as soon as the returned function has not been called for `quietMs`. */
export function collectOnceQuiet(): () => void {
  let timer: NodeJS.Timeout | undefined = setTimeout(() => {
    timer = undefined
    collectGarbage({ shrinks: true })
  }, quietMs).unref()
  return () => void timer?.refresh()
}

const growth = { bytes: 3 * 1024 * 1024, checkEvery: 64 } as const

/**
 * For a thread with a small heap whose garbage holds native memory, of which V8 knows nothing. Call
 * the returned function after each task: it collects whenever the heap has grown a little.
 */
export function collectAfterGrowth(): () => void {
  let count = 0
  let floorBytes = getHeapStatistics().used_heap_size
  return () => {
    count = (count + 1) % growth.checkEvery
    if (count > 0) return
    const usedBytes = getHeapStatistics().used_heap_size
    floorBytes = Math.min(floorBytes, usedBytes)
    if (usedBytes - floorBytes < growth.bytes) return
    collectGarbage({ shrinks: false })
    floorBytes = getHeapStatistics().used_heap_size
  }
}
