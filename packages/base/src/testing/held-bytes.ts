// Measures this process's memory use after garbage collection, for tests of memory retention. The
// difference between two calls is accurate to about 100 kB, and includes the code that V8 compiles
// for hot functions.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

let collect: (() => void) | undefined

export function heldBytes(): number {
  collect ??= collector()
  // Collect twice: the off-heap memory of arrays is freed only when the next collection starts.
  collect()
  collect()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

function collector(): () => void {
  // The flag affects only contexts that are created after it is set.
  setFlagsFromString('--expose-gc')
  return runInNewContext('gc')
}
