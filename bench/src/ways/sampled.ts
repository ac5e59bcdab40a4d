// The share of the brokers' CPU time that goes to garbage collection, from the call stacks that
// Linux's `perf` samples. Unlike the pauses in V8's trace, it does not grow on busy cores.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { RunningCluster } from '../against/systems/running.ts'
import { withDescendants } from '../processes.ts'

/** The functions of V8 below which all work of a collection happens, in any thread. */
const collecting =
  /Heap::(?:CollectGarbage|PerformGarbageCollection|StartIncrementalMarking)|Scaveng|MarkCompact|MinorMarkSweep|IncrementalMarking|ConcurrentMarking|Sweeper|Evacuat|PointersUpdating|ParallelClearing/

/** `stacks` is the output of `perf script`, with an empty line after each sample. */
export function collectingPercentIn(stacks: string): number {
  const samples = stacks.split('\n\n').filter(stack => stack.trim() !== '')
  return (100 * samples.filter(stack => collecting.test(stack)).length) / samples.length
}

/** Samples for `ms`. The returned function analyses that, which takes CPU time itself. */
export function sample({ directory, pids }: RunningCluster, ms: number): () => Promise<number> {
  const file = join(directory, 'perf.data')
  const all = withDescendants(pids).join()
  const args = ['record', '-qgBN', '-F', '499', '-e', 'cpu-clock', '-o', file, '-p', all]
  const perf = spawn('perf', [...args, '--', 'sleep', `${ms / 1_000}`], { stdio: 'inherit' })
  const ended = once(perf, 'exit')
  ended.catch(() => {})
  return async () => {
    const [code] = await ended
    if (code !== 0) throw new Error(`perf record has exited with ${code}`)
    const script = ['script', '-i', file, '-F', 'ip,sym', '--no-inline']
    const { stdout } = await promisify(execFile)('perf', script, { maxBuffer: 2 ** 29 })
    return collectingPercentIn(stdout)
  }
}
