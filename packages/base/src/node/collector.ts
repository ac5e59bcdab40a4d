// Garbage collector tuning for Klamm's own processes. By default V8 runs a full collection for
// every 10 MB of buffers. Those of producers and consumers come from a pool, but job stores, share
// groups and the client leave theirs to V8: without these flags, a job of 200 kB costs half more.

import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import { freeBuffer } from '../buffers.ts'
import { setTimeout } from './real-time.ts'

/**
 * The percentage by which memory usage may grow between two full garbage collections. By default,
 * V8 would collect each time a broker's memory has grown by about 35 MB. This setting cuts the
 * number of collections by more than half.
 */
const growthPercent = 200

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

/**
 * V8's default and our value for `--scavenger-max-new-space-capacity-mb`. With a value of N, V8
 * collects the young generation each time 2 * N MB of buffers have been allocated. Our small value
 * frees dead buffers early. New buffers can then reuse their memory before glibc returns it to the
 * OS, which avoids page faults.
 */
const youngMb = { usual: 32, ours: 4 }

/**
 * Whether this V8 version is known to support the flags that this file sets. Other versions may
 * lack them, and would then print errors to stderr.
 */
const hasFlags = process.versions.v8.startsWith('13.')

/**
 * Whether this thread has changed V8's flags. Klamm changes them only in its own processes, never
 * in the process of an application that embeds it.
 */
let isTuned = false

/**
 * Tunes V8's garbage collector for all threads. V8 then triggers a full collection based on the
 * growth of heap and external memory together.
 *
 * Call this only after all modules have been loaded. Changing V8 flags invalidates Node's caches of
 * compiled code, so later modules would have to be recompiled. That would cost a sixth of a
 * broker's startup time.
 */
export function collectByAllMemory(): void {
  freeBuffer(new ArrayBuffer(largestBlockBytes))
  if (!hasFlags) return
  isTuned = true
  setFlagsFromString('--external-memory-accounted-in-global-limit')
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`)
  setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${youngMb.ours}`)
  // Work around a bug in V8 13. If one thread exits while another starts, V8 can free WebAssembly
  // code twice, which aborts the process. If Node strips TypeScript types, every thread runs
  // WebAssembly. That code is small enough to stay in memory, so never free the code.
  setFlagsFromString('--no-wasm-code-gc')
}

/** Whether `limitYoungGeneration` has changed a flag. */
let isYoungFixed = false

/**
 * Lets the young generation grow only while its two halves have less than `bytes` together. Call it
 * repeatedly: V8 takes a limit only at its start. Does nothing unless V8 is already tuned.
 */
export function limitYoungGeneration(bytes: number): void {
  if (!isTuned) return
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  fixYoungGeneration((young?.space_size ?? 0) >= bytes)
}

function fixYoungGeneration(isFixed: boolean): void {
  if (isFixed === isYoungFixed) return
  isYoungFixed = isFixed
  setFlagsFromString(`--semi-space-growth-factor=${isFixed ? 1 : 2}`)
}

/**
 * How long to postpone garbage collection at startup. A collection would free little then, because
 * nearly all objects created during startup live as long as the broker. Keep this short: once
 * traffic arrives, the broker produces hundreds of MB of garbage per second.
 */
const startMs = 2_000
/**
 * We turn these V8 features off during startup to postpone garbage collection. While the features
 * are off, V8 collects garbage only when the heap is full.
 *
 * Do not add the JIT compilers to this list. Code that runs while the compilers are off stays
 * interpreted for thousands of calls, which would slow down every request.
 */
const deferredGcFlags = ['incremental-marking', 'minor-gc-task'] as const
/**
 * V8 thresholds that we raise during startup, so that V8 compiles less to machine code. Most
 * startup code runs only once, so compiling it would not pay off. The first threshold postpones the
 * baseline compilation of functions, and the second postpones the compilation of regexes.
 */
const startupThresholds = [
  { name: 'baseline-batch-compilation-threshold', usual: 4_096, atStart: 1_000_000 },
  { name: 'regexp-tier-up-ticks', usual: 1, atStart: 20 },
]

/**
 * Like `collectByAllMemory`, but for the first two seconds V8 collects garbage only when the heap
 * is full, so that collections do not slow down a broker's startup.
 */
export function collectAfterStart(): void {
  collectByAllMemory()
  if (!hasFlags) return
  for (const name of deferredGcFlags) setFlagsFromString(`--no-${name}`)
  for (const { name, atStart } of startupThresholds) setFlagsFromString(`--${name}=${atStart}`)
  setTimeout(endStartupTuning, startMs).unref()
}

function endStartupTuning(): void {
  for (const { name, usual } of startupThresholds) setFlagsFromString(`--${name}=${usual}`)
  for (const name of deferredGcFlags) setFlagsFromString(`--${name}`)
}

/** Runs `work` with V8's default flags, temporarily undoing this thread's tuning of the flags. */
export function withDefaultV8Flags(work: () => void): void {
  if (!isTuned) {
    work()
    return
  }
  endStartupTuning()
  setFlagsFromString('--no-external-memory-accounted-in-global-limit')
  setFlagsFromString('--heap-growing-percent=0')
  setFlagsFromString('--wasm-code-gc')
  setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${youngMb.usual}`)
  const wasYoungFixed = isYoungFixed
  fixYoungGeneration(false)
  try {
    work()
  } finally {
    collectByAllMemory()
    fixYoungGeneration(wasYoungFixed)
  }
}
