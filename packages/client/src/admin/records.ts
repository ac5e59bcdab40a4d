// Deletes records up to an offset, and describes the active producers of partitions.

import { DeleteRecords, DescribeProducers } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { requestLeaders, type TopicPartition } from './leaders.ts'
import { errorOf, resultsFor } from './results.ts'
import { type ManyOptions, type Results, settleMany } from './retry-loop.ts'

/** A partition, and the offset below which its records are deleted. */
export interface RecordsToDelete {
  readonly partition: number
  /** First offset to keep; -1 deletes all records up to the high watermark. */
  readonly offset: number
}

/** The argument of `Admin.deleteTopicRecords`. */
export interface DeleteTopicRecordsRequest {
  readonly topic: string
  readonly partitions: readonly RecordsToDelete[]
}

/** The result of `Admin.deleteTopicRecords` for one partition. */
export interface DeletedRecords extends TopicPartition {
  /** The new low watermark: the first offset that still exists on all replicas. */
  readonly lowWatermark: number
}

interface Key extends TopicPartition, RecordsToDelete {}

export function deleteTopicRecords<O extends ManyOptions>(
  core: ClientCore,
  { topic, partitions }: DeleteTopicRecordsRequest,
  options?: O,
): Promise<Results<O, TopicPartition & RecordsToDelete, DeletedRecords>> {
  const keys: Key[] = partitions.map(each => ({ topic, ...each }))
  const nameOf = ({ partition }: Key): string => `deleting records of ${topic}-${partition}`
  return settleMany(core, keys, options, { name: nameOf }, (pending, deadline) =>
    requestLeaders(core, pending, deadline, async (brokerId, share) => {
      const body = {
        topics: [
          {
            name: topic,
            partitions: share.map(({ partition, offset }) => {
              return { partitionIndex: partition, offset }
            }),
          },
        ],
        timeoutMs: Math.floor(deadline.remainingMs()),
      }
      const response = await deadline.send(brokerId, DeleteRecords, body)
      const answers = response.topics.flatMap(each => each.partitions)
      return resultsFor(share, key => {
        const { partition } = key
        const answer = answers.find(({ partitionIndex }) => partitionIndex === partition)
        if (answer === undefined) return undefined
        const about = { topic, partition, brokerId }
        const error = errorOf(answer.errorCode, null, nameOf(key), about)
        return error ?? { topic, partition, lowWatermark: answer.lowWatermark }
      })
    }),
  )
}

/** The state that a partition keeps about one producer. */
export interface ActiveProducer {
  readonly producerId: number
  readonly producerEpoch: number
  /** The producer's last sequence number; -1 if there is none. */
  readonly lastSequence: number
  /** In ms since the epoch; -1 if unknown. */
  readonly lastTimestamp: number
  /** Epoch of the coordinator that wrote the producer's last marker; -1 if there is none. */
  readonly coordinatorEpoch: number
  /** First offset of the producer's open transaction; -1 if there is none. */
  readonly currentTxnStartOffset: number
}

/** The result of `Admin.describeProducers` for one partition. */
export interface PartitionProducers extends TopicPartition {
  readonly producers: readonly ActiveProducer[]
}

export function describeProducers<O extends ManyOptions>(
  core: ClientCore,
  partitions: readonly TopicPartition[],
  options?: O,
): Promise<Results<O, TopicPartition, PartitionProducers>> {
  const nameOf = ({ topic, partition }: TopicPartition): string =>
    `producers of ${topic}-${partition}`
  return settleMany(core, partitions, options, { name: nameOf }, (pending, deadline) =>
    requestLeaders(core, pending, deadline, async (brokerId, share) => {
      const topics = share.map(({ topic, partition }) => {
        return { name: topic, partitionIndexes: [partition] }
      })
      const response = await deadline.send(brokerId, DescribeProducers, { topics })
      return resultsFor(share, key => {
        const { topic, partition } = key
        const answer = response.topics
          .filter(({ name }) => name === topic)
          .flatMap(each => each.partitions)
          .find(({ partitionIndex }) => partitionIndex === partition)
        if (answer === undefined) return undefined
        const about = { topic, partition, brokerId }
        const error = errorOf(answer.errorCode, answer.errorMessage, nameOf(key), about)
        return error ?? { topic, partition, producers: answer.activeProducers }
      })
    }),
  )
}
