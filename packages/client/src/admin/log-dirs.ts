// Describes brokers' log directories and moves replicas between them (KIP-113).

import { AlterReplicaLogDirs, DescribeLogDirs } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import type { KafkaError } from '../errors.ts'
import { requestBrokers } from './each-broker.ts'
import type { TopicPartition } from './leaders.ts'
import { errorOf, requestEach, resultsFor } from './results.ts'
import { type ManyOptions, type Results, settleMany } from './retry-loop.ts'

/** The size and the lag of a replica in a log directory. */
export interface ReplicaInLogDir extends TopicPartition {
  readonly sizeBytes: number
  /** Lag behind the high watermark or, for a future replica, behind the current replica. */
  readonly offsetLag: number
  /** True if the replica is being copied from another log directory of the broker. */
  readonly isFuture: boolean
}

/** A log directory, with its replicas and its free space. */
export interface LogDirDescription {
  readonly path: string
  /** Set when the directory cannot be used. */
  readonly error: KafkaError | undefined
  readonly replicas: readonly ReplicaInLogDir[]
  /** Size of the volume; -1 if the broker does not report it. */
  readonly totalBytes: number
  readonly usableBytes: number
  /** True if the directory gets no new replicas (KIP-1066), for example when its disk is full. */
  readonly isCordoned: boolean
}

/** The log directories of one broker. */
export interface BrokerLogDirs {
  readonly brokerId: number
  readonly logDirs: readonly LogDirDescription[]
}

/** The argument of `Admin.describeLogDirs`. */
export interface DescribeLogDirsQuery {
  /** Default: all brokers. */
  readonly brokerIds?: readonly number[] | undefined
  /** The partitions whose replicas to report. Default: all. */
  readonly partitions?: readonly TopicPartition[] | undefined
}

export function describeLogDirs<O extends ManyOptions>(
  core: ClientCore,
  { brokerIds, partitions }: DescribeLogDirsQuery = {},
  options?: O,
): Promise<Results<O, number, BrokerLogDirs>> {
  const byTopic = partitions && Map.groupBy(partitions, ({ topic }) => topic)
  const topics =
    byTopic === undefined ? null : [...byTopic].map(([topic, of]) => numbered(topic, of))
  const name = 'log directories'
  return requestBrokers(core, options, {
    name,
    brokerIds,
    async ask(brokerId, { send }) {
      const response = await send(brokerId, DescribeLogDirs, { topics })
      const error = errorOf(response.errorCode, null, name, { brokerId })
      const logDirs = response.results.map(result => ({
        path: result.logDir,
        error: errorOf(result.errorCode, null, result.logDir, { brokerId }),
        totalBytes: result.totalBytes,
        usableBytes: result.usableBytes,
        isCordoned: result.isCordoned,
        replicas: result.topics.flatMap(({ name: topic, partitions: replicas }) =>
          replicas.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => {
            const at = { topic, partition: partitionIndex }
            return { ...at, sizeBytes: partitionSize, offsetLag, isFuture: isFutureKey }
          }),
        ),
      }))
      return error ?? { brokerId, logDirs }
    },
  })
}

function numbered(topic: string, partitions: readonly TopicPartition[]) {
  return { topic, partitions: partitions.map(({ partition }) => partition) }
}

/** A replica and its target log directory on the same broker. */
export interface ReplicaToMove extends TopicPartition {
  readonly brokerId: number
  readonly path: string
}

/** Resolves once the moves have started; `describeLogDirs` shows their progress. */
export async function alterReplicaLogDirs<O extends ManyOptions>(
  core: ClientCore,
  replicas: readonly ReplicaToMove[],
  options?: O,
): Promise<Results<O, ReplicaToMove, ReplicaToMove>> {
  await core.metadata.refresh(options?.signal)
  const nameOf = ({ topic, partition, brokerId, path }: ReplicaToMove): string =>
    `moving ${topic}-${partition} on broker ${brokerId} to ${path}`
  return settleMany(core, replicas, options, { name: nameOf }, (pending, deadline) =>
    requestEach(
      Map.groupBy(pending, each => each.brokerId),
      async (brokerId, share) => {
        const dirs = [...Map.groupBy(share, ({ path }) => path)].map(([path, ofPath]) => ({
          path,
          topics: [...Map.groupBy(ofPath, ({ topic }) => topic)].map(([name, ofTopic]) => {
            return { name, partitions: ofTopic.map(({ partition }) => partition) }
          }),
        }))
        const response = await deadline.send(brokerId, AlterReplicaLogDirs, { dirs })
        return resultsFor(share, key => {
          const answer = response.results
            .find(({ topicName }) => topicName === key.topic)
            ?.partitions.find(({ partitionIndex }) => partitionIndex === key.partition)
          if (answer === undefined) return undefined
          return errorOf(answer.errorCode, null, nameOf(key), key) ?? key
        })
      },
    ),
  )
}
