// Broker configs of Kafka's tiered storage. Klamm's uses the object store of the backup, and needs
// none of them. Names, types and defaults are Kafka's.

import type { ConfigTable } from '../definition.ts'

export const remoteConfigs = {
  'remote.fetch.max.wait.ms': {
    type: 'int',
    default: '500',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.list.offsets.request.timeout.ms': {
    type: 'long',
    default: '30000',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.log.index.file.cache.total.size.bytes': {
    type: 'long',
    default: '1073741824',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.log.manager.copier.thread.pool.size': {
    type: 'int',
    default: '10',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.log.manager.copy.max.bytes.per.second': {
    type: 'long',
    default: '9223372036854775807',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.log.manager.copy.quota.window.num': { type: 'int', default: '11', min: 1, ignored: true },
  'remote.log.manager.copy.quota.window.size.seconds': {
    type: 'int',
    default: '1',
    min: 1,
    ignored: true,
  },
  'remote.log.manager.expiration.thread.pool.size': {
    type: 'int',
    default: '10',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.log.manager.fetch.max.bytes.per.second': {
    type: 'long',
    default: '9223372036854775807',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.log.manager.fetch.quota.window.num': {
    type: 'int',
    default: '11',
    min: 1,
    ignored: true,
  },
  'remote.log.manager.fetch.quota.window.size.seconds': {
    type: 'int',
    default: '1',
    min: 1,
    ignored: true,
  },
  'remote.log.manager.follower.thread.pool.size': {
    type: 'int',
    default: '2',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.log.manager.task.interval.ms': { type: 'long', default: '30000', min: 1, ignored: true },
  'remote.log.manager.thread.pool.size': { type: 'int', default: '2', min: 1, ignored: true },
  'remote.log.metadata.custom.metadata.max.bytes': {
    type: 'int',
    default: '128',
    min: 0,
    ignored: true,
  },
  'remote.log.metadata.manager.class.name': {
    type: 'string',
    default:
      'org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager',
    nonEmpty: true,
    ignored: true,
  },
  'remote.log.metadata.manager.class.path': { type: 'string', ignored: true },
  'remote.log.metadata.manager.impl.prefix': {
    type: 'string',
    default: 'rlmm.config.',
    nonEmpty: true,
    ignored: true,
  },
  'remote.log.metadata.manager.listener.name': { type: 'string', nonEmpty: true, ignored: true },
  'remote.log.reader.max.pending.tasks': { type: 'int', default: '100', min: 1, ignored: true },
  'remote.log.reader.threads': {
    type: 'int',
    default: '10',
    min: 1,
    ignored: true,
    update: 'storedOnly',
  },
  'remote.log.storage.manager.class.name': { type: 'string', nonEmpty: true, ignored: true },
  'remote.log.storage.manager.class.path': { type: 'string', ignored: true },
  'remote.log.storage.manager.impl.prefix': {
    type: 'string',
    default: 'rsm.config.',
    nonEmpty: true,
    ignored: true,
  },
  'remote.log.storage.system.enable': {
    type: 'boolean',
    default: 'false',
    ignored: true,
  },
} as const satisfies ConfigTable
