// Configs of groups. Names, types and defaults are Kafka's, except for `klamm.*`.

import type { ConfigTable } from './definition.ts'
import { problemWithOffsetReset } from './offset-reset.ts'

/** 365 days. */
const maxDelayMs = 31_536_000_000

export const groupConfigs = {
  'consumer.assignment.interval.ms': {
    type: 'int',
    default: '1000',
    min: 0,
    doc:
      'Minimum time between computations of the target assignment for this consumer group ' +
      '(KIP-848).',
  },
  'consumer.heartbeat.interval.ms': {
    type: 'int',
    default: '5000',
    min: 1,
    doc: 'Heartbeat interval of the members of this consumer group (KIP-848).',
  },
  'consumer.session.timeout.ms': {
    type: 'int',
    default: '45000',
    min: 1,
    doc: 'Session timeout of the members of this consumer group (KIP-848).',
  },
  'errors.deadletterqueue.copy.record.enable': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether a dead letter record includes the key, value and headers of the original record.',
  },
  'errors.deadletterqueue.topic.name': {
    type: 'string',
    default: '',
    isWrittenTopic: true,
    doc: 'The topic for records that are rejected or reach the delivery limit.',
  },
  'klamm.attempts': {
    type: 'int',
    default: '0',
    min: 0,
    max: 1000,
    doc: 'Maximum number of attempts to process a record; 0 uses share.delivery.count.limit.',
  },
  'klamm.backoff.jitter': {
    type: 'double',
    default: '0.2',
    min: 0,
    max: 1,
    doc: 'The fraction of each retry back-off that is randomized, from 0 to 1.',
  },
  'klamm.backoff.max.ms': {
    type: 'long',
    default: '3600000',
    min: 0,
    max: maxDelayMs,
    doc: 'Maximum delay between attempts when the back-off is exponential.',
  },
  'klamm.backoff.ms': {
    type: 'long',
    default: '1000',
    min: 0,
    max: maxDelayMs,
    doc: 'Delay before a record is retried after its first failed attempt.',
  },
  'klamm.backoff.topic': {
    type: 'string',
    default: '',
    isWrittenTopic: true,
    doc:
      'The topic in which failed records wait if their retry delay is long. Set ' +
      'klamm.schedule.target on this topic so that the records return to their original topic.',
  },
  'klamm.backoff.type': {
    type: 'string',
    default: 'none',
    oneOf: ['none', 'fixed', 'exponential'],
    doc: 'The back-off strategy that delays the redelivery of a released record.',
  },
  'klamm.concurrency': {
    type: 'int',
    default: '0',
    min: 0,
    doc: 'Maximum number of running jobs in a job store, across all workers; 0 means no limit.',
  },
  'klamm.declared': {
    type: 'string',
    default: '',
    internal: true,
    doc: "Which process has declared each setting of a queue, and the overrides. Klamm's client writes it.",
  },
  'klamm.groups.concurrency': {
    type: 'int',
    default: '0',
    min: 0,
    doc: 'Maximum number of running jobs of each group (tenant) in a job store; 0 means no limit.',
  },
  'klamm.groups.rate.max': {
    type: 'int',
    default: '0',
    min: 0,
    doc:
      'Maximum number of jobs of each group (tenant) that a job store starts per ' +
      'klamm.groups.rate.window.ms; 0 means no limit.',
  },
  'klamm.groups.rate.window.ms': {
    type: 'int',
    default: '1000',
    min: 1,
    doc: 'The period to which klamm.groups.rate.max applies.',
  },
  'klamm.history.bytes': {
    type: 'long',
    default: '67108864',
    min: 0,
    doc: 'Maximum size of the completed and cancelled jobs that a job store keeps.',
  },
  'klamm.history.jobs': {
    type: 'int',
    default: '100000',
    min: 0,
    doc: 'Maximum number of completed and cancelled jobs that a job store keeps.',
  },
  'klamm.history.ms': {
    type: 'long',
    default: '86400000',
    min: 0,
    doc: 'How long a job store keeps a completed or cancelled job.',
  },
  'klamm.ordered': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether a record waits until all earlier records with the same key are finished.',
  },
  'klamm.priority.topics': {
    type: 'list',
    default: '',
    doc: 'Topics of this share group in order of priority, highest first.',
  },
  'klamm.rate.max': {
    type: 'int',
    default: '0',
    min: 0,
    doc:
      'Maximum number of records that this share group delivers per klamm.rate.window.ms; ' +
      '0 means no limit.',
  },
  'klamm.rate.window.ms': {
    type: 'int',
    default: '1000',
    min: 1,
    doc: 'The period to which klamm.rate.max applies.',
  },
  'klamm.state': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether an ordered job store keeps state per key. Its topic then gets no more partitions.',
  },
  'share.assignment.interval.ms': { type: 'int', default: '1000', min: 0, ignored: true },
  'share.auto.offset.reset': {
    type: 'string',
    default: 'latest',
    problemWithText: problemWithOffsetReset,
    doc: 'Where this share group starts in a topic: latest, earliest or by_duration:PnDTnHnMnS.',
  },
  'share.delivery.count.limit': {
    type: 'int',
    default: '5',
    min: 1,
    doc: 'Maximum number of times that this share group delivers a record before archiving it.',
  },
  'share.heartbeat.interval.ms': {
    type: 'int',
    default: '5000',
    min: 1,
    doc: 'Heartbeat interval of the members of this share group.',
  },
  'share.isolation.level': {
    type: 'string',
    default: 'read_uncommitted',
    oneOf: ['read_committed', 'read_uncommitted'],
    doc: 'Whether this share group skips the records of aborted transactions.',
  },
  'share.partition.max.record.locks': {
    type: 'int',
    default: '2000',
    min: 1,
    doc: 'Maximum number of in-flight records in each partition of this share group.',
  },
  'share.record.lock.duration.ms': {
    type: 'int',
    default: '30000',
    min: 1,
    doc: 'How long a member of this share group holds a record unless it renews the lock.',
  },
  'share.renew.acknowledge.enable': {
    type: 'boolean',
    default: 'true',
    doc: 'Whether the members of this share group may renew their locks.',
  },
  'share.session.timeout.ms': {
    type: 'int',
    default: '45000',
    min: 1,
    doc: 'Session timeout of the members of this share group.',
  },
  'streams.assignment.interval.ms': { type: 'int', default: '1000', min: 0, ignored: true },
  'streams.assignor.name': { type: 'string', default: 'sticky', ignored: true },
  'streams.heartbeat.interval.ms': { type: 'int', default: '5000', min: 1, ignored: true },
  'streams.initial.rebalance.delay.ms': { type: 'int', default: '3000', min: 0, ignored: true },
  'streams.num.standby.replicas': { type: 'int', default: '0', min: 0, ignored: true },
  'streams.rack.aware.assignment.tags': { type: 'list', default: '', ignored: true },
  'streams.session.timeout.ms': { type: 'int', default: '45000', min: 1, ignored: true },
} as const satisfies ConfigTable
