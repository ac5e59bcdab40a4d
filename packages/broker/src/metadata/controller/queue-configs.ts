// Validates the topic and group configs that set up queues and dead-letter topics.

import { excerpt, listOf } from '../../config/definition.ts'
import { brokerValue, topicValue } from '../../config/effective.ts'
import { isTrue, nameOf } from '../../config/topic-config.ts'
import { replicaMarks } from '../autopilot/topic-policy.ts'
import { storeRoleOf } from '../store-topics.ts'
import { configDefinition } from './config-schema.ts'
import { type ControllerState, layersOf, refused } from './state.ts'
import { isInternalTopic, problemWithTopicName } from './topic-names.ts'
import type { ConfigResource, ItemResult } from './types.ts'

type Values = ReadonlyMap<string, string>

/** Maximum priority levels of a queue. Each level is a topic that every consumer fetches from. */
const maxPriorityTopics = 10
const concurrencyConfig = 'klamm.concurrency'

/**
 * Validates the queue configs of a topic or group against each other. `values` are its configs
 * after the change; each value has already been validated on its own.
 */
export function problemWithQueueConfigs(
  state: ControllerState,
  resource: ConfigResource,
  values: Values,
): ItemResult | undefined {
  const before = state.image.configs.of(resource.type, resource.name)
  for (const [name, value] of values) {
    if (before.get(name) === value) continue
    const problem = problemWithChange(state, resource, name, value)
    if (problem !== undefined) return refused('INVALID_CONFIG', problem)
  }
  const conflict =
    resource.type === 'topic'
      ? (topicConflict(state, resource.name, values) ??
        storeConflict(state, before, values) ??
        upgradeConflict(state, resource.name, before, values))
      : (groupConflict(values) ?? concurrencyConflict(state, resource.name, before, values))
  return conflict === undefined ? undefined : refused('INVALID_CONFIG', conflict)
}

function problemWithChange(
  state: ControllerState,
  { type, name: resourceName }: ConfigResource,
  name: string,
  value: string,
): string | undefined {
  if (replicaMarks.includes(name)) return undefined
  if (name.startsWith('klamm.') && type === 'topic' && isInternalTopic(resourceName)) {
    return `${name} cannot be set on the internal topic ${resourceName}`
  }
  const topic = nameOf(value)
  if (topic === undefined || !configDefinition(type, name)?.isWrittenTopic) return undefined
  if (problemWithTopicName(topic) !== undefined || topic.startsWith('__')) {
    return `${name} must be a valid topic name that does not start with __, got ${excerpt(value)}`
  }
  if (name !== 'errors.deadletterqueue.topic.name') return undefined
  const prefixName = 'errors.deadletterqueue.topic.name.prefix'
  const prefix = brokerValue(prefixName, layersOf(state))?.trim() ?? ''
  if (topic.startsWith(prefix)) return undefined
  return `${name} must start with '${prefix}' (the broker config ${prefixName}), got ${topic}`
}

function topicConflict(state: ControllerState, topic: string, values: Values): string | undefined {
  const target = nameOf(values.get('klamm.schedule.target'))
  if (target === undefined) return undefined
  if (target === topic) return `klamm.schedule.target must name another topic, got ${target}`
  const text = (name: string) => topicValue(name, values, layersOf(state))?.trim()
  const [policy, timestampType] = [text('cleanup.policy'), text('message.timestamp.type')]
  if (policy !== 'compact') {
    return (
      'klamm.schedule.target needs cleanup.policy=compact, because retention would otherwise ' +
      `delete scheduled records; got ${policy}`
    )
  }
  if (timestampType === 'LogAppendTime') return undefined
  return `klamm.schedule.target needs message.timestamp.type=LogAppendTime, got ${timestampType}`
}

function storeConflict(state: ControllerState, before: Values, values: Values): string | undefined {
  const [store, group] = ['klamm.queue.store', 'klamm.queue.group']
  if (!isTrue(values.get(store))) {
    if (!isTrue(before.get(store))) return undefined
    return `${store} cannot be turned off, because finished jobs would run again; delete the queue`
  }
  if (nameOf(values.get(group)) === undefined) return `${store} needs ${group}`
  if (nameOf(values.get('klamm.schedule.target')) !== undefined) {
    return `${store} cannot be combined with klamm.schedule.target`
  }
  const policy = topicValue('cleanup.policy', values, layersOf(state))?.trim()
  if (policy === 'delete') return undefined
  return `${store} needs cleanup.policy=delete, because compaction would remove jobs; got ${policy}`
}

/** Without the share group's state, a store would run the finished jobs in its log again. */
function upgradeConflict(
  state: ControllerState,
  topic: string,
  before: Values,
  values: Values,
): string | undefined {
  const [store, upgraded, group] = [
    'klamm.queue.store',
    'klamm.queue.upgraded',
    'klamm.queue.group',
  ]
  const exists = state.image.topics.byName(topic) !== undefined
  const bullmq = 'klamm.queue.bullmq'
  if (isTrue(values.get(bullmq)) && !isTrue(values.get(store))) return `${bullmq} needs ${store}`
  if (exists && isTrue(values.get(bullmq)) !== isTrue(before.get(bullmq))) {
    return `${bullmq} can be set only when the topic is created`
  }
  const isUpgrade = exists && isTrue(values.get(store)) && !isTrue(before.get(store))
  // The records of a topic that was no queue all become jobs.
  const wasOrdinary = nameOf(before.get(group)) === undefined
  if (isUpgrade && wasOrdinary) return undefined
  if (isUpgrade && !isTrue(values.get(upgraded))) {
    return `${store} cannot be turned on for an existing topic; run klamm queue upgrade ${topic}`
  }
  if (isUpgrade || isTrue(before.get(upgraded))) {
    const isSameGroup = nameOf(values.get(group)) === nameOf(before.get(group))
    if (isSameGroup && isTrue(values.get(upgraded))) return undefined
    return `${group} and ${upgraded} of an upgraded queue cannot be changed`
  }
  return isTrue(values.get(upgraded)) && !isTrue(values.get(store))
    ? `${upgraded} needs ${store}`
    : undefined
}

/** A value that is stored already must not keep the queue's other configs from changing. */
function concurrencyConflict(
  { image }: ControllerState,
  group: string,
  before: Values,
  values: Values,
): string | undefined {
  if (values.get(concurrencyConfig) === before.get(concurrencyConfig)) return undefined
  if (storeRoleOf(image, group, group) !== 'store') return undefined
  return problemWithConcurrency(values, image.topics.byName(group)?.partitions.length ?? 1)
}

/** Each partition of a store runs at least one job, so a lower limit would be exceeded. */
export function problemWithConcurrency(group: Values, partitions: number): string | undefined {
  const limit = Number(group.get(concurrencyConfig) ?? 0)
  if (limit === 0 || limit >= partitions) return undefined
  return (
    `the queue's concurrency of ${limit} cannot be divided among ${partitions} partitions; ` +
    `it must be at least their number (the group config ${concurrencyConfig})`
  )
}

function groupConflict(values: Values): string | undefined {
  if (isTrue(values.get('klamm.state')) && !isTrue(values.get('klamm.ordered'))) {
    return 'klamm.state needs klamm.ordered, because the jobs of a key must change its state in turn'
  }
  const topics = listOf(values.get('klamm.priority.topics') ?? '')
  if (topics.length === 0) return undefined
  if (isTrue(values.get('klamm.ordered'))) {
    return (
      'klamm.ordered cannot be combined with klamm.priority.topics, because order is guaranteed ' +
      'only within a single topic'
    )
  }
  const valid = new Set(topics.filter(topic => problemWithTopicName(topic) === undefined))
  if (valid.size === topics.length && valid.size <= maxPriorityTopics) return undefined
  const got = excerpt(topics.join(','))
  return (
    `klamm.priority.topics must be a list of at most ${maxPriorityTopics} valid, ` +
    `distinct topic names, got ${got}`
  )
}
