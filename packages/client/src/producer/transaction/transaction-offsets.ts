// Commits a group's offsets as part of a transaction. If the request includes a consumer's member
// id and generation, the group coordinator rejects the offsets of partitions that have moved to
// another member (KIP-447).

import { zeroUuid } from '@klamm/base'
import { TxnOffsetCommit, type TxnOffsetCommitRequest } from '@klamm/protocol'
import type { OffsetToCommit } from '../../consumer/commit/commit-request.ts'
import type { ConsumerGroupMetadata } from '../../consumer/commit/group-member.ts'
import { type Committer, committerFor } from '../../consumer/commit/group-member.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { unknownTopicMs } from '../../limits.ts'
import { retrying } from '../../network/retry.ts'
import { coordinatorMayHaveMoved, rejection, requestVersions } from './coordinator-requests.ts'
import { unknownProducer } from './core/transaction-machine.ts'
import type { TransactionDriver } from './transaction-driver.ts'

/**
 * Identifies the group whose offsets are committed: a consumer, the result of
 * `consumer.groupMetadata()`, or a group id.
 */
export type OffsetsOwner =
  { [committerFor](offsets: readonly OffsetToCommit[]): Committer } | ConsumerGroupMetadata | string

/**
 * Errors that mean the generation is outdated. The next heartbeat shows whether the member keeps
 * its partitions.
 */
const outdatedGenerationErrors: ReadonlySet<string> = new Set([
  'ILLEGAL_GENERATION',
  'STALE_MEMBER_EPOCH',
  'REBALANCE_IN_PROGRESS',
  'UNKNOWN_MEMBER_ID',
])

const nonMember = { memberId: '', generationId: -1, groupInstanceId: undefined }

/** Validates the arguments of `sendOffsets`. Throws KafkaError. */
export function committerOf(owner: OffsetsOwner, offsets: readonly OffsetToCommit[]): Committer {
  if (!Array.isArray(offsets)) throw invalid(`offsets must be an array, got ${String(offsets)}`)
  for (const each of offsets as readonly (OffsetToCommit | undefined)[]) {
    const { topic, partition = -1, offset = -1 } = each ?? {}
    const isPartition = Number.isInteger(partition) && partition >= 0 && partition < 2 ** 31
    if (typeof topic === 'string' && isPartition && Number.isSafeInteger(offset) && offset >= 0) {
      continue
    }
    const rule = 'must have a topic name, and a partition and offset that are non-negative integers'
    throw invalid(`an offset to commit ${rule}, got ${topic}-${each?.partition}: ${each?.offset}`)
  }
  if (typeof owner === 'object' && owner !== null && committerFor in owner) {
    return owner[committerFor](offsets)
  }
  const member = typeof owner === 'string' ? { ...nonMember, groupId: owner } : owner
  if (typeof member?.memberId !== 'string' || !member.groupId) {
    throw invalid(`sendOffsets needs a consumer or a group id, got '${String(owner)}'`)
  }
  return { groupId: member.groupId, isLive: false, member: async () => member }
}

/** Retries until the transaction's `signal` aborts. Rejects with KafkaError. */
export async function commitOffsets(
  driver: TransactionDriver,
  committer: Committer,
  offsets: readonly OffsetToCommit[],
  signal: AbortSignal,
): Promise<void> {
  const { env, coordinators, brokers } = driver.core
  const { groupId } = committer
  const topics = topicsOf(offsets)
  const startMs = env.clock.monotonicMs()
  let wasRejected = false
  await retrying(env, { retry: driver.backoff, signal }, async () => {
    await driver.addGroup(groupId, signal)
    if (signal.aborted) throw signal.reason
    const { transactionalId, identity, version } = driver.session
    const { producerId, producerEpoch } = identity
    const maxVersion = requestVersions[version].txnOffsetCommit
    const fixed = { transactionalId, groupId, producerId, producerEpoch }
    const brokerId = await coordinators.find('group', groupId, { signal })
    const member = await committer.member(wasRejected, signal)
    const { memberId, groupInstanceId = null, generationId: generationIdOrMemberEpoch } = member
    const body = { ...fixed, memberId, groupInstanceId, generationIdOrMemberEpoch, topics }
    const response = await brokers
      .request(brokerId, TxnOffsetCommit, body, { signal, maxVersion })
      .catch((error: unknown) => {
        if (!signal.aborted) driver.offsetCommitLost()
        coordinators.forget('group', groupId)
        throw error
      })
    if (countOf(response.topics) !== countOf(topics)) {
      throw new KafkaError(
        'ERR_PROTOCOL',
        `the offset commit response of broker ${brokerId} omits partitions of group ${groupId}`,
      )
    }
    for (const { name: topic, partitions } of response.topics) {
      for (const { partitionIndex: partition, errorCode } of partitions) {
        const action = `committing the offset of ${topic}-${partition} for group ${groupId}`
        const error = rejection(errorCode, action, transactionalId, { topic, partition })
        if (error === undefined) continue
        if (error.code === unknownProducer && !signal.aborted && driver.forgotten(identity)) {
          throw retriable(error)
        }
        if (coordinatorMayHaveMoved(error)) coordinators.forget('group', groupId)
        wasRejected =
          outdatedGenerationErrors.has(error.code) && committer.isLive && memberId !== ''
        const isOld = env.clock.monotonicMs() - startMs >= unknownTopicMs
        if (error.code === 'UNKNOWN_TOPIC_OR_PARTITION' && isOld) throw retriable(error, false)
        throw wasRejected ? retriable(error) : error
      }
    }
    if (!signal.aborted) driver.accepted(identity)
  })
}

function topicsOf(offsets: readonly OffsetToCommit[]): TxnOffsetCommitRequest['topics'] {
  return [...Map.groupBy(offsets, ({ topic }) => topic)].map(([name, ofTopic]) => ({
    name,
    topicId: zeroUuid,
    partitions: ofTopic.map(({ partition, offset, leaderEpoch = -1, metadata = '' }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: leaderEpoch,
      committedMetadata: metadata,
    })),
  }))
}

function countOf(topics: readonly { readonly partitions: readonly unknown[] }[]): number {
  return topics.reduce((sum, { partitions }) => sum + partitions.length, 0)
}

function retriable({ code, message }: KafkaError, isRetriable = true): KafkaError {
  return new KafkaError(code, message, { retriable: isRetriable })
}
