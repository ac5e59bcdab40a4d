// Decides whether a queue may use ordinary topics that have the names of its own, and converts
// them. Brokers create such a topic for a producer that starts before the queue's first opening.

import {
  declaredRetentionConfig,
  headerBytes,
  jobHeaders,
  maxJobIdBytes,
  parseJobSchedule,
  queueTopicConfigs,
} from '@klamm/protocol'
import { alterConfigs } from '../../admin/configs.ts'
import { fetchOffsets } from '../../admin/group-offsets.ts'
import { describeGroups, listGroups } from '../../admin/groups.ts'
import { type AdminCallOptions, settleOne } from '../../admin/retry-loop.ts'
import { fetchShareOffsets } from '../../admin/share-offsets.ts'
import { fetchTopicOffsets } from '../../admin/topic-offsets.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { Producer } from '../../producer/producer.ts'
import { readRanges } from '../cluster/log-reader.ts'
import {
  exists,
  type QueueContext,
  type TopicRole,
  type TopicStates,
} from '../cluster/stored-queue.ts'
import { defaultDedupMs } from '../common/limits.ts'
import type { StoredConfigs } from '../options/settings.ts'
import { deadLetterTopicConfig, topicConfigs } from './base-configs.ts'
import { isJobStore } from './upkeep.ts'

export interface Stored {
  readonly states: TopicStates
  /** An entry is undefined if its topic is missing or the user may not describe the configs. */
  readonly configs: Partial<Record<TopicRole | 'group', StoredConfigs | undefined>>
}

export interface Takeover {
  readonly roles: readonly TopicRole[]
  /** Whether the queue's own share group has consumed the topic, so that some jobs are finished. */
  readonly hasWorked: boolean
}

interface Wanted extends AdminCallOptions {
  readonly takeOver?: boolean | undefined
  /** Whether the caller creates the queue if it is missing, as a job store of Klamm's own kind. */
  readonly createsStore: boolean
}

const { queueGroup, scheduleTarget, origin } = queueTopicConfigs

/** The cluster may set these on any topic. */
const automaticConfigs = /^(klamm\.(?!queue|schedule|schema)|min\.insync\.|.*\.throttled\.)/

/** Throws if a topic may serve another purpose: its records would run as jobs. */
export async function planTakeover(
  context: QueueContext,
  stored: Stored,
  { takeOver, createsStore, signal }: Wanted,
): Promise<Takeover> {
  const { core, name, topics } = context
  const roles = foreignRoles(context, stored)
  let hasWorked = false
  for (const role of roles) {
    const [topic, configs] = [topics[role], stored.configs[role]]
    const refusal = (why: string) =>
      invalid(
        `cannot open queue ${name}: the topic ${topic} exists and does not belong to a queue${why}`,
      )
    const value = (config: string) => configs?.get(config)?.value
    if (value(origin) && !value(queueGroup) && !value(scheduleTarget) && !takeOver) {
      const advice = 'restore a backup to move a queue, or set takeOver: true to run them all'
      throw refusal(`. It is the copy of one, and includes finished and cancelled jobs; ${advice}`)
    }
    const isOwned = value(queueGroup) || value(scheduleTarget)
    const isCompacted = role !== 'later' && value('cleanup.policy') !== 'delete'
    if (!createsStore || !configs || isOwned || isCompacted || role === 'high' || role === 'low') {
      throw refusal('; choose another name')
    }
    const groups = role === 'dead' ? [] : await groupsConsuming(context, topic, { signal })
    if (role === 'normal') hasWorked = groups.includes(topic)
    if (takeOver) continue
    const advice = 'choose another name, or set takeOver: true to give it to the queue'
    if (value(declaredRetentionConfig)) throw refusal(`. defineTopic has created it; ${advice}`)
    const other = groups.find(group => group !== topics.normal)
    if (other !== undefined) throw refusal(`. The group ${other} consumes it; ${advice}`)
    const own = [...configs.values()].find(
      each => each.source === 'topic' && !automaticConfigs.test(each.name),
    )
    if (own !== undefined) throw refusal(`. It has its own ${own.name}; ${advice}`)
    const offsets = role === 'dead' ? await fetchTopicOffsets(core, topic, { signal }) : []
    if (offsets.some(({ high }) => high > 0)) throw refusal(`. It has records; ${advice}`)
  }
  return { roles, hasWorked }
}

export function foreignRoles({ topics, isKlamm }: QueueContext, stored: Stored): TopicRole[] {
  const lacks = (role: TopicRole, config: string, value: string): boolean =>
    stored.configs[role] !== undefined && stored.configs[role].get(config)?.value !== value
  const { normal, dead } = stored.states
  const main = topics.normal
  const isForeign: Partial<Record<TopicRole, boolean>> = {
    // Without its configs, a queue's topic is known by the dead letter topic.
    normal:
      isKlamm && stored.configs.normal
        ? lacks('normal', queueGroup, main)
        : exists(normal) && dead === 'missing',
    dead: lacks('dead', deadLetterTopicConfig, 'true'),
    high: isKlamm && lacks('high', queueGroup, main),
    low: isKlamm && lacks('low', queueGroup, main),
    later: isKlamm && lacks('later', scheduleTarget, main),
  }
  return (Object.keys(isForeign) as TopicRole[]).filter(role => isForeign[role])
}

async function groupsConsuming({ core }: QueueContext, topic: string, options: AdminCallOptions) {
  const found: string[] = []
  for (const { groupId, protocolType } of await listGroups(core, options)) {
    const isShare = protocolType === 'share'
    const offsets = await (isShare ? fetchShareOffsets : fetchOffsets)(core, { groupId }, options)
    const [group] = isShare ? [] : await describeGroups(core, [groupId], options)
    const isSubscribed = group?.members.some(({ topics }) => topics?.includes(topic))
    if (isSubscribed || offsets.some(each => each.topic === topic)) found.push(groupId)
  }
  return found
}

/** Call once the queue's group has its configs and its main topic exists. */
export async function takeOverTopics(
  context: QueueContext,
  { roles, hasWorked }: Takeover,
  options: AdminCallOptions,
): Promise<void> {
  const { core, name, topics } = context
  const all = topicConfigs(topics, true)
  // The retention stays, because consumers without a group cannot be detected.
  all.normal = {
    [queueGroup]: topics.normal,
    [queueTopicConfigs.store]: true,
    ...(name !== topics.normal && { [queueTopicConfigs.name]: name }),
    ...(hasWorked && { [queueTopicConfigs.upgraded]: true }),
  }
  for (const role of roles) {
    const topic = topics[role]
    const copied = role === 'later' ? await copyUnschedulable(context, []) : undefined
    const reset = copied && { 'cleanup.policy': null, 'message.timestamp.type': null }
    const configs = { ...all[role], ...reset, [origin]: null }
    await alterConfigs(core, { resources: [{ type: 'topic', name: topic, configs }] }, options)
    if (copied !== undefined) await copyUnschedulable(context, copied)
    core.env.log.warn('the queue has taken over an existing topic', { queue: name, topic })
  }
  if (!roles.includes('normal')) return
  await settleOne(core, `opening queue ${name}`, options, async () => {
    if (await isJobStore(context, options.signal)) return
    throw new KafkaError('LEADER_NOT_AVAILABLE', `the topic ${topics.normal} is no job store yet`)
  })
}

/**
 * A schedule topic ignores stored records that it would have rejected, such as those without a key.
 * They were acknowledged, so they go to the main topic. Resolves with the end offsets.
 */
async function copyUnschedulable(context: QueueContext, from: readonly number[]) {
  const { core, topics } = context
  const topic = topics.later
  await using producer = new Producer(context.openCore(), { allowAutoTopicCreation: false })
  const ends: number[] = []
  const offsets = await fetchTopicOffsets(core, topic, { isolationLevel: 'read_committed' })
  for (const { partition, low, high } of offsets) {
    const range = { start: from[partition] ?? low, end: high }
    ends[partition] = high
    if (range.start >= high) continue
    for await (const records of readRanges(core, { topic, partition }, [range])) {
      const messages = records.flatMap(({ key, value, headers, offset }) => {
        const hasId = key !== null && key.length > 0 && key.length <= maxJobIdBytes
        if (value === null || (hasId && typeof parseJobSchedule(headers) !== 'string')) return []
        // Several processes may do this at once.
        const id = [jobHeaders.id, hasId ? key : `${topic}-${partition}-${offset}`] as const
        const own = headers.map(header => [header.key, header.value] as const)
        const dedup = [jobHeaders.dedup, `${defaultDedupMs}`] as const
        return { key: headerBytes(headers, jobHeaders.key), value, headers: [id, ...own, dedup] }
      })
      if (messages.length > 0) await producer.send({ topic: topics.normal, messages })
    }
  }
  return ends
}
