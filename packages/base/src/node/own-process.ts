// Settings that affect a whole process, so Klamm makes them only in its own processes, never in an
// application's. The one V8 flag here limits memory, and is not for speed.

import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import { freeBuffer } from '../buffers.ts'

/**
 * The size of a block that we allocate and free at startup, without touching it, to make glibc hold
 * on to more free memory.
 *
 * glibc returns free memory to the OS once the amount exceeds its trim threshold. Getting that
 * memory back costs a page fault per 4 KiB, which makes up half the cost of reading a log. glibc
 * raises the threshold to twice the size of the largest block ever freed, but ignores blocks of 32
 * MiB or more. See mallopt(3).
 */
const largestBlockBytes = 31 * 1024 * 1024

/** Whether this thread may change V8's flags. */
let maySetFlags = false

/**
 * Call this only after all modules have been loaded. Changing a V8 flag invalidates Node's caches
 * of compiled code, so later modules would have to be recompiled. That would cost a sixth of a
 * broker's startup time.
 */
export function configureOwnProcess(): void {
  freeBuffer(new ArrayBuffer(largestBlockBytes))
  // Another version would print an error if it lacked the flag.
  maySetFlags = process.versions.v8.startsWith('14.')
}

/** Whether `limitYoungGeneration` has changed a flag. */
let isYoungFixed = false

/**
 * Lets the young generation grow only while its two halves have less than `bytes` together. It
 * would otherwise reach 64 MiB under any steady load. Call it repeatedly: V8 takes a limit only at
 * its start. Does nothing before `configureOwnProcess`.
 */
export function limitYoungGeneration(bytes: number): void {
  if (!maySetFlags) return
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  fixYoungGeneration((young?.space_size ?? 0) >= bytes)
}

function fixYoungGeneration(isFixed: boolean): void {
  if (isFixed === isYoungFixed) return
  isYoungFixed = isFixed
  setFlagsFromString(`--semi-space-growth-factor=${isFixed ? 1 : 2}`)
}

/** Runs `work` with V8's default flags, temporarily undoing this thread's changes. */
export function withDefaultV8Flags(work: () => void): void {
  const wasYoungFixed = isYoungFixed
  fixYoungGeneration(false)
  try {
    work()
  } finally {
    fixYoungGeneration(wasYoungFixed)
  }
}
