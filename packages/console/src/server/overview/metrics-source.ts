// Charts from the Prometheus metrics of a Klamm cluster.

import type { Clock } from '@klamm/base/env'
import type { Sample, Source } from './history.ts'

const charts: Source['charts'] = [
  {
    id: 'records',
    title: 'Records in',
    description: 'Records that the leaders appended, excluding internal topics.',
    unit: 'records/s',
  },
  {
    id: 'bytes',
    title: 'Throughput',
    description: 'Record bytes produced and consumed, excluding internal topics and replication.',
    unit: 'bytes/s',
  },
  {
    id: 'latency',
    title: 'Produce latency',
    description:
      'Time that the brokers take to handle Produce requests, estimated from histogram buckets.',
    unit: 'ms',
  },
  {
    id: 'disk',
    title: 'Disk used',
    description: 'Bytes in the data directory of each broker.',
    unit: 'bytes',
  },
]

const recordsIn = 'kafka_server_brokertopicmetrics_messagesin_total'
const bytesIn = 'kafka_server_brokertopicmetrics_bytesin_total'
const bytesOut = 'kafka_server_brokertopicmetrics_bytesout_total'
const bucket = 'klamm_request_duration_seconds_bucket'
const diskUsed = 'klamm_disk_used_bytes'

const wanted = new RegExp(
  `^(${[recordsIn, bytesIn, bytesOut, bucket, diskUsed].join('|')})\\{(.*)\\} (\\S+)$`,
  'gm',
)

/**
 * `scrape` returns the metrics in Prometheus' text format, omitting brokers that did not respond.
 */
export function metricsSource(scrape: () => Promise<string>, clock: Clock): Source {
  let last = { atMs: 0, brokers: new Set<string>(), counters: new Map<string, number>() }
  const sample = async (): Promise<Sample> => {
    const text = await scrape()
    const now = { atMs: clock.monotonicMs(), brokers: new Set<string>(), counters: new Map() }
    const added = new Map<string, number>()
    const buckets = new Map<number, number>()
    const disk = new Map<string, number>()
    for (const [, name = '', labels = '', number] of text.matchAll(wanted)) {
      const broker = labelOf(labels, 'broker')
      const value = Number(number)
      now.brokers.add(broker)
      if (name === diskUsed) disk.set(`broker ${broker}`, value)
      if (name === diskUsed || labelOf(labels, 'topic').startsWith('__')) continue
      if (name === bucket && !labels.includes('request="Produce",listener="client"')) continue
      now.counters.set(name + labels, value)
      if (!last.brokers.has(broker)) continue
      // A counter that went down belongs to a broker that has restarted.
      const before = last.counters.get(name + labels) ?? 0
      const growth = value >= before ? value - before : value
      if (name === bucket)
        increase(buckets, Number(labelOf(labels, 'le').replace('Inf', 'Infinity')), growth)
      else increase(added, name, growth)
    }
    const isKnown = [...now.brokers].some(broker => last.brokers.has(broker))
    const seconds = (now.atMs - last.atMs) / 1_000
    const rate = (name: string): number | null =>
      isKnown ? (added.get(name) ?? 0) / seconds : null
    last = now
    return {
      records: new Map([['in', rate(recordsIn)]]),
      bytes: new Map(Object.entries({ in: rate(bytesIn), out: rate(bytesOut) })),
      latency: new Map(
        Object.entries({ p50: quantileMs(buckets, 0.5), p99: quantileMs(buckets, 0.99) }),
      ),
      disk,
    }
  }
  return { name: 'metrics', charts, sample }
}

/** Returns a label's value. Ignores escapes, because the labels read here contain no quotes. */
function labelOf(labels: string, name: string): string {
  const at = `,${labels}`.indexOf(`,${name}="`)
  return at < 0 ? '' : labels.slice(at + name.length + 2, labels.indexOf('"', at + name.length + 2))
}

function increase<K>(sums: Map<K, number>, key: K, by: number): void {
  sums.set(key, (sums.get(key) ?? 0) + by)
}

/**
 * Estimates a quantile by interpolation, as Prometheus does. `buckets` maps each upper bound, in
 * seconds, to its cumulative count.
 */
function quantileMs(buckets: ReadonlyMap<number, number>, quantile: number): number | null {
  const rank = quantile * (buckets.get(Number.POSITIVE_INFINITY) ?? 0)
  if (rank === 0) return null
  let [lower, below] = [0, 0]
  for (const [upper, count] of [...buckets].sort(([a], [b]) => a - b)) {
    if (upper === Number.POSITIVE_INFINITY) break
    if (count >= rank) return 1_000 * (lower + ((upper - lower) * (rank - below)) / (count - below))
    ;[lower, below] = [upper, count]
  }
  return 1_000 * lower
}
