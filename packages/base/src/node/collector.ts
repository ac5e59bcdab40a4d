// Garbage collector tuning. A broker has a heap of about 15 MB, but allocates gigabytes of
// short-lived external memory for records. By default V8 runs a full collection for every 10 MB of
// external memory, and those collections account for half the cost of producing.

import { setFlagsFromString } from 'node:v8'

/**
 * How much memory usage may grow between two full garbage collections, in percent. V8's own
 * heuristic lets a broker's memory grow by only about 35 MB, and therefore collects more than twice
 * as often as with this setting.
 */
const growthPercent = 200

/**
 * glibc returns free memory above its trim threshold to the OS. Allocating memory for later records
 * then causes a page fault per 4 KiB, which accounts for half the cost of reading a log. The
 * threshold is twice the size of the largest block under 32 MiB that was ever freed (mallopt(3)),
 * so we raise the threshold by allocating and freeing one block of this size without touching it.
 */
const largestBlockBytes = 31 * 1024 * 1024

/**
 * The size in MB that controls young-generation collections: V8 runs such a collection whenever
 * twice this much memory has been allocated for buffers. A small value lets new records reuse the
 * memory of old records, long before glibc would return that memory to the OS.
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
 * Makes V8 count external memory toward the limit that triggers a full garbage collection, and
 * makes that limit grow with memory use. This applies to all threads. Call this after loading all
 * modules: changed flags invalidate Node's built-in code cache and the compile cache, and
 * recompiling takes a sixth of a broker's startup time.
 */
export function collectByAllMemory(): void {
  if (!hasFlags) return
  isTuned = true
  setFlagsFromString('--external-memory-accounted-in-global-limit')
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`)
  setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${youngMb.ours}`)
  // Disable garbage collection of WebAssembly code: V8 13 can free such code twice, and abort the
  // process, when one thread exits while another starts. If Node strips TypeScript types, every
  // thread runs WebAssembly to do so, but that code is small enough to stay in memory.
  setFlagsFromString('--no-wasm-code-gc')
  const block = new ArrayBuffer(largestBlockBytes) as ArrayBuffer & { transfer(bytes: 0): unknown }
  block.transfer(0)
}

/**
 * How long garbage collection is deferred at startup. Nearly everything allocated during startup
 * lives as long as the broker, so a collection would free little. The period is short because
 * traffic later produces hundreds of MB of garbage per second.
 */
const startMs = 2_000
/**
 * The flags that let V8 collect garbage before the heap is full; these flags are off during
 * startup. Do not add the flags of the JIT compilers to this list: code that runs while the
 * compilers are disabled stays interpreted for thousands of calls, which would slow down every
 * request.
 */
const deferredGcFlags = ['incremental-marking', 'minor-gc-task'] as const
/**
 * Higher compilation thresholds for use during startup, when most code runs only once. With these
 * values, functions that are due for baseline compilation stay in V8's queue, and a regular
 * expression must run more often before V8 compiles it.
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
  if (!hasFlags) return
  collectByAllMemory()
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
  try {
    work()
  } finally {
    collectByAllMemory()
  }
}
