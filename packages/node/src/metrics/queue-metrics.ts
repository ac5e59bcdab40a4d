// Metrics of job stores, from the leader of each partition.

import { type Metric, type Metrics, perBroker } from './metric.ts'
import type { NodeReport } from './node-report.ts'

type Jobs = NonNullable<NonNullable<NodeReport['jobStores']>[number]['jobs']>

function perPartition(type: Metric['type'], help: string, of: (jobs: Jobs) => number): Metric {
  return perBroker(type, help, ({ jobStores = [] }) =>
    jobStores.flatMap(({ topic, partition, jobs }) =>
      jobs === undefined ? [] : { labels: { topic, partition }, value: of(jobs) },
    ),
  )
}

/** A metric with one sample per partition for each value of `label`. */
function perPartitionBy(
  label: string,
  type: Metric['type'],
  help: string,
  of: (jobs: Jobs) => Readonly<Record<string, number>>,
): Metric {
  return perBroker(type, help, ({ jobStores = [] }) =>
    jobStores.flatMap(({ topic, partition, jobs }) =>
      Object.entries(jobs === undefined ? {} : of(jobs)).map(([name, value]) => {
        return { labels: { topic, partition, [label]: name }, value }
      }),
    ),
  )
}

export const queueMetrics: Metrics = {
  klamm_queue_jobs: perPartitionBy(
    'state',
    'gauge',
    'Jobs in a job store, by state',
    ({ counts }) => counts,
  ),
  klamm_queue_retrying_jobs: perPartition(
    'gauge',
    'Delayed jobs that wait for a retry',
    ({ retrying }) => retrying,
  ),
  klamm_queue_events_total: perPartitionBy(
    'event',
    'counter',
    'Jobs that were added, completed or became dead, and attempts that failed',
    ({ totals }) => totals,
  ),
  klamm_queue_oldest_waiting_seconds: perPartition(
    'gauge',
    'How long the oldest waiting job has been due',
    ({ oldestWaitingMs }) => oldestWaitingMs / 1_000,
  ),
  klamm_queue_overdue_seconds: perPartition(
    'gauge',
    'How long the first delayed job has been due without becoming a waiting job',
    ({ overdueMs }) => overdueMs / 1_000,
  ),
  klamm_queue_workers: perPartition(
    'gauge',
    'Workers that are connected to the partition',
    ({ workers }) => workers,
  ),
  klamm_queue_held: perPartitionBy(
    'reason',
    'gauge',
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
  klamm_queue_too_new_jobs: perPartition(
    'gauge',
    'Waiting jobs whose version is above that of all connected workers',
    ({ tooNew = 0 }) => tooNew,
  ),
  klamm_queue_outbox_messages: perPartition(
    'gauge',
    'Jobs and results for other partitions, and copies of dead letters, that are not delivered yet',
    ({ outbox }) => outbox,
  ),
  klamm_queue_bytes: perPartition(
    'gauge',
    'Size of the rows of a job store, with its history',
    ({ bytes }) => bytes,
  ),
}
