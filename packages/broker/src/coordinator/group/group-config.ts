// Derives the group coordinator's settings and the internal topics' specs from the broker configs.

import { type BrokerLayers, brokerValue, staticLayers } from '../../config/effective.ts'
import { numberOf } from '../../config/topic-config.ts'
import { maxBytesPerGroup } from '../../limits.ts'
import { auditTopic } from '../../metadata/index.ts'
import type { TopicSpec } from '../topic-creator.ts'
import type { GroupConfig } from './core/types.ts'

/** 90 days, unless the topic's config is changed. */
const auditRetentionMs = 90 * 86_400_000
const auditMessageBytes = 1024 * 1024

export const offsetsTopic = '__consumer_offsets'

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
    // Set explicitly, so that changing cluster defaults cannot block or shorten the audit log.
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

function numbersOf(layers: BrokerLayers): (name: string) => number {
  return name => numberOf(brokerValue(name, layers) ?? '')
}
