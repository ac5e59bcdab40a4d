// Computes the start offset and the lag (KIP-1226) of share partitions from their stored state and
// the offsets of their logs.

import { nameOf } from '../../config/topic-config.ts'
import type { MetadataImage, TopicImage } from '../../metadata/index.ts'
import { storeRoleOf } from '../../metadata/store-topics.ts'
import { initialState, type PartitionState } from './core/types.ts'
import { earliest, grouped, type LogOffsets, latest } from './log-offsets.ts'
import type { ShareGroups } from './share-groups.ts'

/**
 * The start offset, leader epoch and lag of one share partition. A field is -1 if its value is
 * unknown.
 */
export interface PartitionLag {
  readonly startOffset: number
  readonly leaderEpoch: number
  /**
   * The number of offsets between the start offset and the high watermark that are not yet
   * acknowledged or archived.
   */
  readonly lag: number
}

export interface LagSources {
  readonly shareGroups: ShareGroups
  readonly logOffsets: LogOffsets
  readonly image: MetadataImage
}

/**
 * Returns a share group's lag by topic and partition, for the topics that `isWanted` accepts.
 *
 * The result covers the topics for which the group has start offsets. If the group's
 * share.auto.offset.reset is `earliest`, the result also covers the group's queue topics, even if
 * the group has never consumed from them.
 */
export async function shareLags(
  { shareGroups, logOffsets, image }: LagSources,
  groupId: string,
  isWanted: (topic: string) => boolean,
  signal: AbortSignal,
): Promise<Map<TopicImage, PartitionLag[]>> {
  const stored = grouped(await shareGroups.storedStates(groupId, signal), ({ topicId }) => topicId)
  const { offsetReset, priorityTopics } = shareGroups.configOf(groupId)
  // Find the topics that serve as this group's queues. Their records count as lag even before the
  // first consumer joins. A queue topic has its config `klamm.queue.group` set to the group id. The
  // topic must also be named after the group, or be listed in the group config
  // `klamm.priority.topics`.
  const queueTopics = [groupId, ...priorityTopics]
    .filter(name => offsetReset === 'earliest' || storeRoleOf(image, groupId, name) !== undefined)
    .filter(name => nameOf(image.configs.of('topic', name).get('klamm.queue.group')) === groupId)
    .map(name => image.topics.byName(name))
  const topics = [
    ...new Set([...[...stored.keys()].map(id => image.topics.byId(id)), ...queueTopics]),
  ]
    .filter(topic => topic !== undefined)
    .filter(({ name }) => isWanted(name))
  const states = topics.flatMap(({ id: topicId, partitions }) => {
    const known = new Map(stored.get(topicId)?.map(state => [state.partition, state]))
    return partitions.map(
      (_, partition) => known.get(partition) ?? { ...initialState, topicId, partition },
    )
  })
  const options = { isReadCommitted: false, signal }
  const [starts, logStarts, ends] = await Promise.all([
    logOffsets.startOffsets(states, signal),
    logOffsets.at(states, () => earliest, options),
    logOffsets.at(states, () => latest, options),
  ])
  const lagAt = async (state: PartitionState, i: number): Promise<PartitionLag> => {
    const role = storeRoleOf(image, groupId, image.topics.byId(state.topicId)?.name ?? '')
    if (role === undefined) return lagOf(state, starts[i], logStarts[i], ends[i])
    // A priority topic's records are deleted once the store has them.
    if (role === 'priority')
      return lagOf({ ...state, finishedCount: 0 }, logStarts[i], logStarts[i], ends[i])
    const lag = (await logOffsets.storeLag(state, signal)) ?? -1
    return { startOffset: ends[i] ?? -1, leaderEpoch: state.leaderEpoch, lag }
  }
  const lags = await Promise.all(states.map(lagAt))
  return new Map(topics.map(topic => [topic, lags.splice(0, topic.partitions.length)]))
}

function lagOf(
  { leaderEpoch, finishedCount }: PartitionState,
  start: number | undefined,
  logStart = 0,
  end: number | undefined = undefined,
): PartitionLag {
  if (start === undefined) return { startOffset: -1, leaderEpoch, lag: -1 }
  const startOffset = Math.max(start, logStart)
  if (end === undefined) return { startOffset, leaderEpoch, lag: -1 }
  const lag = Math.max(0, Math.min(end - start - finishedCount, end - startOffset))
  return { startOffset, leaderEpoch, lag }
}
