// Metrics of schedule topics, which hold jobs until they are due to be written to their target
// topic. Each partition's metrics are reported by its leader.

import { type Metrics, metricsPer } from './metric.ts'

const perPartition = metricsPer(({ schedules }) =>
  schedules.map(each => [{ topic: each.topic, partition: each.partition }, each]),
)

export const scheduleMetrics: Metrics = {
  klamm_schedule_jobs: perPartition.gauge(
    'Jobs and cron schedules in a partition of a schedule topic',
    ({ jobs }) => jobs,
  ),
  klamm_schedule_blocked_jobs: perPartition.gauge(
    'Jobs that are due but cannot be written to their target topic',
    ({ blocked }) => blocked,
  ),
  klamm_schedule_overdue_seconds: perPartition.gauge(
    'How long the oldest due job has waited to be moved to its target topic, excluding jobs ' +
      'whose target topic cannot accept them',
    ({ overdueMs }) => overdueMs / 1_000,
  ),
  klamm_schedule_moved_jobs_total: perPartition.counter(
    'Jobs written to their target topic since the broker became the partition leader',
    ({ moved }) => moved,
  ),
}
