// Broker configs for listeners, requests, connections and quotas, and other general settings. The
// names, types and defaults are the same as in Kafka, except for the capacity limits
// (max.partitions, max.ingress.bytes.per.second, max.egress.bytes.per.second) and
// allowed.connections, which acts like a firewall.

import { problemWithSource } from '../addresses.ts'
import type { ConfigTable } from '../definition.ts'
import { problemWithKafkaVersion } from '../kafka-versions.ts'
import { rejections } from '../rejections.ts'

export const serverConfigs = {
  'advertised.listeners': {
    type: 'list',
    doc: 'The addresses that the broker advertises to clients, if they differ from listeners.',
  },
  'alter.config.policy.class.name': { type: 'class', rejected: rejections.policy },
  'auto.create.topics.enable': {
    type: 'boolean',
    default: 'true',
    doc: 'Whether a missing topic is created automatically when a client requests its metadata.',
    update: 'clusterWide',
  },
  'klamm.auto.create.topics.retriable': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether the metadata of a topic that is being created automatically has the error LEADER_NOT_AVAILABLE, as in Kafka with ZooKeeper, instead of UNKNOWN_TOPIC_OR_PARTITION. KafkaJS retries only the former.',
  },
  'klamm.kafka.version': {
    type: 'string',
    problemWithText: problemWithKafkaVersion,
    doc: 'For tests: clients get only the APIs and features of this Kafka release, such as 3.8.',
  },
  'klamm.queue.warning': {
    type: 'string',
    doc: 'A warning that clients log when they use a job store. A strict MSK server sets it.',
  },
  'allowed.connections': {
    type: 'list',
    default: '',
    problemWithElement: problemWithSource,
    update: 'clusterWide',
    doc:
      'The client addresses that may connect, each with a broker port or * for all ports, as in ' +
      '10.0.0.0/8:9092 or 10.0.0.7:*. If the list is empty, any address may connect.',
  },
  'background.threads': { type: 'int', default: '10', min: 1, ignored: true, update: 'storedOnly' },
  'broker.rack': {
    type: 'string',
    doc: 'The rack (availability zone) of the broker. Replicas are spread across racks.',
    rejected: rejections.rack,
    derived: true,
  },
  'client.quota.callback.class': { type: 'class', rejected: rejections.quotaCallback },
  'config.providers': {
    type: 'list',
    default: '',
    rejected: rejections.configProviders,
    update: 'storedOnly',
  },
  'connection.failed.authentication.delay.ms': {
    type: 'int',
    default: '100',
    min: 0,
    doc: 'Delay before the response to a failed authentication.',
  },
  'connections.max.idle.ms': {
    type: 'long',
    default: '600000',
    update: 'clusterWide',
    doc: 'An idle connection is closed after this time; negative means never.',
  },
  'connections.max.reauth.ms': {
    type: 'long',
    default: '0',
    doc: 'SASL clients must authenticate again after this time; 0 means never.',
  },
  'create.topic.policy.class.name': { type: 'class', rejected: rejections.policy },
  'delete.records.purgatory.purge.interval.requests': { type: 'int', default: '1', ignored: true },
  'delete.topic.enable': {
    type: 'boolean',
    default: 'true',
    doc: 'Whether topics can be deleted.',
    update: 'clusterOnly',
  },
  'early.start.listeners': { type: 'list', ignored: true },
  'fetch.max.bytes': {
    type: 'int',
    default: '57671680',
    min: 1024,
    doc: 'Maximum bytes of records in one fetch response.',
  },
  'fetch.purgatory.purge.interval.requests': { type: 'int', default: '1000', ignored: true },
  'listener.security.protocol.map': {
    type: 'string',
    default: 'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT',
    update: 'unchangedOnly',
    doc: 'The security protocol of each listener name.',
  },
  listeners: {
    type: 'list',
    default: 'PLAINTEXT://:9092',
    update: 'unchangedOnly',
    doc: 'The client listeners, as NAME://host:port.',
  },
  // Kafka allows 0 here and for max.connections. Klamm does not, because no client could then
  // connect to revert the change.
  'max.connection.creation.rate': {
    type: 'int',
    default: '2147483647',
    min: 1,
    update: 'clusterWide',
    doc: 'Maximum number of new client connections per second.',
  },
  'max.connections': {
    type: 'int',
    default: '2147483647',
    min: 1,
    update: 'clusterWide',
    doc: 'Maximum number of client connections.',
  },
  'max.connections.per.ip': {
    type: 'int',
    default: '2147483647',
    min: 0,
    update: 'clusterWide',
    doc: 'Maximum number of connections from one address.',
  },
  'max.connections.per.ip.overrides': {
    type: 'string',
    default: '',
    update: 'clusterWide',
    doc: 'Overrides of max.connections.per.ip for specific addresses, as a list of address:count.',
  },
  'max.egress.bytes.per.second': {
    type: 'long',
    default: '-1',
    min: -1,
    update: 'clusterWide',
    doc: 'Total rate at which clients may read from the broker before they are throttled.',
  },
  'max.incremental.fetch.session.cache.slots': {
    type: 'int',
    default: '1000',
    min: 0,
    doc: 'Maximum number of fetch sessions.',
  },
  'max.ingress.bytes.per.second': {
    type: 'long',
    default: '-1',
    min: -1,
    update: 'clusterWide',
    doc: 'Total rate at which clients may write to the broker before they are throttled.',
  },
  'max.partitions': {
    type: 'int',
    default: '-1',
    min: -1,
    update: 'clusterWide',
    doc: 'Maximum number of replicas assigned to the broker; -1 allows as many as fit into the memory budget.',
  },
  'max.request.partition.size.limit': {
    type: 'int',
    default: '2000',
    min: 1,
    update: 'clusterWide',
    doc: 'Maximum number of partitions in a DescribeTopicPartitions response.',
  },
  'metric.reporters': {
    type: 'list',
    default: 'org.apache.kafka.common.metrics.JmxReporter',
    ignored: true,
    update: 'storedOnly',
  },
  'metrics.num.samples': { type: 'int', default: '2', min: 1, ignored: true },
  'metrics.recording.level': { type: 'string', default: 'INFO', ignored: true },
  'metrics.sample.window.ms': { type: 'long', default: '30000', min: 1, ignored: true },
  'num.io.threads': { type: 'int', default: '8', min: 1, ignored: true, update: 'storedOnly' },
  'num.network.threads': { type: 'int', default: '3', min: 1, ignored: true, update: 'storedOnly' },
  'producer.purgatory.purge.interval.requests': { type: 'int', default: '1000', ignored: true },
  'queued.max.request.bytes': {
    type: 'long',
    default: '-1',
    doc: 'Memory for client requests in progress; -1 selects a share of the memory budget.',
  },
  'queued.max.requests': { type: 'int', default: '500', min: 1, ignored: true },
  'quota.window.num': {
    type: 'int',
    default: '11',
    min: 1,
    doc: 'Number of sample windows over which client quotas are measured.',
  },
  'quota.window.size.seconds': {
    type: 'int',
    default: '1',
    min: 1,
    doc: 'Length of each sample window used to measure client quotas.',
  },
  'request.timeout.ms': { type: 'int', default: '30000', ignored: true },
  'socket.connection.setup.timeout.max.ms': { type: 'long', default: '30000', ignored: true },
  'socket.connection.setup.timeout.ms': { type: 'long', default: '10000', ignored: true },
  'socket.listen.backlog.size': { type: 'int', default: '50', min: 1, ignored: true },
  'socket.receive.buffer.bytes': { type: 'int', default: '102400', ignored: true },
  'socket.request.max.bytes': {
    type: 'int',
    default: '104857600',
    min: 1,
    doc: 'Maximum size of a client request.',
  },
  'socket.send.buffer.bytes': { type: 'int', default: '102400', ignored: true },
  'telemetry.max.bytes': { type: 'int', default: '1048576', min: 1, ignored: true },
} as const satisfies ConfigTable
