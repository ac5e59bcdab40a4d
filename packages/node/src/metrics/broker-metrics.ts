// Broker metrics. They have the names that Strimzi's exporter rules give to Apache Kafka's metrics,
// because those are the names that Kafka dashboards and alerts use.

import type { LeadershipReport } from '@klamm/broker'
import { quantileMs } from '@klamm/inspect/state/core/quantile'
import { counter, gauge, type Metric, type Metrics, metricsPer, type Sample } from './metric.ts'
import type { NodeReport } from './node-report.ts'

/** The quantiles of Kafka's own histograms. */
const quantiles = [0.5, 0.75, 0.95, 0.98, 0.99, 0.999]

const perTopic = metricsPer(({ topics }) => topics.map(counts => [{ topic: counts.topic }, counts]))

const perLedPartition = metricsPer(({ replicas }) =>
  replicas.flatMap(({ topic, partition, leads }) => (leads ? [[{ topic, partition }, leads]] : [])),
)

function countLed(help: string, isCounted: (leads: LeadershipReport) => boolean): Metric {
  return gauge(
    help,
    ({ replicas }) => replicas.filter(({ leads }) => leads && isCounted(leads)).length,
  )
}

/** Only the active controller reports the value, so that sums over all brokers are correct. */
function controllerGauge(help: string, value: (report: NodeReport) => number): Metric {
  return gauge(help, report => (report.isActiveController ? value(report) : 0))
}

const isUnderMinIsr = ({ inSync, minInSync }: LeadershipReport): boolean => inSync < minInSync
const isAtMinIsr = ({ inSync, minInSync }: LeadershipReport): boolean => inSync === minInSync
const isUnderReplicated = ({ inSync, replicas }: LeadershipReport): boolean => inSync < replicas

const topics: Metrics = {
  kafka_server_brokertopicmetrics_messagesin_total: perTopic.counter(
    'Records appended by clients and coordinators',
    ({ messagesIn }) => messagesIn,
  ),
  kafka_server_brokertopicmetrics_bytesin_total: perTopic.counter(
    'Bytes of records appended, as stored',
    ({ bytesIn }) => bytesIn,
  ),
  kafka_server_brokertopicmetrics_bytesout_total: perTopic.counter(
    'Bytes of records read by consumers',
    ({ bytesOut }) => bytesOut,
  ),
  kafka_server_brokertopicmetrics_totalproducerequests_total: perTopic.counter(
    'Produce requests, counted once for each partition',
    ({ produceRequests }) => produceRequests,
  ),
  kafka_server_brokertopicmetrics_failedproducerequests_total: perTopic.counter(
    'Failed produce requests, excluding not-leader errors',
    ({ failedProduceRequests }) => failedProduceRequests,
  ),
  kafka_server_brokertopicmetrics_totalfetchrequests_total: perTopic.counter(
    'Consumer fetch requests, counted once for each partition',
    ({ fetchRequests }) => fetchRequests,
  ),
  kafka_server_brokertopicmetrics_failedfetchrequests_total: perTopic.counter(
    'Failed consumer fetch requests, excluding not-leader and offset errors',
    ({ failedFetchRequests }) => failedFetchRequests,
  ),
}

const replication: Metrics = {
  kafka_server_replicamanager_partitioncount: gauge(
    'Replicas assigned to the broker',
    ({ replicas }) => replicas.length,
  ),
  kafka_server_replicamanager_leadercount: countLed('Partitions that the broker leads', () => true),
  kafka_server_replicamanager_offlinereplicacount: gauge(
    'Offline replicas, whose data was lost and has not been re-replicated yet',
    ({ replicas }) => replicas.filter(({ log }) => log === undefined).length,
  ),
  kafka_log_logmanager_offlinelogdirectorycount: gauge(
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
  kafka_cluster_partition_underminisr: perLedPartition.gauge(
    '1 when fewer replicas are in sync than min.insync.replicas',
    leads => Number(isUnderMinIsr(leads)),
  ),
  kafka_cluster_partition_atminisr: perLedPartition.gauge(
    '1 when exactly min.insync.replicas are in sync',
    leads => Number(isAtMinIsr(leads)),
  ),
  kafka_cluster_partition_replicascount: perLedPartition.gauge(
    'Replicas of the partition',
    ({ replicas }) => replicas,
  ),
  kafka_cluster_partition_laststableoffsetlag: perLedPartition.gauge(
    'Offsets between the last stable offset and the high watermark',
    ({ lastStableOffsetLag }) => lastStableOffsetLag,
  ),
  kafka_server_replicamanager_partitionswithlatetransactionscount: countLed(
    'Partitions led by this broker in which an open transaction has exceeded ' +
      'transaction.max.timeout.ms by more than 5 minutes',
    ({ hasLateTransaction }) => hasLateTransaction,
  ),
  kafka_log_log_size: gauge('Bytes of records in the log of a replica', report =>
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
  kafka_controller_controllerstats_uncleanleaderelections_total: counter(
    'Unclean leader elections won by the broker; acknowledged records may be lost',
    ({ uncleanElections }) => uncleanElections,
  ),
  kafka_controller_kafkacontroller_fencedbrokercount: controllerGauge(
    'Registered brokers that are fenced; reported by the active controller only',
    ({ cluster }) => cluster.brokers.filter(({ isServing }) => !isServing).length,
  ),
}

const quorum: Metrics = {
  kafka_server_raftmetrics_current_state: gauge(
    'Always 1; the label gives the role of the broker in the metadata quorum',
    report => [{ labels: { current_state: report.quorum.role }, value: 1 }],
  ),
  kafka_server_raftmetrics_current_epoch: gauge(
    'Epoch of the metadata quorum',
    report => report.quorum.epoch,
  ),
  kafka_server_raftmetrics_current_leader: gauge(
    'Id of the broker that leads the metadata quorum, or -1 if it is unknown',
    report => report.quorum.leaderId,
  ),
  kafka_server_raftmetrics_current_vote: gauge(
    'Id of the broker that this broker voted for in the current epoch, or -1 if it has not voted',
    report => report.quorum.votedFor,
  ),
  kafka_server_raftmetrics_high_watermark: gauge(
    'Entries of the metadata log that are known to be committed',
    report => report.quorum.highWatermark,
  ),
  kafka_server_raftmetrics_log_end_offset: gauge(
    'Entries of the metadata log on this broker',
    report => report.quorum.logEndOffset,
  ),
  kafka_server_raftmetrics_commit_latency_avg: gauge(
    'Average commit latency of the metadata log over the last 30 seconds, in ms',
    report => report.quorum.commitLatencyMs.average,
  ),
  kafka_server_raftmetrics_commit_latency_max: gauge(
    'Maximum commit latency of the metadata log, in ms',
    report => report.quorum.commitLatencyMs.max,
  ),
  kafka_server_raftmetrics_append_records_rate: gauge(
    'Entries that the leader of the metadata quorum appends per second',
    report => report.quorum.appendRate,
  ),
  kafka_server_raftmetrics_fetch_records_rate: gauge(
    'Entries that the broker receives from the leader of the metadata quorum per second',
    report => report.quorum.fetchRate,
  ),
}

const network: Metrics = {
  kafka_server_socket_server_metrics_connection_count: gauge(
    'Open connections with clients and other brokers',
    ({ connections }): Sample[] => [
      { labels: { listener: 'client' }, value: connections.client },
      { labels: { listener: 'peer' }, value: connections.peer },
    ],
  ),
  kafka_network_requestmetrics_requests_total: counter(
    'Completed client requests',
    ({ requests }) =>
      requests.client.map(({ api, count }) => ({ labels: { request: api }, value: count })),
  ),
  kafka_network_requestmetrics_totaltimems: gauge(
    'Total request time in ms, by quantile, over the last minute',
    ({ requests: { client, boundsMs } }) =>
      client.flatMap(({ api, recentBuckets }) =>
        quantiles.map(quantile => ({
          labels: { request: api, quantile },
          value: quantileMs(recentBuckets, boundsMs, quantile),
        })),
      ),
  ),
  kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent: gauge(
    'Idle fraction of the broker event loop since the last scrape, from 0 to 1',
    report => report.process.eventLoop?.idle,
  ),
  kafka_network_socketserver_networkprocessoravgidle_percent: gauge(
    'Idle fraction of the event loop, which also handles the network, from 0 to 1',
    report => report.process.eventLoop?.idle,
  ),
}

export const brokerMetrics: Metrics = {
  ...topics,
  ...replication,
  ...controller,
  ...quorum,
  ...network,
}
