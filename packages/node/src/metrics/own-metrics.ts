// Metrics that have no Kafka equivalent, such as Prometheus histograms of request times, request
// time by stage, and event loop delay.

import type { ApiTimes } from '@klamm/broker'
import { counter, gauge, type Metrics, perBroker, type Sample } from './metric.ts'
import type { NodeReport } from './node-report.ts'

const duration = 'klamm_request_duration_seconds'

/**
 * Calls `of` with the timings and labels of each API on each listener; concatenates the results.
 */
function requestsOf<T>(
  { requests }: NodeReport,
  of: (times: ApiTimes, labels: { request: string; listener: string }) => readonly T[],
): T[] {
  return (['client', 'peer'] as const).flatMap(listener =>
    requests[listener].flatMap(times => of(times, { request: times.api, listener })),
  )
}

function histogram(
  times: ApiTimes,
  labels: Sample['labels'],
  boundsMs: readonly number[],
): Sample[] {
  let count = 0
  const buckets = times.buckets.map((inBucket, i): Sample => {
    count += inBucket
    const bound = boundsMs[i]
    const le = bound === undefined ? '+Inf' : bound / 1_000
    return { labels: { ...labels, le }, value: count, metricName: `${duration}_bucket` }
  })
  const sumMs = times.queueMs + times.handlerMs + times.waitingMs + times.sendingMs
  return [
    ...buckets,
    { labels, value: sumMs / 1_000, metricName: `${duration}_sum` },
    { labels, value: times.count, metricName: `${duration}_count` },
  ]
}

function stages(times: ApiTimes, labels: Sample['labels']): Sample[] {
  const { queueMs: queue, handlerMs: handler, waitingMs: waiting, sendingMs: sending } = times
  return Object.entries({ queue, handler, waiting, sending }).map(([stage, ms]) => {
    return { labels: { ...labels, stage }, value: ms / 1_000 }
  })
}

export const ownMetrics: Metrics = {
  [duration]: perBroker(
    'histogram',
    'Time from reading the last byte of a request to writing its response',
    report =>
      requestsOf(report, (times, labels) => histogram(times, labels, report.requests.boundsMs)),
  ),
  klamm_request_stage_seconds_total: counter(
    'Request time by stage: queue, handler, waiting, sending',
    report => requestsOf(report, stages),
  ),
  klamm_request_bytes_total: counter('Request bytes received', report =>
    requestsOf(report, ({ requestBytes }, labels) => [{ labels, value: requestBytes }]),
  ),
  klamm_throttled_seconds_total: counter(
    'Time that client connections were throttled by quotas',
    ({ connections }) => connections.throttledMs / 1_000,
  ),
  klamm_cluster_info: {
    type: 'gauge',
    help: 'Always 1; names the cluster of the brokers behind this endpoint',
    samples: reports =>
      reports.slice(0, 1).map(each => ({ labels: { cluster_id: each.clusterId }, value: 1 })),
  },
  klamm_broker_clock_offset_seconds: gauge(
    'How far the clock of the broker is ahead of the others; 0 while they agree within 10 s',
    ({ brokerId, clockSkews }) =>
      (clockSkews.find(each => each.brokerId === brokerId)?.offsetMs ?? 0) / 1_000,
  ),
  klamm_certificate_expiry_timestamp_seconds: gauge(
    'When a certificate that the broker has loaded expires',
    report => certificateSamples(report, 'validToMs'),
  ),
  klamm_certificate_warning_timestamp_seconds: gauge(
    'From when the renewal of that certificate is overdue',
    report => certificateSamples(report, 'warnFromMs'),
  ),
  // Every broker reports every demotion, because the slow one may not respond to a scrape.
  klamm_demoted_broker: gauge(
    '1 for each broker that is demoted for being much slower than the others',
    ({ demoted }) =>
      demoted.map(({ brokerId, host, cause }) => {
        return { labels: { demoted: brokerId, demoted_host: host, cause }, value: 1 }
      }),
  ),
  klamm_broker_serving: gauge('1 when the broker is unfenced', report => Number(report.isServing)),
  klamm_broker_restarts_total: counter(
    'Restarts of the broker after a crash',
    ({ breaks }) => breaks,
  ),
  klamm_disk_free_bytes: gauge(
    'Free bytes on the volume of the data directory',
    ({ disk }) => disk.freeBytes,
  ),
  klamm_disk_used_bytes: gauge(
    'Bytes used by the broker in its data directory',
    ({ disk }) => disk.usedBytes,
  ),
  klamm_disk_reads_total: counter(
    'Reads of old batches and index pages in other threads',
    ({ disk }) => disk.reads?.count ?? 0,
  ),
  klamm_disk_read_bytes_total: counter(
    'Bytes of those reads in other threads',
    ({ disk }) => disk.reads?.bytes ?? 0,
  ),
  klamm_disk_read_wait_seconds_total: counter(
    'Time from the request of each group of such reads to its end',
    ({ disk }) => (disk.reads?.waitMs ?? 0) / 1_000,
  ),
  klamm_disk_blocking_reads_total: counter(
    'Reads for which the event loop has waited',
    ({ disk }) => disk.reads?.blockingCount ?? 0,
  ),
  klamm_disk_blocking_read_seconds_total: counter(
    'Time for which the event loop has waited for reads',
    ({ disk }) => (disk.reads?.blockingMs ?? 0) / 1_000,
  ),
  klamm_disk_regrouped_bytes_total: counter(
    'Bytes of small batches that were copied side by side',
    ({ disk }) => disk.regroupedBytes ?? 0,
  ),
  klamm_volume_bytes: gauge(
    'Size of the volume of the data directory, in bytes',
    ({ disk }) => disk.totalBytes,
  ),
  klamm_volume_expansions_total: counter(
    'Number of times that the volume of the broker was expanded',
    ({ disk }) => disk.expansions,
  ),
  klamm_disk_full: gauge(
    '1 while the broker accepts no produce requests because its disk is full',
    ({ disk }) => Number(disk.isFull),
  ),
  klamm_backup_age_seconds: gauge(
    'Time since the cluster last equalled its newest restore point, or since the broker started',
    ({ backup }) => backup && backup.ageMs / 1_000,
  ),
  klamm_backup_interval_seconds: gauge(
    'Configured time between restore points',
    ({ backup }) => backup && backup.intervalMs / 1_000,
  ),
  klamm_backup_point_timestamp_seconds: gauge(
    'Time of the newest restore point; 0 if the broker knows of none',
    ({ backup }) => backup && (backup.pointMs ?? 0) / 1_000,
  ),
  klamm_backup_verified_timestamp_seconds: gauge(
    'Time at which the last successful verification of a restore point began; 0 if none is known',
    ({ backup }) => backup && (backup.verifiedMs ?? 0) / 1_000,
  ),
  klamm_backup_verification_failed: gauge(
    '1 while an object of the newest restore point is missing, corrupt or cannot be read',
    ({ backup }) => backup && Number(backup.damage !== undefined),
  ),
  klamm_backup_point_incomplete: gauge(
    '1 while the newest restore point has an earlier state of an unavailable partition',
    ({ backup }) => backup && Number(backup.incomplete !== undefined),
  ),
  klamm_event_loop_delay_seconds: gauge(
    'Event loop delay of the broker since the last scrape; quantile 1 is the maximum',
    ({ process: { eventLoop } }) => {
      if (eventLoop === undefined) return []
      const { median, p99, max } = eventLoop.delay
      return Object.entries({ 0.5: median, 0.99: p99, 1: max }).map(([quantile, value]) => {
        return { labels: { quantile }, value }
      })
    },
  ),
}

function certificateSamples({ certificates }: NodeReport, time: 'validToMs' | 'warnFromMs') {
  return certificates.map(({ listener, role, subject, [time]: ms }) => {
    return { labels: { listener, role, subject }, value: Math.floor(ms / 1_000) }
  })
}
