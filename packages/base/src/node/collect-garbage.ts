// Full garbage collections on demand. They are only for Klamm's own threads
// (docs/internals/design/runtime.md#garbage-collection).

import { Buffer } from 'node:buffer'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { isBun } from './is-bun.ts'
import { setImmediate, setTimeout, type Timeout } from './real-time.ts'

let collector = globalThis.gc

/**
 * Pauses the thread for the whole collection, about 1 ms per MiB of heap. With `shrinks`, V8 also
 * compacts the heap and releases its free pages, which takes a few times as long.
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

/** Resolves when the memory of all unreachable buffers is free, also of those from addons. */
export async function freeDeadBuffers(): Promise<void> {
  // V8 frees buffers in the background, and waits for that when the next collection starts.
  for (let i = 0; i < 2; i++) collectGarbage({ shrinks: false })
  // Node runs the finalizers of addons in a later turn.
  await new Promise<void>(resolve => setImmediate(resolve))
}

/** V8 starts marking when buffers have grown by 64 MiB since its last full collection. */
const minPressureBytes = 65 * 1024 * 1024

/**
 * Makes V8 start one of its own collections, which marks in the background while the thread goes
 * on. Node.js has no call for that, so this allocates a large buffer, which is never written and
 * therefore never resident, and frees it at once. V8 is free to ignore it.
 */
export function startCollection(): void {
  const { used_heap_size, external_memory, heap_size_limit } = getHeapStatistics()
  // Where V8 counts buffers and the heap together, memory may have to triple. Near half of the
  // heap's limit, V8 would collect in one pause.
  const wantedBytes = minPressureBytes + 3 * (used_heap_size + external_memory)
  const bytes = Math.max(minPressureBytes, Math.min(wantedBytes, heap_size_limit / 4))
  try {
    Buffer.allocUnsafeSlow(Math.floor(bytes)).buffer.transfer(0)
  } catch (error) {
    // The address space is limited.
    if (!(error instanceof RangeError)) throw error
  }
}

const quietMs = 3_000

/** Shrinks the heap once, as soon as the returned function has not been called for `quietMs`. */
export function collectOnceQuiet(): () => void {
  let timer: Timeout | undefined = setTimeout(() => {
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
