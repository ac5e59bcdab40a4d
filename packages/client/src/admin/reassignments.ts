// Starts, cancels and lists partition reassignments.

import { AlterPartitionReassignments, ListPartitionReassignments } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import type { TopicPartition } from './leaders.ts'
import { errorOf, resultsFor, throwIfFailed } from './results.ts'
import {
  type AdminCallOptions,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'

/** A partition and the brokers to move it to. */
export interface ReassignmentToMake extends TopicPartition {
  /**
   * Target replicas; the first is the preferred leader. Null cancels a reassignment in progress.
   */
  readonly replicas: readonly number[] | null
}

/** Resolves when the reassignments have started, not when they complete. */
export function alterPartitionReassignments<O extends ManyOptions>(
  core: ClientCore,
  partitions: readonly ReassignmentToMake[],
  options?: O,
): Promise<Results<O, ReassignmentToMake, TopicPartition>> {
  const nameOf = ({ topic, partition }: TopicPartition): string => `moving ${topic}-${partition}`
  return settleMany(core, partitions, options, { name: nameOf }, async (pending, deadline) => {
    const byTopic = Map.groupBy(pending, ({ topic }) => topic)
    const body = {
      timeoutMs: Math.floor(deadline.remainingMs()),
      allowReplicationFactorChange: true,
      topics: [...byTopic].map(([name, ofTopic]) => ({
        name,
        partitions: ofTopic.map(({ partition, replicas }) => {
          return { partitionIndex: partition, replicas }
        }),
      })),
    }
    const response = await deadline.send('any', AlterPartitionReassignments, body)
    throwIfFailed(response, 'moving partitions')
    return resultsFor(pending, key => {
      const { topic, partition } = key
      const answer = response.responses
        .find(({ name }) => name === topic)
        ?.partitions.find(({ partitionIndex }) => partitionIndex === partition)
      if (answer === undefined) return undefined
      const about = { topic, partition }
      const error = errorOf(answer.errorCode, answer.errorMessage, nameOf(key), about)
      return error ?? about
    })
  })
}

/** A partition whose reassignment is in progress. */
export interface OngoingReassignment extends TopicPartition {
  readonly replicas: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
}

/** Lists reassignments in progress, for the given partitions or for all. */
export function listPartitionReassignments(
  core: ClientCore,
  partitions?: readonly TopicPartition[],
  options?: AdminCallOptions,
): Promise<OngoingReassignment[]> {
  const name = 'listing reassignments'
  return settleOne(core, name, options, async ({ send, remainingMs }) => {
    const byTopic = partitions && Map.groupBy(partitions, ({ topic }) => topic)
    const topics =
      byTopic &&
      [...byTopic].map(([topic, ofTopic]) => ({
        name: topic,
        partitionIndexes: ofTopic.map(({ partition }) => partition),
      }))
    const body = { timeoutMs: Math.floor(remainingMs()), topics: topics ?? null }
    const response = await send('any', ListPartitionReassignments, body)
    throwIfFailed(response, name)
    return response.topics.flatMap(topic =>
      topic.partitions.map(({ partitionIndex, ...replicas }) => {
        return { topic: topic.name, partition: partitionIndex, ...replicas }
      }),
    )
  })
}
