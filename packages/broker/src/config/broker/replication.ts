// Broker configs for replication and partition leadership. The names, types and defaults are the
// same as in Kafka.

import type { ConfigTable } from '../definition.ts'
import { rejections } from '../rejections.ts'

export const replicationConfigs = {
  'alter.log.dirs.replication.quota.window.num': {
    type: 'int',
    default: '11',
    min: 1,
    ignored: true,
  },
  'alter.log.dirs.replication.quota.window.size.seconds': {
    type: 'int',
    default: '1',
    min: 1,
    ignored: true,
  },
  'auto.leader.rebalance.enable': {
    type: 'boolean',
    default: 'true',
    doc: 'Whether leadership returns to preferred leaders automatically.',
  },
  'default.replication.factor': {
    type: 'int',
    default: '1',
    doc: 'Default replication factor of new topics.',
    update: 'clusterOnly',
  },
  'follower.fetch.last.tiered.offset.enable': {
    type: 'boolean',
    default: 'false',
    ignored: true,
    update: 'storedOnly',
  },
  'inter.broker.listener.name': { type: 'string', rejected: rejections.interBroker },
  'leader.imbalance.check.interval.seconds': {
    type: 'long',
    default: '300',
    min: 1,
    doc: 'How often the controller moves partition leadership back to the preferred leaders.',
  },
  'num.partitions': {
    type: 'int',
    default: '1',
    min: 1,
    doc: 'Default partition count of new topics.',
    update: 'clusterOnly',
  },
  'num.replica.alter.log.dirs.threads': { type: 'int', ignored: true },
  'num.replica.fetchers': {
    type: 'int',
    default: '1',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'replica.fetch.backoff.ms': { type: 'int', default: '1000', min: 0, ignored: true },
  'replica.fetch.max.bytes': {
    type: 'int',
    default: '1048576',
    min: 0,
    doc: 'Bytes per partition that a follower requests in one fetch.',
  },
  'replica.fetch.min.bytes': { type: 'int', default: '1', ignored: true },
  'replica.fetch.response.max.bytes': {
    type: 'int',
    default: '10485760',
    min: 0,
    doc: 'Total bytes that a follower requests in one fetch.',
  },
  'replica.fetch.wait.max.ms': { type: 'int', default: '500', ignored: true },
  'replica.high.watermark.checkpoint.interval.ms': {
    type: 'long',
    default: '5000',
    doc: 'How often high watermarks are written to disk.',
  },
  'replica.lag.time.max.ms': {
    type: 'long',
    default: '30000',
    doc: 'A follower that has not caught up for this long is removed from the ISR.',
  },
  'replica.selector.class': { type: 'string', ignored: true },
  'replica.socket.receive.buffer.bytes': { type: 'int', default: '65536', ignored: true },
  'replica.socket.timeout.ms': { type: 'int', default: '30000', ignored: true },
  'replication.quota.window.num': {
    type: 'int',
    default: '11',
    min: 1,
    doc: 'Number of sample windows over which throttled replication traffic is measured.',
  },
  'replication.quota.window.size.seconds': {
    type: 'int',
    default: '1',
    min: 1,
    doc: 'Length of each sample window used to measure throttled replication traffic.',
  },
} as const satisfies ConfigTable
