// Configs of groups. Names, types and defaults are Kafka's.

import type { ConfigTable } from './definition.ts'

export const groupConfigs = {
  'consumer.assignment.interval.ms': {
    type: 'int',
    default: '1000',
    min: 0,
    doc: 'Shortest time between two assignments of this KIP-848 group.',
  },
  'consumer.heartbeat.interval.ms': {
    type: 'int',
    default: '5000',
    min: 1,
    doc: 'Heartbeat interval of the members of this KIP-848 group.',
  },
  'consumer.session.timeout.ms': {
    type: 'int',
    default: '45000',
    min: 1,
    doc: 'Session timeout of the members of this KIP-848 group.',
  },
  'errors.deadletterqueue.copy.record.enable': { type: 'boolean', default: 'false', ignored: true },
  'errors.deadletterqueue.topic.name': { type: 'string', default: '', ignored: true },
  'share.assignment.interval.ms': { type: 'int', default: '1000', min: 0, ignored: true },
  'share.auto.offset.reset': { type: 'string', default: 'latest', ignored: true },
  'share.delivery.count.limit': { type: 'int', default: '5', min: 2, ignored: true },
  'share.heartbeat.interval.ms': { type: 'int', default: '5000', min: 1, ignored: true },
  'share.isolation.level': {
    type: 'string',
    default: 'read_uncommitted',
    oneOf: ['read_committed', 'read_uncommitted'],
    ignored: true,
  },
  'share.partition.max.record.locks': { type: 'int', default: '2000', min: 100, ignored: true },
  'share.record.lock.duration.ms': { type: 'int', default: '30000', min: 1000, ignored: true },
  'share.renew.acknowledge.enable': { type: 'boolean', default: 'true', ignored: true },
  'share.session.timeout.ms': { type: 'int', default: '45000', min: 1, ignored: true },
  'streams.assignment.interval.ms': { type: 'int', default: '1000', min: 0, ignored: true },
  'streams.assignor.name': { type: 'string', default: 'sticky', ignored: true },
  'streams.heartbeat.interval.ms': { type: 'int', default: '5000', min: 1, ignored: true },
  'streams.initial.rebalance.delay.ms': { type: 'int', default: '3000', min: 0, ignored: true },
  'streams.num.standby.replicas': { type: 'int', default: '0', min: 0, ignored: true },
  'streams.rack.aware.assignment.tags': { type: 'list', default: '', ignored: true },
  'streams.session.timeout.ms': { type: 'int', default: '45000', min: 1, ignored: true },
} as const satisfies ConfigTable
