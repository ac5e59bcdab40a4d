// Derives the group coordinator's settings and the internal topics' specs from the broker configs.

import { listOf } from '../../config/definition.ts'
import { type BrokerLayers, brokerValue, staticLayers } from '../../config/effective.ts'
import { numbersOf } from '../../config/topic-config.ts'
import { maxBytesPerGroup } from '../../limits.ts'
import { auditTopic, offsetsTopic } from '../../metadata/controller/topic-names.ts'
import type { TopicSpec } from '../topic-creator.ts'
import type { AssignorName } from './core/consumer/assignors/index.ts'
import type { ConsumerGroupConfig } from './core/consumer/types.ts'
import type { GroupConfig } from './core/types.ts'

/** Retention of the audit log topic: 90 days, unless the topic's config is changed. */
const auditRetentionMs = 90 * 86_400_000
const auditMessageBytes = 1024 * 1024

export { offsetsTopic }

export function groupConfig(layers: BrokerLayers): GroupConfig {
  const number = numbersOf(layers)
  return {
    minSessionTimeoutMs: number('group.min.session.timeout.ms'),
    maxSessionTimeoutMs: number('group.max.session.timeout.ms'),
    initialRebalanceDelayMs: number('group.initial.rebalance.delay.ms'),
    maxSize: number('group.max.size'),
    maxBytes: maxBytesPerGroup,
    offsetMetadataMaxLength: number('offset.metadata.max.bytes'),
    offsetsRetentionMs: number('offsets.retention.minutes') * 60_000,
    offsetsRetentionCheckIntervalMs: number('offsets.retention.check.interval.ms'),
    commitTimeoutMs: number('offsets.commit.timeout.ms'),
    consumer: consumerGroupConfig(layers),
  }
}

/** Kafka also accepts its assignors' Java class names. */
const assignorNames: ReadonlyMap<string, AssignorName> = new Map([
  ['uniform', 'uniform'],
  ['range', 'range'],
  ['org.apache.kafka.coordinator.group.assignor.UniformAssignor', 'uniform'],
  ['org.apache.kafka.coordinator.group.assignor.RangeAssignor', 'range'],
])

function consumerGroupConfig(layers: BrokerLayers): ConsumerGroupConfig {
  const number = numbersOf(layers)
  const policy = brokerValue('group.consumer.migration.policy', layers)?.trim().toLowerCase()
  const listed = listOf(brokerValue('group.consumer.assignors', layers) ?? '')
  const [first, ...others] = listed.flatMap(name => assignorNames.get(name) ?? [])
  return {
    sessionTimeoutMs: {
      value: number('group.consumer.session.timeout.ms'),
      min: number('group.consumer.min.session.timeout.ms'),
      max: number('group.consumer.max.session.timeout.ms'),
    },
    heartbeatIntervalMs: {
      value: number('group.consumer.heartbeat.interval.ms'),
      min: number('group.consumer.min.heartbeat.interval.ms'),
      max: number('group.consumer.max.heartbeat.interval.ms'),
    },
    assignmentIntervalMs: {
      value: number('group.consumer.assignment.interval.ms'),
      min: number('group.consumer.min.assignment.interval.ms'),
      max: number('group.consumer.max.assignment.interval.ms'),
    },
    maxSize: number('group.consumer.max.size'),
    assignors: first === undefined ? ['uniform', 'range'] : [first, ...others],
    mayUpgrade: policy === 'upgrade' || policy === 'bidirectional',
    mayDowngrade: policy === 'downgrade' || policy === 'bidirectional',
  }
}

export function internalTopicSpecs(
  config: ReadonlyMap<string, string>,
): ReadonlyMap<string, TopicSpec> {
  const number = numbersOf(staticLayers(config))
  const offsets: TopicSpec = {
    partitionCount: number('offsets.topic.num.partitions'),
    replicationFactor: number('offsets.topic.replication.factor'),
    configs: new Map([
      ['cleanup.policy', 'compact'],
      ['compression.type', 'producer'],
      ['segment.bytes', `${number('offsets.topic.segment.bytes')}`],
    ]),
  }
  const audit: TopicSpec = {
    partitionCount: 1,
    replicationFactor: 3,
    // Set these configs explicitly, so that changed cluster defaults cannot block writes to the
    // audit log or shorten its retention.
    configs: new Map([
      ['retention.ms', `${auditRetentionMs}`],
      ['retention.bytes', '-1'],
      ['cleanup.policy', 'delete'],
      ['max.message.bytes', `${auditMessageBytes}`],
    ]),
  }
  return new Map([
    [offsetsTopic, offsets],
    [auditTopic, audit],
  ])
}
