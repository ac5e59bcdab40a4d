// Topic configs. Names, types and defaults are Kafka's, except for `klamm.*`, `confluent.*` and
// record.validation.enable.
// `synonyms` are the broker configs that provide the default; the first one that is set wins.

import { problemWithLostPartitions } from '@klamm/protocol/replica-health'
import type { ConfigTable } from './definition.ts'

export const topicConfigs = {
  'cleanup.policy': {
    type: 'list',
    default: 'delete',
    oneOf: ['compact', 'delete'],
    synonyms: ['log.cleanup.policy'],
    doc:
      'How old records are cleaned up: "delete" removes them when they exceed the retention ' +
      'time or size, and "compact" retains the latest record for each key.',
  },
  'compression.gzip.level': {
    type: 'int',
    default: '-1',
    min: 1,
    max: 9,
    alsoAllowed: -1,
    synonyms: ['compression.gzip.level'],
    doc: 'The compression level to use when the broker compresses with gzip.',
  },
  'compression.lz4.level': {
    type: 'int',
    default: '9',
    min: 1,
    max: 17,
    synonyms: ['compression.lz4.level'],
    doc: 'The lz4 encoder supports only one compression level.',
    ignored: true,
  },
  'compression.type': {
    type: 'string',
    default: 'producer',
    oneOf: ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'],
    synonyms: ['compression.type'],
    doc:
      'The compression codec with which batches are stored. The value "producer" retains the ' +
      'codec that the producer used.',
  },
  'compression.zstd.level': {
    type: 'int',
    default: '3',
    min: -131072,
    max: 22,
    synonyms: ['compression.zstd.level'],
    doc: 'The compression level to use when the broker compresses with zstd.',
  },
  'confluent.key.schema.validation': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether each key must start with the id of a schema of the subject TOPIC-key.',
  },
  'confluent.value.schema.validation': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether each value must start with the id of a schema of the subject TOPIC-value.',
  },
  'delete.retention.ms': {
    type: 'long',
    default: '86400000',
    min: 0,
    synonyms: ['log.cleaner.delete.retention.ms'],
    doc: 'How long compaction retains tombstones, so that consumers can see them.',
  },
  'errors.deadletterqueue.group.enable': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether groups may use the topic as a dead letter queue.',
  },
  'file.delete.delay.ms': {
    type: 'long',
    default: '60000',
    min: 0,
    synonyms: ['log.segment.delete.delay.ms'],
    doc: 'Segments are deleted without delay.',
    ignored: true,
  },
  'flush.messages': {
    type: 'long',
    default: '9223372036854775807',
    min: 1,
    synonyms: ['log.flush.interval.messages'],
    doc: 'The durability setting of the cluster decides when records are flushed.',
    ignored: true,
  },
  'flush.ms': {
    type: 'long',
    default: '9223372036854775807',
    min: 0,
    synonyms: ['log.flush.interval.ms', 'log.flush.scheduler.interval.ms'],
    doc: 'The durability setting of the cluster decides when records are flushed.',
    ignored: true,
  },
  'follower.replication.throttled.replicas': {
    type: 'list',
    default: '',
    throttledReplicas: true,
    doc:
      'The replicas whose replication is throttled on the follower side, as a list of ' +
      'partition:broker pairs, or * for all replicas.',
  },
  'index.interval.bytes': {
    type: 'int',
    default: '4096',
    min: 0,
    synonyms: ['log.index.interval.bytes'],
    doc: 'Klamm adds an index entry every time it writes to the log, whatever this value is.',
    ignored: true,
  },
  'klamm.autopilot.pinned': {
    type: 'boolean',
    default: 'false',
    doc:
      'If true, the autopilot moves replicas only off brokers that go away. The controller sets it ' +
      'when a user assigns replicas to brokers.',
  },
  'klamm.declared.retention': {
    type: 'string',
    default: '',
    internal: true,
    isMark: true,
    doc:
      'Set by defineTopic: the retention.ms that a definition has set, or default. A definition ' +
      'extends the retention only while the two agree.',
  },
  'klamm.expected.replicas': {
    type: 'int',
    default: '1',
    min: 1,
    synonyms: ['default.replication.factor'],
    doc:
      'Health checks report the partitions that have fewer replicas than this, and the autopilot ' +
      'adds replicas to them. Set it on a topic that is meant to have fewer than the default.',
  },
  'klamm.lost.partitions': {
    type: 'string',
    default: '',
    problemWithText: problemWithLostPartitions,
    doc:
      'The partitions that lost their last complete replica. The controller sets it, and health ' +
      'checks report it until it is deleted.',
  },
  'klamm.queue.bullmq': {
    type: 'boolean',
    default: 'false',
    doc: "Makes a job store follow BullMQ's rules. It can be set only when the topic is created.",
  },
  'klamm.queue.group': {
    type: 'string',
    default: '',
    doc:
      'The share group that consumes this topic as a queue. The partition leader deletes ' +
      'records once this group has finished processing them.',
  },
  'klamm.queue.name': {
    type: 'string',
    default: '',
    doc: "The name of the queue, if it is not the topic's because that cannot hold all characters.",
  },
  'klamm.queue.origin': {
    type: 'string',
    default: '',
    doc:
      'A job store and its schedule topic report their topic id here. Another topic that is given ' +
      'this config is a copy: it stays an ordinary topic, and its records do not run as jobs.',
  },
  'klamm.queue.store': {
    type: 'boolean',
    default: 'false',
    doc:
      'Makes each partition a job store, which keeps the state of every job. Needs ' +
      'klamm.queue.group, and cannot be turned off.',
  },
  'klamm.queue.upgraded': {
    type: 'boolean',
    default: 'false',
    doc:
      'Set by the migration of a queue, together with klamm.queue.store: the store takes over the ' +
      'state of the share group.',
  },
  'klamm.schedule.target': {
    type: 'string',
    default: '',
    isWrittenTopic: true,
    doc: 'Makes this a schedule topic, whose records move to the named topic when they are due.',
  },
  'klamm.schema.registry': {
    type: 'boolean',
    default: 'false',
    doc:
      'Marks _schemas as the topic of the built-in schema registry, which sets it. Clients then ' +
      'cannot produce to the topic or delete it.',
  },
  'leader.replication.throttled.replicas': {
    type: 'list',
    default: '',
    throttledReplicas: true,
    doc:
      'The replicas whose replication is throttled on the leader side, as a list of ' +
      'partition:broker pairs, or * for all replicas.',
  },
  'local.retention.bytes': {
    type: 'long',
    default: '-2',
    min: -2,
    synonyms: ['log.local.retention.bytes'],
    doc:
      'Size of a tiered partition on disk above which its oldest records stay only in the object ' +
      'store; -1 means no limit, and -2 the value of retention.bytes.',
  },
  'local.retention.ms': {
    type: 'long',
    default: '-2',
    min: -2,
    synonyms: ['log.local.retention.ms'],
    doc:
      'Age after which the records of a tiered topic stay only in the object store; -1 means no ' +
      'limit, and -2 the value of retention.ms.',
  },
  'max.compaction.lag.ms': {
    type: 'long',
    default: '9223372036854775807',
    min: 1,
    synonyms: ['log.cleaner.max.compaction.lag.ms'],
    doc: 'Maximum time until a record becomes eligible for compaction.',
  },
  'max.decompressed.message.bytes': {
    type: 'int',
    default: '2147483639',
    min: 1,
    max: 2147483639,
    synonyms: ['max.decompressed.message.bytes'],
    doc: 'Largest size of one record in a compressed batch, after decompression.',
  },
  'max.message.bytes': {
    type: 'int',
    default: '1048588',
    min: 0,
    synonyms: ['message.max.bytes'],
    doc: 'Largest record batch that is accepted.',
  },
  'message.timestamp.after.max.ms': {
    type: 'long',
    default: '3600000',
    min: 0,
    synonyms: ['log.message.timestamp.after.max.ms'],
    doc: "How far a record's timestamp may lie ahead of the broker's clock.",
  },
  'message.timestamp.before.max.ms': {
    type: 'long',
    default: '9223372036854775807',
    min: 0,
    synonyms: ['log.message.timestamp.before.max.ms'],
    doc: "How far a record's timestamp may lie behind the broker's clock.",
  },
  'message.timestamp.type': {
    type: 'string',
    default: 'CreateTime',
    oneOf: ['CreateTime', 'LogAppendTime'],
    synonyms: ['log.message.timestamp.type'],
    doc:
      "Whether a record's timestamp is set by the producer (CreateTime) or by the broker " +
      '(LogAppendTime).',
  },
  'min.cleanable.dirty.ratio': {
    type: 'double',
    default: '0.5',
    min: 0,
    max: 1,
    synonyms: ['log.cleaner.min.cleanable.ratio'],
    doc: 'Minimum fraction of the log that must be uncompacted before it is compacted again.',
  },
  'min.compaction.lag.ms': {
    type: 'long',
    default: '0',
    min: 0,
    synonyms: ['log.cleaner.min.compaction.lag.ms'],
    doc: 'Minimum time that a record stays uncompacted.',
  },
  'min.insync.replicas': {
    type: 'int',
    default: '1',
    min: 1,
    synonyms: ['min.insync.replicas'],
    doc:
      'Minimum number of in-sync replicas for a write with acks=all to succeed. ' +
      'A partition with fewer replicas than this needs all of them.',
  },
  preallocate: {
    type: 'boolean',
    default: 'false',
    synonyms: ['log.preallocate'],
    doc: 'In Kafka, this controls whether segment files are preallocated.',
    ignored: true,
  },
  'record.validation.enable': {
    type: 'boolean',
    default: 'true',
    synonyms: ['log.record.validation.enable'],
    doc: 'Whether the leader validates produced records. Turn it off only for trusted producers.',
  },
  'remote.copy.lag.bytes': {
    type: 'long',
    default: '-1',
    min: -1,
    synonyms: ['log.remote.copy.lag.bytes'],
    doc: 'Has no effect: records are uploaded with each restore point.',
    ignored: true,
  },
  'remote.copy.lag.ms': {
    type: 'long',
    default: '0',
    min: -1,
    synonyms: ['log.remote.copy.lag.ms'],
    doc: 'Has no effect: records are uploaded with each restore point.',
    ignored: true,
  },
  'remote.log.copy.disable': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether a tiered topic keeps new records on disk. Its older records stay readable.',
  },
  'remote.log.delete.on.disable': {
    type: 'boolean',
    default: 'false',
    doc: 'Allows turning remote.storage.enable off, which deletes the records that are not on disk.',
  },
  'remote.storage.enable': {
    type: 'boolean',
    default: 'false',
    doc: 'Whether old records are kept only in the object store of the backup (tiered storage).',
  },
  'retention.bytes': {
    type: 'long',
    default: '-1',
    synonyms: ['log.retention.bytes'],
    doc: 'Size of a partition above which its oldest records are deleted; -1 means no limit.',
  },
  'retention.ms': {
    type: 'long',
    default: '604800000',
    min: -1,
    synonyms: ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
    doc: 'Age after which records are deleted; -1 means no limit.',
  },
  'segment.bytes': {
    type: 'int',
    default: '1073741824',
    min: 1048576,
    synonyms: ['log.segment.bytes'],
    doc:
      'Compaction skips this many bytes at the end of the log, except for records that ' +
      'are older than segment.ms.',
  },
  'segment.index.bytes': {
    type: 'int',
    default: '10485760',
    min: 4,
    synonyms: ['log.index.size.max.bytes'],
    doc: 'In Kafka, this sets the size of the index file of a segment.',
    ignored: true,
  },
  'segment.jitter.ms': {
    type: 'long',
    default: '0',
    min: 0,
    synonyms: ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
    doc: 'Segments are shared by partitions and are rolled by size, not by time.',
    ignored: true,
  },
  'segment.ms': {
    type: 'long',
    default: '604800000',
    min: 1,
    synonyms: ['log.roll.ms', 'log.roll.hours'],
    doc:
      'Compaction skips a record if the record is younger than this and also lies ' +
      'within the last segment.bytes bytes of the log. The newest batch waits for another ' +
      'batch, or for max.compaction.lag.ms, or up to 14 days.',
  },
  'unclean.leader.election.enable': {
    type: 'boolean',
    default: 'false',
    synonyms: ['unclean.leader.election.enable'],
    doc:
      'Whether an out-of-sync replica may be elected leader as a last resort, even though this ' +
      'can lose data.',
  },
} as const satisfies ConfigTable
