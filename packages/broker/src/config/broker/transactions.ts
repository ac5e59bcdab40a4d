// Broker configs for transactions. The names, types and defaults are the same as in Kafka.

import type { ConfigTable } from '../definition.ts'

export const transactionsConfigs = {
  'add.partitions.to.txn.retry.backoff.max.ms': {
    type: 'int',
    default: '100',
    min: 0,
    ignored: true,
  },
  'add.partitions.to.txn.retry.backoff.ms': { type: 'int', default: '20', min: 1, ignored: true },
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': {
    type: 'int',
    default: '10000',
    min: 1,
    ignored: true,
  },
  'transaction.max.producer.epoch': {
    type: 'short',
    default: '32767',
    min: 2,
    doc:
      'When the epoch of a transactional producer reaches this value, the producer is given a ' +
      'new producer id. Intended for tests.',
  },
  'transaction.max.timeout.ms': {
    type: 'int',
    default: '900000',
    min: 1,
    doc: 'Maximum transaction timeout that a producer may request.',
  },
  'transaction.partition.verification.enable': {
    type: 'boolean',
    default: 'true',
    ignored: true,
    update: 'storedOnly',
  },
  'transaction.remove.expired.transaction.cleanup.interval.ms': {
    type: 'int',
    default: '3600000',
    min: 1,
    doc: 'How often the coordinator checks for expired transactional ids.',
  },
  'transaction.state.log.load.buffer.size': {
    type: 'int',
    default: '5242880',
    min: 1,
    ignored: true,
  },
  'transaction.state.log.min.isr': {
    type: 'int',
    default: '2',
    min: 1,
    doc: 'The min.insync.replicas of the topic that holds transaction state.',
  },
  'transaction.state.log.num.partitions': {
    type: 'int',
    default: '50',
    min: 1,
    doc: 'Number of partitions of the topic that holds transaction state.',
  },
  'transaction.state.log.replication.factor': {
    type: 'short',
    default: '3',
    min: 1,
    doc: 'Replication factor of the topic that holds transaction state.',
  },
  'transaction.state.log.segment.bytes': {
    type: 'int',
    default: '104857600',
    min: 1,
    doc: 'The segment.bytes of the topic that holds transaction state.',
  },
  'transaction.two.phase.commit.enable': { type: 'boolean', default: 'false', ignored: true },
  'transactional.id.expiration.ms': {
    type: 'int',
    default: '604800000',
    min: 1,
    doc: 'How long the coordinator keeps a transactional id that is not used.',
  },
} as const satisfies ConfigTable
