// AlterShareGroupOffsets (91, KIP-932): sets start offsets of an empty share group, which is
// created if it does not exist. The delivery state of those partitions is discarded.

import {
  AlterShareGroupOffsets,
  type AlterShareGroupOffsetsRequest,
  type AlterShareGroupOffsetsResponse,
  errorCodes,
  zeroUuid,
} from '@klamm/protocol'
import type { Failure } from '../coordinator/group/core/consumer/types.ts'
import type { StartOffset } from '../coordinator/share/share-groups.ts'
import { handler } from '../request/handler.ts'
import { firstOccurrenceFilter } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'
import {
  failureOf,
  groupIdFailure,
  shareGroupsFailure,
  storeFailure,
} from './share-group-errors.ts'

type Needs = Pick<BrokerServices, 'shareGroups' | 'metadata' | 'hasCaughtUp'>

export const alterShareGroupOffsets = handler({
  schema: AlterShareGroupOffsets,
  versions: [0, 0],
  async handle(needs: Needs, { signal }, request) {
    const { groupId } = request
    const isFirst = firstOccurrenceFilter()
    const offsets: StartOffset[] = []
    const responses = request.topics.map(({ topicName, partitions }) => {
      const topic = needs.metadata.image.topics.byName(topicName)
      const topicId = topic?.id ?? zeroUuid
      const results = partitions.map(({ partitionIndex: partition, startOffset }) => {
        const failure =
          topic?.partitions[partition] === undefined
            ? unknownPartition
            : (storeFailure(needs, groupId, topicName) ??
              problemWith(startOffset, isFirst(topicName, partition)))
        if (failure === undefined) offsets.push({ topicId, partition, startOffset })
        const errorCode = errorCodes[failure?.error ?? 'NONE']
        return { partitionIndex: partition, errorCode, errorMessage: failure?.message ?? null }
      })
      return { topicName, topicId, partitions: results }
    })
    const failure =
      shareGroupsFailure(needs) ??
      groupIdFailure(groupId) ??
      (await needs.shareGroups.alterOffsets(groupId, offsets, signal).catch(failureOf))
    if (failure !== undefined) return refused(request, errorCodes[failure.error], failure.message)
    return { throttleTimeMs: 0, errorCode: errorCodes.NONE, errorMessage: null, responses }
  },
  refuse: (request, errorCode) => refused(request, errorCode),
})

const unknownPartition: Failure = {
  error: 'UNKNOWN_TOPIC_OR_PARTITION',
  message: 'The topic or partition does not exist.',
}

function problemWith(startOffset: number, isFirst: boolean): Failure | undefined {
  const error = 'INVALID_REQUEST'
  if (!isFirst) return { error, message: 'A partition must appear only once.' }
  if (startOffset >= 0) return undefined
  return { error, message: `The start offset must not be negative, got ${startOffset}.` }
}

function refused(
  { topics }: AlterShareGroupOffsetsRequest,
  errorCode: number,
  message?: string,
): AlterShareGroupOffsetsResponse {
  const responses = topics.map(({ topicName, partitions }) => ({
    topicName,
    topicId: zeroUuid,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode,
      errorMessage: null,
    })),
  }))
  return { throttleTimeMs: 0, errorCode, errorMessage: message ?? null, responses }
}
