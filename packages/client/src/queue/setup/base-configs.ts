// The configs that the share group and the topics of every queue have, whatever its settings.

import { controlTopicConfigs, queueGroupConfigs as klamm, queueTopicConfigs } from '@klamm/protocol'
import { defaultDeadLetterRetentionMs, eventRetentionMs } from '@klamm/protocol/jobs'
import { eventRetentionBytes, maxCopyBytes } from '../common/limits.ts'
import type { QueueTopics } from '../common/topics.ts'
import type { Configs } from '../options/settings.ts'

export const deadLetterTopicConfig = 'errors.deadletterqueue.group.enable'

/** The group configs that every queue has. */
export function baseGroupConfigs(topics: QueueTopics, isKlamm: boolean): Configs {
  const kafka = {
    'share.auto.offset.reset': 'earliest',
    'share.isolation.level': 'read_committed',
    'errors.deadletterqueue.topic.name': topics.dead,
    'errors.deadletterqueue.copy.record.enable': true,
  }
  if (!isKlamm) return kafka
  // A fixed back-off is stored as an exponential back-off whose maximum equals its initial delay.
  return { ...kafka, [klamm.backoffType]: 'exponential', [klamm.backoffTopic]: topics.later }
}

/** The configs with which each topic is created. */
export function topicConfigs(
  topics: QueueTopics,
  isKlamm: boolean,
): Record<keyof QueueTopics, Configs> {
  const deleted = { 'cleanup.policy': 'delete' }
  // Unlike Klamm, Apache Kafka cannot delete records as soon as their jobs have finished, so on
  // Apache Kafka the job topics use the default retention.
  const jobs = isKlamm
    ? {
        ...deleted,
        'retention.ms': -1,
        'retention.bytes': -1,
        [queueTopicConfigs.queueGroup]: topics.normal,
      }
    : deleted
  const searchedByTime = { ...deleted, 'message.timestamp.type': 'LogAppendTime' }
  const smallSegments = isKlamm ? {} : { 'segment.bytes': eventRetentionBytes / 4 }
  return {
    high: jobs,
    normal: jobs,
    low: jobs,
    later: { [queueTopicConfigs.scheduleTarget]: topics.normal, 'max.message.bytes': maxCopyBytes },
    dead: {
      ...searchedByTime,
      [deadLetterTopicConfig]: true,
      'retention.ms': defaultDeadLetterRetentionMs,
      'max.message.bytes': maxCopyBytes,
    },
    events: {
      ...searchedByTime,
      ...smallSegments,
      'retention.ms': eventRetentionMs,
      'retention.bytes': eventRetentionBytes,
    },
    control: controlTopicConfigs(defaultDeadLetterRetentionMs),
  }
}
