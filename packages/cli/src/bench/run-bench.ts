// One run of `klamm bench`: measures its rounds or its sweep of rates, and prints and saves the
// result.

import { statSync, writeFileSync } from 'node:fs'
import { nodeClock } from '@klamm/base/node'
import { InvalidArgumentError } from 'commander'
import { Exit } from '../exit-codes.ts'
import type { GlobalOptions } from '../options.ts'
import { jsonText, printStatus } from '../output.ts'
import type { BenchOptions } from './bench-options.ts'
import { printRun, printSweep } from './bench-output.ts'
import { printIgnoredConfigs } from './cluster-config.ts'
import { type Heading, headingOf, outcomeOfRun, outcomeOfSweep, runReportOf } from './report.ts'
import { type Connected, Measurement, Rounds } from './rounds.ts'
import { nextRate, type SweepLimits, type SweepStep, stepOf, sweepOf } from './sweep.ts'

interface Run {
  readonly options: BenchOptions
  readonly globals: GlobalOptions
  readonly rounds: Rounds
  readonly signal: AbortSignal
  headingOf(measurement: Measurement): Heading
}

/**
 * Runs the benchmark on the `given` cluster, or on a temporary one. Aborting `signal` ends the run
 * early and prints the result so far. Throws `Exit` unless the exit code is 0.
 */
export async function runBench(
  options: BenchOptions,
  globals: GlobalOptions,
  given: Connected | undefined,
  signal: AbortSignal,
): Promise<void> {
  const commandConfig = given?.connection.commandConfig
  if (commandConfig !== undefined && !statSync(commandConfig).isFile()) {
    const reason = `because each thread reads it; got ${commandConfig}`
    throw new InvalidArgumentError(`--command-config must be a regular file, ${reason}`)
  }
  printIgnoredConfigs(options.clusterConfig)
  const startedMs = nodeClock.wallMs()
  const rounds = new Rounds(given, globals.timeout, signal)
  const run: Run = {
    options,
    globals,
    rounds,
    signal,
    headingOf(measurement) {
      const isInterrupted = signal.aborted || measurement.failure !== undefined
      return headingOf(options, measurement, { startedMs, isInterrupted })
    },
  }
  let isClean: boolean
  try {
    await (options.sweep === undefined ? measureRounds(run) : sweepRates(run, options.sweep))
  } finally {
    isClean = await rounds.cleanUp()
  }
  if (!isClean) throw new Exit('failed')
}

async function measureRounds(run: Run): Promise<void> {
  const { options } = run
  const measurement = await run.rounds.measure(options)
  const { failure, totals } = measurement
  if (failure !== undefined && measurement.rounds.length === 0) throw failure
  const report = runReportOf(run.headingOf(measurement), options, measurement)
  printRun(run.globals, report)
  save(options, report)
  if (options.chart !== undefined)
    writeFileSync(
      options.chart,
      (await import('./chart.ts')).runPage(report, totals, options.baselineRun),
    )
  const outcome = outcomeOfRun(report)
  if (failure !== undefined) {
    if (outcome !== 'unhealthy') throw failure
    printStatus(`klamm: ${(failure as Error).message}`)
  }
  if (outcome !== 'done') throw new Exit(outcome)
  // A script must not go on with a file that is missing or old.
  if (report.isInterrupted && options.save !== undefined) throw new Exit('inconclusive')
}

async function sweepRates(run: Run, limits: SweepLimits): Promise<void> {
  const { options } = run
  const steps: SweepStep[] = []
  const all = new Measurement(options.threads)
  for (let rate = nextRate(steps, limits); rate !== undefined; rate = nextRate(steps, limits)) {
    const { target, failure, totals, loadThreadUtilization } = await run.rounds.measure({
      ...options,
      rate,
    })
    all.target ??= target
    all.failure = failure
    all.loadThreadUtilization = Math.max(all.loadThreadUtilization, loadThreadUtilization)
    if (failure !== undefined || run.signal.aborted) break
    steps.push(stepOf(rate, totals.result(), limits.maxP99Ms))
  }
  if (all.failure !== undefined && steps.length === 0) throw all.failure
  const report = { ...run.headingOf(all), sweep: sweepOf(steps, limits) }
  printSweep(run.globals, report)
  save(options, report)
  if (options.chart !== undefined)
    writeFileSync(options.chart, (await import('./chart.ts')).sweepPage(report))
  if (all.failure !== undefined) throw all.failure
  const outcome = outcomeOfSweep(report.sweep)
  if (outcome !== 'done') throw new Exit(outcome)
}

/** An interrupted run must not replace a complete result. */
function save({ save: path }: BenchOptions, report: Heading): void {
  if (path === undefined) return
  if (report.isInterrupted) printStatus(`${path} was not written, because the run is incomplete`)
  else writeFileSync(path, `${jsonText(report)}\n`)
}
