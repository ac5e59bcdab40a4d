// A metric definition: its type, its help text, and how to compute samples from broker reports.

import type { NodeReport } from './node-report.ts'

export interface Sample {
  readonly labels: Readonly<Record<string, string | number>>
  readonly value: number
  /** For a histogram: the name with the suffix `_bucket`, `_sum` or `_count`. */
  readonly metricName?: string
}

export interface Metric {
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly help: string
  readonly samples: (reports: readonly NodeReport[]) => readonly Sample[]
}

export type Metrics = Readonly<Record<string, Metric>>

/** Undefined means that there is no sample. */
type Value = number | undefined

type OfBroker = (report: NodeReport) => readonly Sample[] | Value

/** A metric with separate samples for each broker, labelled `broker`. */
export function perBroker(type: Metric['type'], help: string, of: OfBroker): Metric {
  const samples = (report: NodeReport): readonly Sample[] => {
    const found = of(report) ?? []
    const all = typeof found === 'number' ? [{ labels: {}, value: found }] : found
    return all.map(sample => {
      return { ...sample, labels: { broker: report.brokerId, ...sample.labels } }
    })
  }
  return { type, help, samples: reports => reports.flatMap(samples) }
}

export const gauge = (help: string, of: OfBroker): Metric => perBroker('gauge', help, of)
export const counter = (help: string, of: OfBroker): Metric => perBroker('counter', help, of)

/**
 * Defines metrics of things that a broker has several of, such as partitions. `gaugeBy` and
 * `counterBy` have a sample for each value of one more label.
 */
export function metricsPer<T>(
  itemsOf: (report: NodeReport) => readonly (readonly [labels: Sample['labels'], item: T])[],
) {
  const single = (type: Metric['type']) => (help: string, of: (item: T) => Value) =>
    perBroker(type, help, report =>
      itemsOf(report).flatMap(([labels, item]) => sampleOf(labels, of(item))),
    )
  const split =
    (type: Metric['type']) =>
    (label: string, help: string, of: (item: T) => Readonly<Record<string, Value>>) =>
      perBroker(type, help, report =>
        itemsOf(report).flatMap(([labels, item]) =>
          Object.entries(of(item)).flatMap(([name, value]) =>
            sampleOf({ ...labels, [label]: name }, value),
          ),
        ),
      )
  return {
    gauge: single('gauge'),
    counter: single('counter'),
    gaugeBy: split('gauge'),
    counterBy: split('counter'),
  }
}

export function sampleOf(labels: Sample['labels'], value: Value): Sample | [] {
  return value === undefined ? [] : { labels, value }
}

/** Memoizes a computation that several metrics share, once per set of broker reports. */
export function oncePerScrape<T>(
  make: (reports: readonly NodeReport[]) => T,
): (reports: readonly NodeReport[]) => T {
  const made = new WeakMap<readonly NodeReport[], T>()
  return reports => made.getOrInsertComputed(reports, make)
}
