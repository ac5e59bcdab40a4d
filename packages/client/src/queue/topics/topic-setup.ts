// Creates the topic of a definition, or compares it with the definition's settings. The only change
// to an existing topic is a longer retention, so the order in which instances start is irrelevant.

import { declaredRetentionConfig, queueTopicConfigs } from '@klamm/protocol'
import { alterConfigs } from '../../admin/configs.ts'
import { describeFeatures } from '../../admin/features.ts'
import { settleOne } from '../../admin/retry-loop.ts'
import { createTopics } from '../../admin/topics.ts'
import type { ClientCore } from '../../core.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { exists, readableConfigs, statesOf } from '../cluster/stored-queue.ts'
import { eventsSuffix } from '../common/topics.ts'
import type { TopicSettings } from '../definitions/events.ts'
import type { StoredConfigs } from '../options/settings.ts'

/** How long a publisher waits for the controller to change the retention. */
const alterMs = 10_000

export async function setUpTopic(
  core: ClientCore,
  topic: string,
  wanted: TopicSettings,
): Promise<void> {
  const { own, events } = await readStates(core, topic, wanted)
  if (own === 'denied') {
    const message = `not authorized to read or write the topic ${topic}`
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', message, { topic })
  }
  for (const warning of wanted.warnings ?? []) core.env.log.warn(warning, { topic })
  if (own === 'missing') return await create(core, topic, wanted)
  const [configs] = await readableConfigs(core, [{ type: 'topic', name: topic }])
  const { queueGroup, scheduleTarget } = queueTopicConfigs
  if (exists(events) || configs?.get(queueGroup)?.value || configs?.get(scheduleTarget)?.value) {
    throw invalid(`cannot use ${topic} as a topic: a queue has that name; choose another name`)
  }
  const warn = (setting: string, problem: string | undefined): void => {
    if (problem) core.env.log.warn(`${setting} could not be applied: ${problem}`, { topic })
  }
  if ((wanted.partitions ?? 0) > own.length) {
    const problem = `the topic has ${own.length}, and adding some would break the order of keys`
    warn('partitions', `${problem}; use admin.createPartitions while no events are waiting`)
  }
  if (wanted.retentionMs !== undefined)
    warn('retention', await extendRetention(core, topic, wanted.retentionMs, configs))
}

/** A broker may not know of a new topic yet, so an unknown one is retried briefly. */
function readStates(core: ClientCore, topic: string, { create }: TopicSettings) {
  const names = { own: topic, events: `${topic}${eventsSuffix}` }
  return settleOne(core, `opening topic ${topic}`, undefined, async () => {
    const states = await statesOf(core, topic, names, undefined, `describing topic ${topic}`)
    if (states.own !== 'missing' || create !== false) return states
    const message = `the topic ${topic} does not exist, and its definition has create: false`
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message, { topic })
  })
}

async function create(core: ClientCore, topic: string, wanted: TopicSettings): Promise<void> {
  const { retentionMs, partitions: numPartitions, replicationFactor } = wanted
  // Apache Kafka would reject the mark.
  const isMarked = (await describeFeatures(core)).some(({ name }) => name === 'klamm.version')
  const configs = {
    ...(retentionMs !== undefined && { 'retention.ms': retentionMs }),
    ...(isMarked && { [declaredRetentionConfig]: retentionMs ?? 'default' }),
  }
  const topics = [{ topic, numPartitions, replicationFactor, configs }]
  await createTopics(core, { topics, ifNotExists: true })
}

/** Resolves with the reason if the topic keeps another retention. */
async function extendRetention(
  core: ClientCore,
  topic: string,
  wantedMs: number,
  stored: StoredConfigs | undefined,
): Promise<string | undefined> {
  if (stored === undefined) return 'not authorized to read the configs of the topic'
  const { value, source } = stored.get('retention.ms') ?? {}
  if (Number(value) === wantedMs) return undefined
  const command = `klamm config set topic ${topic} retention.ms=${wantedMs}`
  const kept = (reason: string): string => `${reason}; to replace its ${value} ms, run ${command}`
  const declared = stored.get(declaredRetentionConfig)?.value
  if (!declared) return kept('the topic is not marked as created by a definition')
  if (declared !== (source === 'topic' ? value : 'default')) return kept('an operator has set it')
  if (Number(value) === -1 || (wantedMs !== -1 && wantedMs < Number(value)))
    return kept('a definition never shortens it')
  const configs = { 'retention.ms': wantedMs, [declaredRetentionConfig]: wantedMs }
  const resources = [{ type: 'topic', name: topic, configs }] as const
  try {
    await alterConfigs(core, { resources }, { timeoutMs: alterMs })
  } catch (error) {
    return kept((error as Error).message)
  }
  core.env.log.info('extended the retention of a topic', { topic, from: value, to: wantedMs })
  return undefined
}
