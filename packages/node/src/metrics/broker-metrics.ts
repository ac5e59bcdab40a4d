// Broker metrics. They have the names that Strimzi's exporter rules give to Apache Kafka's metrics,
// because those are the names that Kafka dashboards and alerts use.

import type { LeadershipReport, TopicCounts } from '@klamm/broker'
import { quantileMs } from '@klamm/inspect/state/core/quantile'
import { type Metric, type Metrics, perBroker, type Sample } from './metric.ts'
import type { NodeReport } from './node-report.ts'

/** The quantiles of Kafka's own histograms. */
const quantiles = [0.5, 0.75, 0.95, 0.98, 0.99, 0.999]

function perTopic(help: string, value: (counts: TopicCounts) => number): Metric {
  return perBroker('counter', help, ({ topics }) =>
    topics.map(counts => ({ labels: { topic: counts.topic }, value: value(counts) })),
  )
}

function perLedPartition(help: string, value: (leads: LeadershipReport) => number): Metric {
  return perBroker('gauge', help, report =>
    led(report).map(({ topic, partition, leads }) => {
      return { labels: { topic, partition }, value: value(leads) }
    }),
  )
}

function led({ replicas }: NodeReport) {
  const found: { topic: string; partition: number; leads: LeadershipReport }[] = []
  for (const { topic, partition, leads } of replicas) {
    if (leads !== undefined) found.push({ topic, partition, leads })
  }
  return found
}

function countLed(help: string, isCounted: (leads: LeadershipReport) => boolean): Metric {
  return perBroker('gauge', help, report => {
    return led(report).filter(({ leads }) => isCounted(leads)).length
  })
}

/** Only the active controller reports the value, so that sums over all brokers are correct. */
function controllerGauge(help: string, value: (report: NodeReport) => number): Metric {
  return perBroker('gauge', help, report => (report.isActiveController ? value(report) : 0))
}

function eventLoopIdle(help: string): Metric {
  return perBroker('gauge', help, ({ process: { eventLoop } }) => {
    return eventLoop === undefined ? [] : [{ labels: {}, value: eventLoop.idle }]
  })
}

const isUnderMinIsr = ({ inSync, minInSync }: LeadershipReport): boolean => inSync < minInSync
const isAtMinIsr = ({ inSync, minInSync }: LeadershipReport): boolean => inSync === minInSync
const isUnderReplicated = ({ inSync, replicas }: LeadershipReport): boolean => inSync < replicas

const topics: Metrics = {
  kafka_server_brokertopicmetrics_messagesin_total: perTopic(
    'Records appended by clients and coordinators',
    ({ messagesIn }) => messagesIn,
  ),
  kafka_server_brokertopicmetrics_bytesin_total: perTopic(
    'Bytes of records appended, as stored',
    ({ bytesIn }) => bytesIn,
  ),
  kafka_server_brokertopicmetrics_bytesout_total: perTopic(
    'Bytes of records read by consumers',
    ({ bytesOut }) => bytesOut,
  ),
  kafka_server_brokertopicmetrics_totalproducerequests_total: perTopic(
    'Produce requests, counted once for each partition',
    ({ produceRequests }) => produceRequests,
  ),
  kafka_server_brokertopicmetrics_failedproducerequests_total: perTopic(
    'Failed produce requests, excluding not-leader errors',
    ({ failedProduceRequests }) => failedProduceRequests,
  ),
  kafka_server_brokertopicmetrics_totalfetchrequests_total: perTopic(
    'Consumer fetch requests, counted once for each partition',
    ({ fetchRequests }) => fetchRequests,
  ),
  kafka_server_brokertopicmetrics_failedfetchrequests_total: perTopic(
    'Failed consumer fetch requests, excluding not-leader and offset errors',
    ({ failedFetchRequests }) => failedFetchRequests,
  ),
}

const replication: Metrics = {
  kafka_server_replicamanager_partitioncount: perBroker(
    'gauge',
    'Replicas assigned to the broker',
    ({ replicas }) => replicas.length,
  ),
  kafka_server_replicamanager_leadercount: countLed('Partitions that the broker leads', () => true),
  kafka_server_replicamanager_offlinereplicacount: perBroker(
    'gauge',
    'Offline replicas, whose data was lost and has not been re-replicated yet',
    ({ replicas }) => replicas.filter(({ log }) => log === undefined).length,
  ),
  kafka_log_logmanager_offlinelogdirectorycount: perBroker(
    'gauge',
    '1 when all replicas on the broker are offline because their logs are missing from its disk',
    ({ replicas }) => Number(replicas.length > 0 && replicas.every(({ log }) => log === undefined)),
  ),
  kafka_server_replicamanager_underreplicatedpartitions: countLed(
    'Under-replicated partitions that the broker leads',
    isUnderReplicated,
  ),
  kafka_server_replicamanager_underminisrpartitioncount: countLed(
    'Partitions that the broker leads with fewer replicas in sync than min.insync.replicas',
    isUnderMinIsr,
  ),
  kafka_server_replicamanager_atminisrpartitioncount: countLed(
    'Partitions that the broker leads with exactly min.insync.replicas in sync',
    isAtMinIsr,
  ),
  kafka_cluster_partition_underminisr: perLedPartition(
    '1 when fewer replicas are in sync than min.insync.replicas',
    leads => Number(isUnderMinIsr(leads)),
  ),
  kafka_cluster_partition_atminisr: perLedPartition(
    '1 when exactly min.insync.replicas are in sync',
    leads => Number(isAtMinIsr(leads)),
  ),
  kafka_cluster_partition_replicascount: perLedPartition(
    'Replicas of the partition',
    ({ replicas }) => replicas,
  ),
  kafka_cluster_partition_laststableoffsetlag: perLedPartition(
    'Offsets between the last stable offset and the high watermark',
    ({ lastStableOffsetLag }) => lastStableOffsetLag,
  ),
  kafka_server_replicamanager_partitionswithlatetransactionscount: countLed(
    'Partitions led by this broker in which an open transaction has exceeded ' +
      'transaction.max.timeout.ms by more than 5 minutes',
    ({ hasLateTransaction }) => hasLateTransaction,
  ),
  kafka_log_log_size: perBroker('gauge', 'Bytes of records in the log of a replica', report =>
    report.replicas.flatMap(({ topic, partition, log }) => {
      return log === undefined ? [] : [{ labels: { topic, partition }, value: log.sizeBytes }]
    }),
  ),
}

const controller: Metrics = {
  kafka_controller_kafkacontroller_activecontrollercount: controllerGauge(
    '1 on the active controller',
    () => 1,
  ),
  kafka_controller_kafkacontroller_offlinepartitionscount: controllerGauge(
    'Partitions without a leader; reported by the active controller only',
    ({ cluster }) => cluster.offline.count,
  ),
  klamm_lost_partitions: controllerGauge(
    'Partitions that lost their last complete replica; reported by the active controller only',
    ({ cluster }) => cluster.lost.count,
  ),
  klamm_partitions_below_default_replicas: controllerGauge(
    'Partitions with fewer replicas than the default; reported by the active controller only',
    ({ cluster }) => cluster.fewReplicas.count,
  ),
  kafka_controller_kafkacontroller_activebrokercount: controllerGauge(
    'Unfenced brokers; reported by the active controller only',
    ({ cluster }) => cluster.brokers.filter(({ isServing }) => isServing).length,
  ),
  kafka_controller_controllerstats_uncleanleaderelections_total: perBroker(
    'counter',
    'Unclean leader elections won by the broker; acknowledged records may be lost',
    ({ uncleanElections }) => uncleanElections,
  ),
  kafka_controller_kafkacontroller_fencedbrokercount: controllerGauge(
    'Registered brokers that are fenced; reported by the active controller only',
    ({ cluster }) => cluster.brokers.filter(({ isServing }) => !isServing).length,
  ),
}

const quorum: Metrics = {
  kafka_server_raftmetrics_current_state: perBroker(
    'gauge',
    'Always 1; the label gives the role of the broker in the metadata quorum',
    report => [{ labels: { current_state: report.quorum.role }, value: 1 }],
  ),
  kafka_server_raftmetrics_current_epoch: perBroker(
    'gauge',
    'Epoch of the metadata quorum',
    report => report.quorum.epoch,
  ),
  kafka_server_raftmetrics_current_leader: perBroker(
    'gauge',
    'Id of the broker that leads the metadata quorum, or -1 if it is unknown',
    report => report.quorum.leaderId,
  ),
  kafka_server_raftmetrics_current_vote: perBroker(
    'gauge',
    'Id of the broker that this broker voted for in the current epoch, or -1 if it has not voted',
    report => report.quorum.votedFor,
  ),
  kafka_server_raftmetrics_high_watermark: perBroker(
    'gauge',
    'Entries of the metadata log that are known to be committed',
    report => report.quorum.highWatermark,
  ),
  kafka_server_raftmetrics_log_end_offset: perBroker(
    'gauge',
    'Entries of the metadata log on this broker',
    report => report.quorum.logEndOffset,
  ),
  kafka_server_raftmetrics_commit_latency_avg: perBroker(
    'gauge',
    'Average commit latency of the metadata log over the last 30 seconds, in ms',
    report => report.quorum.commitLatencyMs.average,
  ),
  kafka_server_raftmetrics_commit_latency_max: perBroker(
    'gauge',
    'Maximum commit latency of the metadata log, in ms',
    report => report.quorum.commitLatencyMs.max,
  ),
  kafka_server_raftmetrics_append_records_rate: perBroker(
    'gauge',
    'Entries that the leader of the metadata quorum appends per second',
    report => report.quorum.appendRate,
  ),
  kafka_server_raftmetrics_fetch_records_rate: perBroker(
    'gauge',
    'Entries that the broker receives from the leader of the metadata quorum per second',
    report => report.quorum.fetchRate,
  ),
}

const network: Metrics = {
  kafka_server_socket_server_metrics_connection_count: perBroker(
    'gauge',
    'Open connections with clients and other brokers',
    ({ connections }): Sample[] => [
      { labels: { listener: 'client' }, value: connections.client },
      { labels: { listener: 'peer' }, value: connections.peer },
    ],
  ),
  kafka_network_requestmetrics_requests_total: perBroker(
    'counter',
    'Completed client requests',
    ({ requests }) =>
      requests.client.map(({ api, count }) => ({ labels: { request: api }, value: count })),
  ),
  kafka_network_requestmetrics_totaltimems: perBroker(
    'gauge',
    'Total request time in ms, by quantile, over the last minute',
    ({ requests: { client, boundsMs } }) =>
      client.flatMap(({ api, recentBuckets }) =>
        quantiles.map(quantile => ({
          labels: { request: api, quantile },
          value: quantileMs(recentBuckets, boundsMs, quantile),
        })),
      ),
  ),
  kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent: eventLoopIdle(
    'Idle fraction of the broker event loop since the last scrape, from 0 to 1',
  ),
  kafka_network_socketserver_networkprocessoravgidle_percent: eventLoopIdle(
    'Idle fraction of the event loop, which also handles the network, from 0 to 1',
  ),
}

export const brokerMetrics: Metrics = {
  ...topics,
  ...replication,
  ...controller,
  ...quorum,
  ...network,
}
