// Broker configs of listeners, requests, connections, quotas and the rest.
// Names, types and defaults are Kafka's, but for those of what a machine of a size may do:
// max.partitions, max.ingress.bytes.per.second and max.egress.bytes.per.second; and for
// allowed.connections, which is what others have in front of a broker.

import { problemWithSource } from '../addresses.ts'
import type { ConfigTable } from '../definition.ts'
import { rejections } from '../rejections.ts'

export const serverConfigs = {
  'advertised.listeners': { type: 'list' },
  'alter.config.policy.class.name': { type: 'class', rejected: rejections.policy },
  'auto.create.topics.enable': {
    type: 'boolean',
    default: 'true',
    doc: 'Whether a topic is created when a client first asks for it.',
    update: 'clusterWide',
  },
  'allowed.connections': {
    type: 'list',
    default: '',
    problemWithElement: problemWithSource,
    update: 'clusterWide',
    doc: 'From where clients may connect, as 10.0.0.0/8:9092 for one port or 10.0.0.7:* for all; empty: from everywhere.',
  },
  'background.threads': { type: 'int', default: '10', min: 1, ignored: true, update: 'storedOnly' },
  'broker.rack': {
    type: 'string',
    doc: 'The zone of the broker; replicas are spread over zones.',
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
  'connection.failed.authentication.delay.ms': { type: 'int', default: '100', min: 0 },
  'connections.max.idle.ms': { type: 'long', default: '600000', update: 'clusterWide' },
  'connections.max.reauth.ms': { type: 'long', default: '0' },
  'create.topic.policy.class.name': { type: 'class', rejected: rejections.policy },
  'delete.records.purgatory.purge.interval.requests': { type: 'int', default: '1', ignored: true },
  'delete.topic.enable': {
    type: 'boolean',
    default: 'true',
    doc: 'Whether topics can be deleted.',
    update: 'clusterOnly',
  },
  'early.start.listeners': { type: 'list', ignored: true },
  'fetch.max.bytes': { type: 'int', default: '57671680', min: 1024 },
  'fetch.purgatory.purge.interval.requests': { type: 'int', default: '1000', ignored: true },
  'listener.security.protocol.map': {
    type: 'string',
    default: 'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT',
    update: 'unchangedOnly',
  },
  listeners: { type: 'list', default: 'PLAINTEXT://:9092', update: 'unchangedOnly' },
  // Kafka allows 0 for both; here nobody could connect any more to change it back.
  'max.connection.creation.rate': {
    type: 'int',
    default: '2147483647',
    min: 1,
    update: 'clusterWide',
  },
  'max.connections': { type: 'int', default: '2147483647', min: 1, update: 'clusterWide' },
  'max.connections.per.ip': { type: 'int', default: '2147483647', min: 0, update: 'clusterWide' },
  'max.connections.per.ip.overrides': { type: 'string', default: '', update: 'clusterWide' },
  'max.egress.bytes.per.second': {
    type: 'long',
    default: '-1',
    min: -1,
    update: 'clusterWide',
    doc: 'What all clients together may read from the broker; more, and they are throttled.',
  },
  'max.incremental.fetch.session.cache.slots': { type: 'int', default: '1000', min: 0 },
  'max.ingress.bytes.per.second': {
    type: 'long',
    default: '-1',
    min: -1,
    update: 'clusterWide',
    doc: 'What all clients together may write to the broker; more, and they are throttled.',
  },
  'max.partitions': {
    type: 'int',
    default: '-1',
    min: -1,
    update: 'clusterWide',
    doc: 'Replicas that the broker may be given; -1: as many as there are.',
  },
  'max.request.partition.size.limit': {
    type: 'int',
    default: '2000',
    min: 1,
    update: 'clusterWide',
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
  'queued.max.request.bytes': { type: 'long', default: '-1' },
  'queued.max.requests': { type: 'int', default: '500', min: 1, ignored: true },
  'quota.window.num': { type: 'int', default: '11', min: 1 },
  'quota.window.size.seconds': { type: 'int', default: '1', min: 1 },
  'request.timeout.ms': { type: 'int', default: '30000', ignored: true },
  'socket.connection.setup.timeout.max.ms': { type: 'long', default: '30000', ignored: true },
  'socket.connection.setup.timeout.ms': { type: 'long', default: '10000', ignored: true },
  'socket.listen.backlog.size': { type: 'int', default: '50', min: 1, ignored: true },
  'socket.receive.buffer.bytes': { type: 'int', default: '102400', ignored: true },
  'socket.request.max.bytes': { type: 'int', default: '104857600', min: 1 },
  'socket.send.buffer.bytes': { type: 'int', default: '102400', ignored: true },
  'telemetry.max.bytes': { type: 'int', default: '1048576', min: 1, ignored: true },
} as const satisfies ConfigTable
