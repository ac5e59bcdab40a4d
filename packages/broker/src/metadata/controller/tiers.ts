// Tiered topics (KIP-405): which configs they may have, and how their tiers change.

import { listOf } from '../../config/definition.ts'
import { topicValue } from '../../config/effective.ts'
import { isTrue, nameOf, numberOf } from '../../config/topic-config.ts'
import type { MetadataImage } from '../image/image.ts'
import type { ConfigRecord, PartitionTierRecord, Tier } from '../records/records.ts'
import { type ControllerState, layersOf, refused } from './state.ts'
import { isInternalTopic } from './topic-names.ts'
import type { ItemResult, Outcome } from './types.ts'

type Values = ReadonlyMap<string, string>

const enable = 'remote.storage.enable'

/** A leader's request to raise the offsets of its partition's tier to at least those of `tier`. */
export interface TierChange {
  readonly topicId: string
  readonly partitionIndex: number
  readonly leaderEpoch: number
  readonly tier: Tier
}

/** Ignores the changes of former leaders, and of topics that are no longer tiered. */
export function advanceTiers(
  image: MetadataImage,
  changes: readonly TierChange[],
): Outcome<undefined> {
  const records: PartitionTierRecord[] = []
  for (const { topicId, partitionIndex, leaderEpoch, tier: wanted } of changes) {
    const topic = image.topics.byId(topicId)
    const partition = topic?.partitions[partitionIndex]
    if (topic === undefined || partition?.leaderEpoch !== leaderEpoch) continue
    if (!isTrue(image.configs.of('topic', topic.name).get(enable))) continue
    const { tier: before } = partition
    const startOffset = Math.max(wanted.startOffset, before?.startOffset ?? 0)
    const { endOffset, lastEpoch } =
      wanted.endOffset > (before?.endOffset ?? -1) ? wanted : (before ?? wanted)
    if (startOffset === before?.startOffset && endOffset === before.endOffset) continue
    const tier = { startOffset, endOffset, lastEpoch }
    records.push({ kind: 'partitionTier', topicId, partitionIndex, tier })
  }
  return { records, reply: undefined }
}

/** Removes the tiers of the topics for which `configs` turn tiering off. */
export function removedTiers(
  { topics }: MetadataImage,
  configs: readonly ConfigRecord[],
): PartitionTierRecord[] {
  return configs.flatMap(({ resourceType, resourceName, name, value }) => {
    const isTurnedOff = resourceType === 'topic' && name === enable && !isTrue(value)
    const topic = isTurnedOff ? topics.byName(resourceName) : undefined
    if (topic === undefined) return []
    return [...topic.partitions.entries()]
      .filter(([, { tier }]) => tier !== undefined)
      .map(([partitionIndex]) => {
        return { kind: 'partitionTier', topicId: topic.id, partitionIndex, tier: undefined }
      })
  })
}

/** `values` are the topic's configs after a change; each has been validated on its own. */
export function problemWithTierConfigs(
  state: ControllerState,
  topic: string,
  values: Values,
): ItemResult | undefined {
  const wasTiered = isTrue(state.image.configs.of('topic', topic).get(enable))
  let problem: string | undefined
  if (isTrue(values.get(enable))) {
    problem = (wasTiered ? undefined : clusterProblem(state)) ?? topicProblem(state, topic, values)
  } else if (wasTiered && !isTrue(values.get('remote.log.delete.on.disable'))) {
    problem =
      `turning ${enable} off deletes the records that only the object store has: confirm that ` +
      'with remote.log.delete.on.disable=true, or keep them readable with ' +
      'remote.log.copy.disable=true instead'
  }
  return problem === undefined ? undefined : refused('INVALID_CONFIG', problem)
}

function clusterProblem({ options }: ControllerState): string | undefined {
  if (options.hasObjectStore) return undefined
  return `${enable} needs an object store: start the brokers with the "backup" option`
}

function topicProblem(state: ControllerState, topic: string, values: Values): string | undefined {
  const text = (name: string): string => topicValue(name, values, layersOf(state)) ?? ''
  if (isInternalTopic(topic)) return `${enable} cannot be set on the internal topic ${topic}`
  if (nameOf(values.get('klamm.queue.group')) !== undefined) {
    return `${enable} cannot be set on the topic of a queue, which deletes its own records`
  }
  const policy = text('cleanup.policy')
  if (listOf(policy).includes('compact')) {
    return `${enable} cannot be combined with compaction, got cleanup.policy=${policy}`
  }
  for (const name of ['retention.ms', 'retention.bytes']) {
    const [local, total] = [numberOf(text(`local.${name}`)), numberOf(text(name))]
    if (total < 0 || local === -2 || (local >= 0 && local <= total)) continue
    return `local.${name} must not exceed ${name} (${total}), got ${local}`
  }
  return undefined
}
