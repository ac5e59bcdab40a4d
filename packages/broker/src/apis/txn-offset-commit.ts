// TxnOffsetCommit (28): a transactional producer adds a group's offsets to its transaction. The
// offsets take effect when the transaction's commit marker is written. v2 adds the leader epoch
// (KIP-320). v3 is the first flexible version, and identifies the group member (KIP-447). v4 adds
// TRANSACTION_ABORTABLE. With v5, the broker adds the group's partition of __consumer_offsets to
// the transaction (KIP-890). v6 adds topic ids, STALE_MEMBER_EPOCH and GROUP_ID_NOT_FOUND.

import { type ErrorName, KafkaError, TxnOffsetCommit } from '@klamm/protocol'
import { offsetsTopic } from '../coordinator/group/group-config.ts'
import { handler } from '../request/handler.ts'
import { commitResponse, commitTopics } from './commit-topics.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<
  BrokerServices,
  'groups' | 'metadata' | 'hasCaughtUp' | 'partitions' | 'transactionVerifier'
>

export const txnOffsetCommit = handler({
  schema: TxnOffsetCommit,
  versions: [0, 6],
  async handle(
    { groups, metadata, hasCaughtUp, partitions, transactionVerifier }: Needs,
    { apiVersion, signal },
    request,
  ) {
    // With stale metadata, clients would conclude that existing topics do not exist.
    if (!hasCaughtUp()) throw new KafkaError('NOT_COORDINATOR', 'the broker is loading metadata')
    const { transactionalId, groupId, producerId, producerEpoch } = request
    if (groupId === '') throw new KafkaError('INVALID_GROUP_ID', 'the group id must not be empty')
    const { partition } = partitions.find(undefined, offsetsTopic, groups.partitionFor(groupId))
    if (partition?.leader === undefined) {
      throw new KafkaError('NOT_COORDINATOR', 'this broker is not the coordinator of the group')
    }
    const producer = { producerId, producerEpoch }
    const transactionVersion = apiVersion >= 5 ? 2 : 1
    const claim = { transactionalId, ...producer, transactionVersion } as const
    // The ACL check skipped topics whose ids were unknown. Such a topic may appear in the metadata
    // while we wait for the transaction to be verified. We must not commit its offsets unchecked,
    // so we then return a retriable error, and the client's retry is checked.
    const isKnown = ({ topicId }: { readonly topicId: string }) =>
      metadata.image.topics.byId(topicId) !== undefined
    const unchecked = request.topics.filter(topic => !isKnown(topic))
    const verified = await transactionVerifier.verify(partition, claim)
    // Do not await between this check and the append. The transaction could end during the wait,
    // and offsets that are appended after its marker would stay pending.
    const isOutdated = !verified.holds() || unchecked.some(isKnown)
    const error = verified.error === 'NONE' && isOutdated ? retriable : verified.error
    if (error !== 'NONE') {
      throw new KafkaError(errorFor(error, apiVersion), 'the transaction could not be verified')
    }
    const naming = { image: metadata.image, isById: apiVersion >= 6 }
    return commitTopics(request.topics, naming, topics => {
      const commit = {
        groupId,
        generationId: request.generationIdOrMemberEpoch,
        memberId: request.memberId,
        groupInstanceId: request.groupInstanceId ?? undefined,
        retentionMs: undefined,
        knowsGroupIdNotFound: apiVersion >= 6,
        producer,
        topics,
      }
      return groups.commitOffsets(commit, signal)
    })
  },
  refuse: (request, errorCode) => commitResponse(request.topics, () => errorCode),
})

/** All clients retry after this error, without looking up the group coordinator again. */
const retriable = 'COORDINATOR_LOAD_IN_PROGRESS'

function errorFor(error: ErrorName, apiVersion: number): ErrorName {
  if (error === 'COORDINATOR_NOT_AVAILABLE' || error === 'CONCURRENT_TRANSACTIONS') return retriable
  return error === 'TRANSACTION_ABORTABLE' && apiVersion < 4 ? 'INVALID_TXN_STATE' : error
}
