// The figures of a benchmark as text.

import type { Workload } from './settings.ts'
import type { Range } from './statistics.ts'
import type { BenchResult } from './totals.ts'

export function formatNumber(value: number): string {
  return value >= 100
    ? Math.round(value).toLocaleString('en-US')
    : `${Number(value.toPrecision(3))}`
}

export function rangeText({ median, min, max }: Range): string {
  return `${formatNumber(median)} (${formatNumber(min)} to ${formatNumber(max)})`
}

export function unitOf({ workload }: { readonly workload: Workload }): string {
  return workload === 'queue' ? 'jobs' : 'records'
}

export function throughputText(
  run: { readonly workload: Workload },
  { recordsPerSecond, mbPerSecond }: Pick<BenchResult, 'recordsPerSecond' | 'mbPerSecond'>,
): string {
  return `${formatNumber(recordsPerSecond)} ${unitOf(run)}/s, ${formatNumber(mbPerSecond)} MB/s`
}
