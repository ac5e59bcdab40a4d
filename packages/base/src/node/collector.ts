// Garbage collector tuning. A broker has a heap of about 15 MB, but allocates gigabytes of
// short-lived external memory for records. By default V8 runs a full collection for every 10 MB of
// external memory, and those collections account for half the cost of producing.

import { setFlagsFromString } from 'node:v8'

/**
 * How much memory may grow between two full collections, in percent. V8's own heuristic allows a
 * broker about 35 MB, and so collects more than twice as often as with this setting.
 */
const growthPercent = 200

/**
 * glibc returns free memory above its trim threshold to the OS. Later records then cause a page
 * fault per 4 KiB, which is half the cost of reading a log. The threshold is twice the size of the
 * largest block under 32 MiB that was ever freed (mallopt(3)), so we raise it by allocating and
 * freeing one such block without touching it.
 */
const largestBlockBytes = 31 * 1024 * 1024

/**
 * The size in MB that controls young-generation collections: V8 runs such a collection whenever
 * twice this much memory has been allocated for buffers. A small value lets new records reuse the
 * memory of old records, long before glibc would return that memory to the OS.
 */
const youngMb = { usual: 32, ours: 4 }

/** Other V8 versions may lack these flags, and would print errors to stderr. */
const hasFlags = process.versions.v8.startsWith('13.')

/**
 * Whether this thread has changed V8's flags. Klamm changes them only in a process that it owns.
 */
let isTuned = false

/**
 * Makes V8 count external memory toward a collection limit that grows with memory use, in all
 * threads. Call this after loading all modules: changed flags invalidate Node's built-in code cache
 * and the compile cache, and recompiling takes a sixth of a broker's startup time.
 */
export function collectByAllMemory(): void {
  if (!hasFlags) return
  isTuned = true
  setFlagsFromString('--external-memory-accounted-in-global-limit')
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`)
  setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${youngMb.ours}`)
  const block = new ArrayBuffer(largestBlockBytes) as ArrayBuffer & { transfer(bytes: 0): unknown }
  block.transfer(0)
}

/**
 * How long garbage collection is deferred at startup. Nearly everything allocated during startup
 * lives as long as the broker. After that, traffic produces hundreds of MB of garbage per second.
 */
const startMs = 2_000
/**
 * The flags that let V8 collect garbage before the heap is full; these flags are off during
 * startup. The compilers stay enabled, because code that runs while the compilers are off stays
 * interpreted for thousands of calls, which would affect every request.
 */
const deferredGcFlags = ['incremental-marking', 'minor-gc-task'] as const
/**
 * Higher compilation thresholds for startup, when most code runs only once. Functions due for
 * baseline compilation stay queued, and regular expressions need more uses to be compiled.
 */
const startupThresholds = [
  { name: 'baseline-batch-compilation-threshold', usual: 4_096, atStart: 1_000_000 },
  { name: 'regexp-tier-up-ticks', usual: 1, atStart: 20 },
]

/**
 * Like `collectByAllMemory`, but for two seconds collects only when the heap is full, so that
 * collections do not delay a broker's first commits.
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

/**
 * Temporarily resets the V8 flags that this thread has changed to their defaults, and runs `work`.
 */
export function withDefaultV8Flags(work: () => void): void {
  if (!isTuned) {
    work()
    return
  }
  endStartupTuning()
  setFlagsFromString('--no-external-memory-accounted-in-global-limit')
  setFlagsFromString('--heap-growing-percent=0')
  setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${youngMb.usual}`)
  try {
    work()
  } finally {
    collectByAllMemory()
  }
}
