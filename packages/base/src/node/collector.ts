// For V8 a broker is a heap of 15 MB beside which memory comes and goes by the gigabyte: the bytes
// of records. Left alone it takes those for garbage of the heap and searches all of that again for
// every 10 MB that arrive, which is half of what producing costs.

import { setFlagsFromString } from 'node:v8'

/**
 * How much more there may be than the last search has left, in percent. By its own measure V8 lets
 * a broker have some 35 MB more, and searches more than twice as often.
 */
const growthPercent = 200

/**
 * glibc gives memory back to the system when much of it is free at once, and the next records cost
 * a page fault for every 4 KiB: half of what reading a log takes. Much is twice the largest block
 * below 32 MiB that was ever freed (mallopt(3)), so one such is freed, untouched; and V8 is made to
 * collect young garbage before it is that much, by half of its usual room for it.
 */
const largestBlockBytes = 31 * 1024 * 1024
const youngMb = { usual: 32, ours: 16 }

/** Other versions may lack the flags, and say so on stderr. */
const hasFlags = process.versions.v8.startsWith('13.')

/**
 * What is beside the heap gets a limit that grows with it. For all threads of the process. To be
 * called when all is loaded: with other flags V8 compiles anew what Node and the compile cache have
 * ready, which is a sixth of a broker's start.
 */
export function collectByAllMemory(): void {
  if (!hasFlags) return
  setFlagsFromString('--external-memory-accounted-in-global-limit')
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`)
  setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${youngMb.ours}`)
  new ArrayBuffer(largestBlockBytes).transfer(0)
}

/**
 * Nearly all that a broker has by the time it serves is needed for as long as it runs. Not for
 * longer: what it gets from others then is garbage soon, by hundreds of MB a second.
 */
const startMs = 2_000
/**
 * Searches that begin before there is no room left. The compilers are not among these: what runs
 * while they are off stays in the interpreter for thousands of calls, and that is every request.
 */
const forLongRuns = ['incremental-marking', 'minor-gc-task'] as const
/**
 * Most of what runs at the start never does again. Functions that are due for machine code stay in
 * line for it meanwhile, and regular expressions get theirs after more than one use.
 */
const patience = [
  { name: 'baseline-batch-compilation-threshold', usual: 4_096, atStart: 1_000_000 },
  { name: 'regexp-tier-up-ticks', usual: 1, atStart: 20 },
]

/**
 * The same, and for two seconds nothing is searched as long as there is room: the first commits of
 * a broker would wait for that.
 */
export function collectAfterStart(): void {
  if (!hasFlags) return
  collectByAllMemory()
  for (const name of forLongRuns) setFlagsFromString(`--no-${name}`)
  for (const { name, atStart } of patience) setFlagsFromString(`--${name}=${atStart}`)
  setTimeout(runLong, startMs).unref()
}

function runLong(): void {
  for (const { name, usual } of patience) setFlagsFromString(`--${name}=${usual}`)
  for (const name of forLongRuns) setFlagsFromString(`--${name}`)
}

/** Does something with these flags as V8 has them when nobody says anything. */
export function withoutCollecting(work: () => void): void {
  runLong()
  setFlagsFromString('--no-external-memory-accounted-in-global-limit')
  setFlagsFromString('--heap-growing-percent=0')
  setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${youngMb.usual}`)
  try {
    work()
  } finally {
    collectByAllMemory()
  }
}
