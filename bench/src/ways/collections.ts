// What V8's garbage collections have cost a cluster so far, from the trace in its logs.

import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RunningCluster } from '../against/systems/running.ts'
import { threadCpuSecondsOf } from '../processes.ts'

const preload = join(import.meta.dirname, 'trace-collections.cjs')

/** For the processes of a cluster. */
export const tracingEnv = { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(preload)}` }

export interface Collections {
  readonly fullCount: number
  /** The time that JavaScript threads have spent in all pauses, and in steps of marking. */
  readonly seconds: number
}

const traced =
  /ms: (?:Incremental )?(Scavenge|Minor Mark-\w+|Mark-Compact)\b[^\n]*? ([\d.]+) \/ [\d.]+ ms +(?:\(\+ ([\d.]+) ms in)?/g

export function collectionsIn(trace: string): Collections {
  let [fullCount, ms] = [0, 0]
  for (const [, kind, pauseMs, stepsMs = 0] of trace.matchAll(traced)) {
    if (kind === 'Mark-Compact') fullCount++
    ms += Number(pauseMs) + Number(stepsMs)
  }
  return { fullCount, seconds: ms / 1_000 }
}

/** Undefined for a cluster without `tracingEnv`. The helpers mark, sweep and compile. */
export function collectionsOf({
  directory,
}: RunningCluster): (Collections & { readonly helperSeconds: number }) | undefined {
  const logs = globSync('broker-*.log', { cwd: directory })
  const trace = logs.map(name => readFileSync(join(directory, name), 'latin1')).join('\n')
  const helpers = [...trace.matchAll(/V8 helpers: (.*)/g)].flatMap(([, ids = '']) => ids.split(' '))
  if (helpers.length === 0) return undefined
  return { ...collectionsIn(trace), helperSeconds: threadCpuSecondsOf(helpers) }
}
