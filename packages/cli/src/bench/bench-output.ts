// The progress line and the result of `klamm bench`.

import type { GlobalOptions } from '../options.ts'
import { counted, isHumanReadable, printFields, printJson, printStatus } from '../output.ts'
import type { BenchOptions } from './bench-options.ts'
import type { Target } from './target.ts'
import type { BenchResult, TimelinePoint } from './totals.ts'

export type RunSettings = ReturnType<typeof describeRun>

/** Returns the settings of a run for display. Settings that do not apply to it are undefined. */
export function describeRun(options: BenchOptions, { partitions, replicas }: Target) {
  const { workload, topic, threads, rate, acks, concurrency } = options
  const isReadOnly = workload === 'consume' && topic !== undefined
  return {
    workload,
    topic,
    partitions,
    replicas,
    threads,
    size: isReadOnly ? undefined : options.size,
    rate,
    inFlight: workload === 'consume' ? undefined : options.inFlight,
    acks,
    compression: isReadOnly ? undefined : options.compression,
    concurrency,
    warmUpSeconds: options.warmUp / 1_000,
  }
}

/** The label and text of each summary line, shown in the result table and above the charts. */
export function summaryOf(run: RunSettings, result: BenchResult): Record<string, string> {
  const { workload, ...settings } = run
  const { latencyMs, errors } = result
  const given = Object.entries(settings).filter(([, value]) => value !== undefined)
  const latencies = Object.entries(latencyMs ?? {}).map(
    ([name, ms]) => `${name} ${formatNumber(ms)}`,
  )
  return {
    [workload]: given.map(([name, value]) => `${name}=${value}`).join(' '),
    measured: `${formatNumber(result.records)} ${unitOf(run)} in ${formatNumber(result.seconds)} s`,
    throughput: throughput(run, result),
    ...(latencyMs === undefined ? {} : { 'latency, ms': latencies.join(', ') }),
    ...(result.unsent === 0 ? {} : { unsent: formatNumber(result.unsent) }),
    errors: formatNumber(errors.reduce((sum, { count }) => sum + count, 0)),
  }
}

export function printResult(
  globals: GlobalOptions,
  run: RunSettings,
  result: BenchResult,
  isInterrupted: boolean,
): void {
  if (isHumanReadable(globals)) printFields(globals, summaryOf(run, result))
  else printJson({ settings: run, isInterrupted, ...result })
  if (result.seconds === 0) printStatus('the run was stopped before the end of the warm-up')
  else if (isInterrupted) printStatus('the run was stopped early; this is the result so far')
  else if (result.records === 0)
    printStatus(`klamm: no ${unitOf(run)} were completed during the measurement`)
  if (result.unsent > 0) {
    const unsent = `${result.unsent} ${unitOf(run)}`
    const effect = 'their waiting time until the end of the run is counted as latency'
    printStatus(`--rate ${run.rate} was not reached: ${unsent} were never sent; ${effect}`)
  }
  for (const { code, count, message } of result.errors) {
    printStatus(`klamm: ${counted(count, 'error')} ${code}, first: ${message}`)
  }
}

/** Creates the progress line, which is shown only if stderr is a terminal. */
export function progressLine(options: BenchOptions) {
  const { stderr } = process
  const write = (text: string): void => {
    if (!stderr.isTTY) return
    stderr.cursorTo(0)
    stderr.clearLine(0)
    // Keep the progress line within the terminal's width: a wrapped line could not be cleared.
    stderr.write(text.slice(0, (stderr.columns || 80) - 1))
  }
  const totalSeconds = formatNumber((options.warmUp + options.duration) / 1_000)
  let errors = 0
  write('preparing')
  return {
    clear: () => write(''),
    show(point: TimelinePoint): void {
      errors += point.errors
      const parts = [
        `${formatNumber(point.seconds)}/${totalSeconds} s${point.isWarmUp ? ' (warm-up)' : ''}`,
        throughput(options, point),
        point.latencyMs && `p99 ${formatNumber(point.latencyMs.p99)} ms`,
        errors > 0 && counted(errors, 'error'),
      ]
      write(parts.filter(Boolean).join(', '))
    },
  }
}

function throughput(
  run: Pick<RunSettings, 'workload'>,
  { recordsPerSecond, mbPerSecond }: Pick<BenchResult, 'recordsPerSecond' | 'mbPerSecond'>,
): string {
  return `${formatNumber(recordsPerSecond)} ${unitOf(run)}/s, ${formatNumber(mbPerSecond)} MB/s`
}

export function unitOf({ workload }: Pick<RunSettings, 'workload'>): string {
  return workload === 'queue' ? 'jobs' : 'records'
}

function formatNumber(value: number): string {
  return value >= 100
    ? Math.round(value).toLocaleString('en-US')
    : `${Number(value.toPrecision(3))}`
}
