// Collects the metrics for the console's charts from a `Source` at regular intervals, and keeps the
// most recent samples.

import type { Clock, Logger } from '@klamm/base/env'
import type { Chart, ChartEvent, Series } from '../../api/overview.ts'

/** The values of all charts at one point in time, keyed by chart id and then by line label. */
export type Sample = Partial<Record<Chart['id'], ReadonlyMap<string, number | null>>>

export interface Source {
  readonly name: Series['source']
  readonly charts: readonly Omit<Chart, 'lines'>[]
  /** Takes a sample. Rates are averaged over the time since the previous call. */
  sample(): Promise<Sample>
}

/** The number of samples kept: 15 minutes of history at the shortest sampling interval. */
export const maxSamples = 450

const minIntervalMs = 2_000
const maxIntervalMs = 30_000

/**
 * The target fraction of time spent sampling. On a large cluster, where a sample takes longer, the
 * sampling interval grows to stay within this fraction.
 */
const targetSamplingFraction = 0.05

export class History {
  readonly #source: Source
  readonly #clock: Clock
  readonly #samples: { readonly time: number; readonly sample: Sample }[] = []
  /** Resolves after the first sample. */
  readonly #started = Promise.withResolvers<void>()
  #intervalMs = minIntervalMs

  constructor(source: Source, clock: Clock) {
    this.#source = source
    this.#clock = clock
  }

  /** Samples until the signal aborts. Never rejects. */
  async run(signal: AbortSignal, log: Logger): Promise<void> {
    const clock = this.#clock
    let previousMs = 0
    while (!signal.aborted) {
      const startMs = clock.monotonicMs()
      const time = clock.wallMs()
      const sample = await this.#source.sample().catch((error: unknown): Sample => {
        if (!signal.aborted) log.debug('the console failed to collect chart metrics', { error })
        return {}
      })
      this.#samples.push({ time, sample })
      if (this.#samples.length > maxSamples) this.#samples.shift()
      this.#started.resolve()
      // Sample less often if sampling is expensive, as it is on a large cluster. Estimate the cost
      // from the faster of the last two samples, so that one outlier has no effect. A sample that
      // took `minIntervalMs` or longer was probably waiting for an unresponsive broker, so leave it
      // out of the estimate.
      const tookMs = clock.monotonicMs() - startMs
      const costMs = tookMs < minIntervalMs ? Math.min(tookMs, previousMs) : previousMs
      previousMs = tookMs < minIntervalMs ? tookMs : previousMs
      const wantedMs = Math.min(maxIntervalMs, Math.round(costMs / targetSamplingFraction))
      this.#intervalMs = Math.max(minIntervalMs, wantedMs)
      await clock.sleep(this.#intervalMs, signal).catch(() => undefined)
    }
    this.#started.resolve()
  }

  async series(events: readonly ChartEvent[]): Promise<Series> {
    await this.#started.promise
    const samples = this.#samples
    const charts = this.#source.charts.flatMap(chart => {
      const labels = new Set(samples.flatMap(({ sample }) => [...(sample[chart.id]?.keys() ?? [])]))
      const lines = [...labels].map(label => {
        return { label, values: samples.map(({ sample }) => rounded(sample[chart.id]?.get(label))) }
      })
      return lines.length === 0 ? [] : [{ ...chart, lines }]
    })
    const times = samples.map(({ time }) => time)
    const shown = events.filter(({ time }) => time >= (times[0] ?? 0))
    return { source: this.#source.name, intervalMs: this.#intervalMs, times, charts, events: shown }
  }
}

function rounded(value: number | null | undefined): number | null {
  return typeof value === 'number' && Number.isFinite(value) ? Math.round(value * 100) / 100 : null
}
