// Metrics of job stores, from the leader of each partition.

import {
  addCells,
  bucketOf,
  bucketsIn,
  durationCells,
  eventCells,
  type Figures,
} from '@klamm/protocol/job-statistics'
import { type Metric, type Metrics, metricsPer, perBroker, type Sample } from './metric.ts'

const perPartition = metricsPer(({ jobStores }) =>
  jobStores.flatMap(({ topic, partition, jobs }) => (jobs ? [[{ topic, partition }, jobs]] : [])),
)

const perSubscription = metricsPer(({ jobStores }) =>
  jobStores.flatMap(({ topic, jobs }) =>
    jobs?.subscription ? [[{ topic }, jobs.subscription]] : [],
  ),
)

/**
 * A metric for each job name. It starts at 0 on each leader: if it went on from the last leader's
 * value, `rate` would count that leader's jobs again when a partition returns to a broker.
 */
function perName(
  type: Metric['type'],
  help: string,
  of: (figures: Figures, labels: Sample['labels']) => Sample[],
): Metric {
  return perBroker(type, help, ({ jobStores }) =>
    jobStores.flatMap(({ topic, partition, jobs }) =>
      (jobs?.byName ?? []).flatMap(([name, cells]) =>
        of(addCells(new Map(), cells), { topic, partition, name }),
      ),
    ),
  )
}

/** Some of `durationBoundsMs`, because each costs a series for every name and partition. */
const boundsMs = [5, 25, 100, 250, 1_000, 2_500, 10_000, 30_000, 120_000, 600_000, 3_000_000]

function histogram(duration: keyof typeof durationCells, help: string): Metric {
  const metric = `klamm_queue_job_${duration}_seconds`
  return perName('histogram', help, (figures, labels) => {
    let count = 0
    const upTo = bucketsIn(figures, duration).map(inBucket => (count += inBucket))
    const bucket = (le: number | string, value = 0): Sample => {
      return { labels: { ...labels, le }, value, metricName: `${metric}_bucket` }
    }
    const sumMs = figures.get(durationCells[duration]) ?? 0
    return [
      ...boundsMs.map(ms => bucket(ms / 1_000, upTo[bucketOf(ms)])),
      bucket('+Inf', count),
      { labels, value: sumMs / 1_000, metricName: `${metric}_sum` },
      { labels, value: count, metricName: `${metric}_count` },
    ]
  })
}

export const queueMetrics: Metrics = {
  klamm_queue_jobs: perPartition.gaugeBy(
    'state',
    'Jobs in a job store, by state',
    ({ counts }) => counts,
  ),
  klamm_queue_retrying_jobs: perPartition.gauge(
    "Jobs that wait for a retry, their own or a step's",
    ({ retrying }) => retrying,
  ),
  klamm_queue_events_total: perPartition.counterBy(
    'event',
    'Jobs that were added, completed or became dead, and attempts that failed',
    ({ totals }) => totals,
  ),
  klamm_queue_job_events_total: perName(
    'counter',
    'The events of klamm_queue_events_total by job name, since this broker became the leader',
    (figures, labels) =>
      Object.entries(eventCells).map(([event, cell]) => {
        return { labels: { ...labels, event }, value: figures.get(cell) ?? 0 }
      }),
  ),
  klamm_queue_job_waiting_seconds: histogram(
    'waiting',
    'Time from when a job was due until a worker claimed it',
  ),
  klamm_queue_job_running_seconds: histogram(
    'running',
    'Time from the claim of a job until it completed, failed or was suspended',
  ),
  klamm_queue_stuck_jobs: perPartition.gaugeBy(
    'reason',
    'Jobs that wait until somebody acts',
    ({ stuck }) => (stuck === undefined ? {} : { [stuck.reason]: stuck.jobs }),
  ),
  klamm_queue_overdue_active_jobs: perPartition.gauge(
    'Active jobs that show no sign of progress, and are not known to take so long',
    ({ overdue = 0 }) => overdue,
  ),
  klamm_queue_invalid_jobs: perPartition.gaugeBy(
    'state',
    'Jobs that a schema has rejected, and that wait for another build or are dead letters',
    ({ invalid }) => invalid ?? {},
  ),
  klamm_subscription_missed_events: perSubscription.gauge(
    'Events that the topic deleted before the subscription read them',
    ({ missed }) => missed,
  ),
  klamm_subscription_passed_over_events: perSubscription.gauge(
    'Events that had no handler, and that are neither delivered nor dropped yet',
    ({ passedOver }) => passedOver?.count ?? 0,
  ),
  klamm_subscription_full: perSubscription.gauge(
    '1 while the subscription has too many unfinished jobs to read further events',
    ({ isFull }) => Number(isFull),
  ),
  klamm_queue_oldest_waiting_seconds: perPartition.gauge(
    'How long the oldest waiting job has been due',
    ({ oldestWaitingMs }) => oldestWaitingMs / 1_000,
  ),
  klamm_queue_overdue_seconds: perPartition.gauge(
    'How long the first delayed job has been due without becoming a waiting job',
    ({ overdueMs }) => overdueMs / 1_000,
  ),
  klamm_queue_workers: perPartition.gauge(
    'Workers that are connected to the partition',
    ({ workers }) => workers,
  ),
  klamm_queue_held: perPartition.gaugeBy(
    'reason',
    '1 while the queue is paused, or while a limit keeps all waiting jobs from starting',
    ({ isPaused, heldBy }) => ({
      pause: Number(isPaused),
      concurrency: Number(heldBy === 'concurrency'),
      rate: Number(heldBy === 'rate'),
      groups: Number(heldBy === 'groups'),
      version: Number(heldBy === 'version'),
      state: Number(heldBy === 'state'),
      outbox: Number(heldBy === 'outbox'),
    }),
  ),
  klamm_queue_too_new_jobs: perPartition.gauge(
    'Waiting jobs whose version is above that of all connected workers',
    ({ tooNew = 0 }) => tooNew,
  ),
  klamm_queue_outbox_messages: perPartition.gauge(
    'Jobs and results for other partitions, and copies of dead letters, that are not delivered yet',
    ({ outbox }) => outbox,
  ),
  klamm_queue_bytes: perPartition.gauge(
    'Size of the rows of a job store, with its history',
    ({ bytes }) => bytes,
  ),
}
