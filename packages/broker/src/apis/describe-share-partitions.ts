// DescribeSharePartitions (10001, Klamm only): counts the records that a share group has not yet
// acknowledged or archived, in partitions that this broker leads. Sent by the queue client and
// `klamm queue`.

import {
  DescribeSharePartitions,
  type DescribeSharePartitionsRequest,
  type DescribeSharePartitionsResponse,
  errorCodes,
  KafkaError,
} from '@klamm/protocol'
import { type Handler, handler } from '../request/handler.ts'
import { noOutcomes } from '../share/core/recent-outcomes.ts'
import { maxDescribedSharePartitions, maxShareIdLength } from '../share/limits.ts'
import type { ShareNeeds } from './share-requests.ts'

export const describeSharePartitions: Handler<ShareNeeds, typeof DescribeSharePartitions> = handler(
  {
    schema: DescribeSharePartitions,
    versions: [0, 0],
    async handle(needs: ShareNeeds, { access }, request) {
      const { metadata, partitions: lookup, shares } = needs
      const { groupId } = request
      if (groupId === '' || groupId.length > maxShareIdLength.group) {
        throw new KafkaError(
          'INVALID_REQUEST',
          `the group id must have 1 to ${maxShareIdLength.group} characters, got ${groupId.length}`,
        )
      }
      const count = request.topics.reduce((sum, { partitions }) => sum + partitions.length, 0)
      if (count > maxDescribedSharePartitions) {
        throw new KafkaError(
          'INVALID_REQUEST',
          `a request must have at most ${maxDescribedSharePartitions} partitions, got ${count}`,
        )
      }
      const mayRead = (topicName: string) => access.may('describe', 'topic', topicName)
      // An error text can quote a record, so only users who may read the records get it.
      const showsError = (topicId: string) =>
        access.may('read', 'topic', metadata.image.topics.byId(topicId)?.name ?? '')
      const describe = async (topicId: string, partitionIndex: number) => {
        const found = await shares.describe(
          groupId,
          { topicId, partitionIndex },
          { lookup, mayRead },
        )
        if ('error' in found) return failed(partitionIndex, errorCodes[found.error])
        const finished = found.finished.map(({ first, end }) => {
          return { firstOffset: first, lastOffset: end - 1 }
        })
        const lastError = showsError(topicId) ? found.lastError : null
        return { ...found, partitionIndex, errorCode: errorCodes.NONE, finished, lastError }
      }
      const topics = request.topics.map(async ({ topicId, partitions }) => {
        const described = partitions.map(partitionIndex => describe(topicId, partitionIndex))
        return { topicId, partitions: await Promise.all(described) }
      })
      return { throttleTimeMs: 0, topics: await Promise.all(topics) }
    },
    refuse: refusal,
  },
)

function refusal(
  { topics }: DescribeSharePartitionsRequest,
  errorCode: number,
): DescribeSharePartitionsResponse {
  return {
    throttleTimeMs: 0,
    topics: topics.map(({ topicId, partitions }) => {
      return { topicId, partitions: partitions.map(index => failed(index, errorCode)) }
    }),
  }
}

function failed(partitionIndex: number, errorCode: number) {
  const offsets = { startOffset: -1, endOffset: -1, oldestWaitingTimestamp: -1, finished: [] }
  const counts = { waiting: 0, active: 0, backingOff: 0, deadLettering: 0 }
  return { partitionIndex, errorCode, ...offsets, ...counts, ...noOutcomes }
}
