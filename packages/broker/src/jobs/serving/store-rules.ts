// Reads the settings of a store from the configs of its topic, group and dead letter topic.

import { deadLetterMs, declaredConfig, parseSettingsHead } from '@klamm/protocol/declarations'
import type { JobRate, SchedulerDefinition } from '@klamm/protocol/jobs'
import { sourceTopicOf } from '@klamm/protocol/subscriptions'
import type { BrokerLayers } from '../../config/effective.ts'
import { groupConfigs } from '../../config/group-configs.ts'
import { shareGroupConfig } from '../../config/share-group-config.ts'
import { isTrue, numberOf } from '../../config/topic-config.ts'
import { type TickAfter, ticksOf } from '../../cron/cron.ts'
import { cloneIdOf } from '../../metadata/image/cloned.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import type { Partition } from '../../partition/partition.ts'
import { never } from '../state/job.ts'
import { type Rate, rateInTurns } from '../state/rate-window.ts'
import type { SourceTopic, StoreRules } from '../state/store.ts'

/** `hasSkippedTime` turns off the default age of the history; see `Clock.skippedMs`. */
export function storeRules(
  { config, topicId, topicName, partitionIndex }: Partition,
  image: MetadataImage,
  layers: BrokerLayers,
  hasSkippedTime: boolean,
): StoreRules {
  const values = image.configs.of('group', config.queueGroup ?? '')
  const group = shareGroupConfig(values, layers)
  const number = (name: keyof typeof groupConfigs): number =>
    numberOf(values.get(name) ?? groupConfigs[name].default)
  const count = image.topics.byId(topicId)?.partitions.length ?? 1
  const part = (limit: number): number =>
    Math.floor(limit / count) + (partitionIndex < limit % count ? 1 : 0)
  const rateOf = (rate: JobRate): Rate =>
    rate.max >= count ? { ...rate, max: part(rate.max) } : rateInTurns(rate, partitionIndex, count)
  const [concurrency, groupMax] = [number('klamm.concurrency'), number('klamm.groups.rate.max')]
  const dead = image.topics.byName(group.deadLetterTopic ?? '')?.name
  const retention = dead && image.configs.of('topic', dead).get('retention.ms')
  const declared = parseSettingsHead(values.get(declaredConfig))
  return {
    attempts: group.deliveryLimit,
    backoff: group.backoff,
    lockMs: group.lockDurationMs,
    isOrdered: group.isOrdered,
    hasState: isTrue(values.get('klamm.state')),
    preventsStarvation: group.priorityTopics.length > 0,
    concurrency: concurrency && Math.max(1, part(concurrency)),
    rate: group.rateLimit && rateOf(group.rateLimit),
    groups: {
      concurrency: number('klamm.groups.concurrency'),
      rate: groupMax
        ? { max: groupMax, windowMs: number('klamm.groups.rate.window.ms') }
        : undefined,
    },
    history: {
      ms: hasSkippedTime && !values.has('klamm.history.ms') ? never : number('klamm.history.ms'),
      jobs: part(number('klamm.history.jobs')),
      bytes: part(number('klamm.history.bytes')),
    },
    deadMs: Math.min(deadLetterMs(retention, values.get(declaredConfig)) ?? never, never),
    deadLetterTopic: dead,
    maxRecordBytes: config.maxMessageBytes,
    retention: { ms: config.retentionMs, bytes: config.retentionBytes },
    partitionCount: count,
    cloneId: cloneIdOf(image, topicId),
    settingsRevision: declared?.revision ?? 0,
    source: partitionIndex === 0 ? sourceOf(image, topicName) : undefined,
  }
}

function sourceOf(image: MetadataImage, queueTopic: string): SourceTopic | undefined {
  const topic = image.topics.byName(sourceTopicOf(queueTopic) ?? '')
  if (topic === undefined) return undefined
  const leaders = topic.partitions.map(each => ({ brokerId: each.leader, epoch: each.leaderEpoch }))
  return { topic: topic.name, topicId: topic.id, leaders }
}

/** The topics and the group that `storeRules` reads. */
export function ruleSources(
  { config, topicName }: Partition,
  image: MetadataImage,
  layers: BrokerLayers,
): string[] {
  const group = config.queueGroup ?? ''
  const { deadLetterTopic = '' } = shareGroupConfig(image.configs.of('group', group), layers)
  return [topicName, group, deadLetterTopic].concat(sourceTopicOf(topicName) ?? [])
}

export function schedulerTicks(scheduler: SchedulerDefinition): TickAfter | string {
  const { pattern = '', timeZone = 'UTC', everyMs, missed } = scheduler
  if (everyMs !== undefined) return ms => (Math.floor(ms / everyMs) + 1) * everyMs
  const ticks = ticksOf({ pattern, timeZone, missed })
  if (typeof ticks !== 'string') return ticks
  return ticks.replace('header klamm.cron', 'pattern').replace('header klamm.tz', 'tz')
}
