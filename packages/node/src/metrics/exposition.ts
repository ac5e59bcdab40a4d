// Builds the Prometheus exposition: the brokers' metrics plus prom-client's process metrics.

import { AggregatorRegistry, collectDefaultMetrics, Registry } from 'prom-client'
import { brokerMetrics } from './broker-metrics.ts'
import { exporterMetrics } from './exporter-metrics.ts'
import type { NodeState } from './health.ts'
import { healthText } from './health-metrics.ts'
import { memoryMetrics } from './memory-metrics.ts'
import type { Metrics, Sample } from './metric.ts'
import type { NodeReport } from './node-report.ts'
import { ownMetrics } from './own-metrics.ts'
import { queueMetrics } from './queue-metrics.ts'
import { scheduleMetrics } from './schedule-metrics.ts'
import { shareMetrics } from './share-metrics.ts'
import { familyText } from './text-format.ts'

export const metrics: Metrics = {
  ...brokerMetrics,
  ...exporterMetrics,
  ...ownMetrics,
  ...memoryMetrics,
  ...shareMetrics,
  ...scheduleMetrics,
  ...queueMetrics,
}

export const contentType = Registry.PROMETHEUS_CONTENT_TYPE

/** A metric in the format that prom-client uses to aggregate across processes. */
interface ProcessFamily {
  readonly name: string
  readonly help: string
  readonly type: string
  readonly aggregator: 'max'
  readonly values: readonly Sample[]
}

/** One registry per process, shared by all its clusters. */
let processRegistry: Registry | undefined

/** The level of detail. `topic` omits the per-partition series, which are most of the output. */
export type Level = 'partition' | 'topic'

export async function scrapeText(states: readonly NodeState[], level?: Level): Promise<string> {
  const reports = states.flatMap(({ report }) => report ?? [])
  return (await metricsText(reports, level)) + healthText(states)
}

export async function metricsText(
  reports: readonly NodeReport[],
  level: Level = 'partition',
): Promise<string> {
  if (processRegistry === undefined) {
    processRegistry = new Registry()
    collectDefaultMetrics({ register: processRegistry })
  }
  const families = Object.entries(metrics).map(([name, { samples, ...metric }]) => {
    const all = samples(reports)
    const chosen = level === 'topic' ? all.filter(({ labels }) => !('partition' in labels)) : all
    return familyText({ ...metric, name, samples: chosen })
  })
  const own = await processRegistry.getMetricsAsJSON()
  const processes = AggregatorRegistry.aggregate([own, otherProcesses(reports)])
  return `${families.join('')}${await processes.metrics()}`
}

/** Process metrics of brokers that run in other processes, under prom-client's names. */
function otherProcesses(reports: readonly NodeReport[]): ProcessFamily[] {
  const others = reports.filter(report => report.process.pid !== process.pid)
  const family = (
    name: string,
    type: string,
    value: (report: NodeReport) => number,
  ): ProcessFamily => {
    const values = others.map(report => {
      return { labels: { broker: report.brokerId }, value: value(report) }
    })
    return { name, type, help: '', aggregator: 'max', values }
  }
  return [
    family('process_cpu_seconds_total', 'counter', report => report.process.cpuSeconds),
    family('process_resident_memory_bytes', 'gauge', report => report.process.residentBytes),
  ]
}
