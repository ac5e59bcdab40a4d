// Topic and consumer group metrics with the names that kafka_exporter uses, so that no separate
// exporter process is needed. They describe the whole cluster and have no `broker` label, so a time
// series continues after a failover.

import type { GroupReport, LeadershipReport, ReplicaReport } from '@klamm/broker'
import { type Metric, type Metrics, oncePerScrape, type Sample, sampleOf } from './metric.ts'
import type { NodeReport } from './node-report.ts'

interface LeaderPartition {
  readonly labels: { readonly topic: string; readonly partition: number }
  readonly log: ReplicaReport['log']
  readonly leads: LeadershipReport
  readonly leaderId: number
}

/** A gauge with a sample for each item of the cluster that has a value. */
function gaugeOver<T extends Pick<Sample, 'labels'>>(
  itemsOf: (reports: readonly NodeReport[]) => readonly T[],
) {
  return (help: string, value: (item: T) => number | undefined): Metric => ({
    type: 'gauge',
    help,
    samples: reports => itemsOf(reports).flatMap(item => sampleOf(item.labels, value(item))),
  })
}

/** One entry per partition. If two brokers claim leadership, the higher high watermark wins. */
const ledPartitions = oncePerScrape((reports): readonly LeaderPartition[] => {
  const led = new Map<string, LeaderPartition>()
  for (const { brokerId: leaderId, replicas } of reports) {
    for (const { topic, partition, log, leads } of replicas) {
      if (leads === undefined) continue
      const key = `${topic}-${partition}`
      const other = led.get(key)?.log?.highWatermark ?? -1
      if (other > (log?.highWatermark ?? 0)) continue
      led.set(key, { labels: { topic, partition }, log, leads, leaderId })
    }
  }
  return [...led.values()]
})

/**
 * A cluster-wide gauge. Only the active controller reports it; otherwise a sum over all brokers
 * would count the value several times.
 */
function clusterGauge(
  help: string,
  samples: (cluster: NodeReport['cluster']) => readonly Sample[],
): Metric {
  return {
    type: 'gauge',
    help,
    samples: reports =>
      reports
        .filter(({ isActiveController }) => isActiveController)
        .flatMap(({ cluster }) => samples(cluster)),
  }
}

interface Committed {
  readonly labels: { consumergroup: string; topic: string; partition: number }
  readonly offset: number
  /**
   * Undefined if the partition's end offset is unknown, because none of the brokers that responded
   * has a replica of the partition. Also in a job store, whose offsets count state changes too.
   */
  readonly lag: number | undefined
}

/**
 * Deduplicates the groups, because two brokers may report the same group during a coordinator
 * change.
 */
const groupsOf = oncePerScrape((reports): readonly GroupReport[] => {
  const groups = reports.flatMap(report => report.groups)
  return [...new Map(groups.map(group => [group.groupId, group])).values()]
})

interface LogRange {
  readonly start: number
  readonly end: number
}

/** The offsets that each partition retains, by topic and partition. */
const logsOf = oncePerScrape((reports): ReadonlyMap<string, ReadonlyMap<number, LogRange>> => {
  const topics = new Map<string, Map<number, LogRange>>()
  for (const { replicas } of reports) {
    for (const { topic, partition, log } of replicas) {
      if (log === undefined) continue
      const logs = topics.get(topic) ?? new Map<number, LogRange>()
      const { start = 0, end = 0 } = logs.get(partition) ?? {}
      logs.set(partition, {
        start: Math.max(start, log.logStartOffset),
        end: Math.max(end, log.highWatermark),
      })
      topics.set(topic, logs)
    }
  }
  return topics
})

const committed = oncePerScrape((reports): readonly Committed[] => {
  const groups = groupsOf(reports)
  if (groups.length === 0) return []
  const logs = logsOf(reports)
  const stores = new Set(reports.flatMap(({ jobStores }) => jobStores.map(each => each.topic)))
  return groups.flatMap(({ groupId, offsets }) =>
    offsets.map(({ topic, partition, offset }) => {
      const log = stores.has(topic) ? undefined : logs.get(topic)?.get(partition)
      const lag = log && Math.max(0, log.end - Math.max(offset, log.start))
      return { labels: { consumergroup: groupId, topic, partition }, offset, lag }
    }),
  )
})

/** The sum over a topic's partitions. Omitted if the value of any partition is unknown. */
function sums(reports: readonly NodeReport[], value: (committed: Committed) => number | undefined) {
  const sums = new Map<
    string,
    { labels: { consumergroup: string; topic: string }; value: number }
  >()
  for (const each of committed(reports)) {
    const { consumergroup, topic } = each.labels
    const key = JSON.stringify([consumergroup, topic])
    const sum = sums.get(key) ?? { labels: { consumergroup, topic }, value: 0 }
    sum.value += value(each) ?? Number.NaN
    sums.set(key, sum)
  }
  return [...sums.values()].filter(sum => !Number.isNaN(sum.value))
}

/**
 * The lag of a group in a topic. A partition in which the group has no offset counts in full,
 * because a consumer that fails on its first record never commits one.
 */
function lagSum(help: string): Metric {
  const samples = (reports: readonly NodeReport[]): Sample[] => {
    if (committed(reports).length === 0) return []
    const logs = logsOf(reports)
    const sizeOf = (log: LogRange | undefined): number =>
      log ? Math.max(0, log.end - log.start) : 0
    const retained = new Map(
      [...logs].map(([topic, own]) => [
        topic,
        [...own.values()].reduce((sum, log) => sum + sizeOf(log), 0),
      ]),
    )
    // Start from everything that the topic retains, and subtract what the group has read.
    const read = sums(reports, ({ labels: { topic, partition }, lag }) =>
      lag === undefined ? undefined : sizeOf(logs.get(topic)?.get(partition)) - lag,
    )
    return read.map(({ labels, value }) => ({
      labels,
      value: (retained.get(labels.topic) ?? 0) - value,
    }))
  }
  return { type: 'gauge', help, samples }
}

const partitionGauge = gaugeOver(ledPartitions)
const groupOffsetGauge = gaugeOver(committed)

export const exporterMetrics: Metrics = {
  kafka_brokers: clusterGauge('Unfenced brokers', ({ brokers }) => {
    return [{ labels: {}, value: brokers.filter(({ isServing }) => isServing).length }]
  }),
  kafka_topic_partitions: clusterGauge('Partitions of the topic', ({ topics }) =>
    topics.map(({ topic, partitions }) => ({ labels: { topic }, value: partitions })),
  ),
  kafka_topic_partition_current_offset: partitionGauge(
    'High watermark of the partition',
    ({ log }) => log?.highWatermark,
  ),
  kafka_topic_partition_oldest_offset: partitionGauge(
    'Log start offset of the partition',
    ({ log }) => log?.logStartOffset,
  ),
  kafka_topic_partition_leader: partitionGauge(
    'Broker id of the leader',
    ({ leaderId }) => leaderId,
  ),
  kafka_topic_partition_leader_is_preferred: partitionGauge(
    '1 when the preferred replica is the leader of the partition',
    ({ leads }) => Number(leads.isPreferred),
  ),
  kafka_topic_partition_replicas: partitionGauge('Replicas', ({ leads }) => leads.replicas),
  kafka_topic_partition_in_sync_replica: partitionGauge(
    'Number of in-sync replicas of the partition',
    ({ leads }) => leads.inSync,
  ),
  kafka_topic_partition_under_replicated_partition: partitionGauge(
    '1 when the partition is under-replicated',
    ({ leads }) => Number(leads.inSync < leads.replicas),
  ),
  kafka_consumergroup_current_offset: groupOffsetGauge('Committed offset', ({ offset }) => offset),
  kafka_consumergroup_lag: groupOffsetGauge('Consumer lag, in records', ({ lag }) => lag),
  kafka_consumergroup_current_offset_sum: {
    type: 'gauge',
    help: 'Committed offsets',
    samples: reports => sums(reports, ({ offset }) => offset),
  },
  kafka_consumergroup_lag_sum: lagSum(
    'Consumer lag summed over the partitions, including those without a committed offset',
  ),
  klamm_consumergroup_state: {
    type: 'gauge',
    help: 'Always 1; the labels give the type and state of the group',
    samples: reports =>
      groupsOf(reports).flatMap(({ groupId, type, state }) => {
        if (type === undefined || state === undefined) return []
        return [{ labels: { consumergroup: groupId, type, state }, value: 1 }]
      }),
  },
  kafka_consumergroup_members: {
    type: 'gauge',
    help: 'Members of the group',
    samples: reports =>
      groupsOf(reports).map(({ groupId, members }) => {
        return { labels: { consumergroup: groupId }, value: members }
      }),
  },
}
