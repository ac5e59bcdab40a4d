// Metrics of share groups and job queues, from the leader of each partition.

import { type Metrics, metricsPer } from './metric.ts'
import type { NodeReport } from './node-report.ts'

type Reported = NonNullable<NodeReport['sharePartitions']>[number]

/** A count that is undefined has no sample. */
type ShareReport = Omit<Reported, 'records' | 'events'> & {
  readonly records: Partial<Reported['records']>
  readonly events: Partial<Reported['events']>
}

/** A job store has the series that apply to it, so that alerts on a queue outlast its upgrade. */
function sharesOf({ sharePartitions, jobStores }: NodeReport): ShareReport[] {
  const stores = new Set(jobStores.map(({ topic }) => topic))
  const ofStores = jobStores.flatMap(({ topic, partition, jobs }) => {
    if (jobs === undefined) return []
    const { counts, retrying, totals, oldestWaitingMs } = jobs
    const records = { waiting: counts.waiting, active: counts.active, backingOff: retrying }
    const events = { ...jobs.deliveries, accepted: totals.completed, deadLettered: totals.dead }
    return { groupId: topic, topic, partition, records, events, oldestWaitingMs }
  })
  const others = sharePartitions.filter(
    ({ groupId, topic }) => groupId !== topic || !stores.has(topic),
  )
  return [...others, ...ofStores]
}

const perPartition = metricsPer(report =>
  sharesOf(report).map(each => {
    const { groupId: group, topic, partition } = each
    return [{ group, topic, partition }, each]
  }),
)

export const shareMetrics: Metrics = {
  klamm_share_records: perPartition.gaugeBy(
    'state',
    'Records that a share group has not finished processing, by state',
    ({ records: { waiting, active, backingOff, deadLettering } }) => {
      return { waiting, active, backing_off: backingOff, dead_lettering: deadLettering }
    },
  ),
  klamm_share_oldest_waiting_seconds: perPartition.gauge(
    'Age of the oldest record waiting for delivery to a member of the share group',
    ({ oldestWaitingMs }) => oldestWaitingMs / 1_000,
  ),
  klamm_share_deliveries_total: perPartition.counter(
    'Records delivered to members of a share group, including redeliveries',
    ({ events }) => events.delivered,
  ),
  klamm_share_failed_deliveries_total: perPartition.counterBy(
    'reason',
    'Deliveries that did not end with the record being accepted',
    ({ events: { released, rejected, expired, disconnected } }) => {
      return { released, rejected, expired, disconnected }
    },
  ),
  klamm_share_finished_records_total: perPartition.counterBy(
    'result',
    'Records that a share group has finished processing, by result',
    ({ events: { accepted, deadLettered, rescheduled, discarded, deleted } }) => {
      return { accepted, dead_lettered: deadLettered, rescheduled, discarded, deleted }
    },
  ),
  klamm_share_incomplete_dead_letters_total: perPartition.counter(
    'Dead-letter records that omit the original value because it was too large or unreadable',
    ({ events }) => events.incompleteDeadLetters,
  ),
}
