// Latencies as HDR histograms of microseconds, with three significant digits.

import { build, type Histogram } from 'hdr-histogram-js'

export interface Percentiles {
  readonly p50: number
  readonly p90: number
  readonly p99: number
  readonly 'p99.9': number
  readonly 'p99.99': number
  readonly max: number
}

/** Creates a histogram whose memory grows with its largest value, by 8 KiB per power of two. */
export function newHistogram(): Histogram {
  return build({ bitBucketSize: 64, numberOfSignificantValueDigits: 3, autoResize: true })
}

/** Returns the histogram of this key, which is created at its first use. */
export function histogramOf<Key>(histograms: Map<Key, Histogram>, key: Key): Histogram {
  const histogram = histograms.getOrInsertComputed(key, () => newHistogram())
  return histogram
}

export function recordLatency(histogram: Histogram, ms: number, count: number): void {
  histogram.recordValueWithCount(Math.max(0, Math.round(ms * 1_000)), count)
}

export function latencyMs(histogram: Histogram, percentile: number): number {
  return histogram.getValueAtPercentile(percentile) / 1_000
}

/** Returns the latency percentiles in ms, or undefined for an empty histogram. */
export function percentilesOf(histogram: Histogram): Percentiles | undefined {
  if (histogram.totalCount === 0) return undefined
  const at = (percentile: number): number => latencyMs(histogram, percentile)
  return {
    p50: at(50),
    p90: at(90),
    p99: at(99),
    'p99.9': at(99.9),
    'p99.99': at(99.99),
    max: at(100),
  }
}
