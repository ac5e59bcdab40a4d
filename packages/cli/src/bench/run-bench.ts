// One run of `klamm bench`: creates its topic or queues, runs the threads, and prints the result.

import { randomBytes } from 'node:crypto'
import { statSync, writeFileSync } from 'node:fs'
import type { Admin, Kafka } from '@klamm/client'
import { InvalidArgumentError } from 'commander'
import { Exit } from '../exit-codes.ts'
import type { GlobalOptions } from '../options.ts'
import { type BenchOptions, threadSettings } from './bench-options.ts'
import { describeRun, printResult, progressLine } from './bench-output.ts'
import { Targets } from './target.ts'
import { runInThreads } from './threads.ts'
import { Totals } from './totals.ts'

export interface Connected {
  readonly kafka: Kafka
  readonly admin: Admin
  readonly globals: GlobalOptions
}

/**
 * Runs the benchmark. Aborting `signal` ends the run early and prints the result so far. Throws
 * `Exit` if any record failed.
 */
export async function runBench(
  options: BenchOptions,
  { kafka, admin, globals }: Connected,
  signal: AbortSignal,
): Promise<void> {
  const { commandConfig, timeout } = globals
  if (commandConfig !== undefined && !statSync(commandConfig).isFile()) {
    const reason = `because each thread reads it; got ${commandConfig}`
    throw new InvalidArgumentError(`--command-config must be a regular file, ${reason}`)
  }
  const id = randomBytes(6).toString('hex')
  const targets = new Targets(kafka, admin, id)
  let isRemoved: boolean
  try {
    const target = await targets.open(options)
    const loads = threadSettings(options, { ...target, id, timeoutMs: timeout * 1_000 })
    const totals = new Totals(options.threads)
    const progress = progressLine(options)
    const failure = await runInThreads(globals, loads, signal, each => {
      const point = totals.add(each)
      if (point !== undefined) progress.show(point)
    })
    progress.clear()
    const result = totals.result()
    if (failure !== undefined && result.seconds === 0) throw failure
    const run = describeRun(options, target)
    printResult(globals, run, result, signal.aborted || failure !== undefined)
    if (options.chart !== undefined) {
      const { chartPage } = await import('./chart.ts')
      writeFileSync(options.chart, chartPage(run, totals))
    }
    if (failure !== undefined) throw failure
    const isEmpty = result.records === 0 && !signal.aborted
    if (result.errors.length > 0 || isEmpty) throw new Exit('failed')
  } finally {
    isRemoved = await targets.remove()
  }
  if (!isRemoved) throw new Exit('failed')
}
