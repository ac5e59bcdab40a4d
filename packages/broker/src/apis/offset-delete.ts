// OffsetDelete (47, KIP-496): deletes a group's offsets for topics that it is not subscribed to.

import { errorCodes, OffsetDelete } from '@klamm/protocol'
import { emptyResponse, handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups' | 'metadata'>

export const offsetDelete = handler({
  schema: OffsetDelete,
  versions: [0, 0],
  async handle({ groups, metadata }: Needs, context, request) {
    const { groupId } = request
    const topics = request.topics.map(({ name, partitions }) => {
      const existing = metadata.image.topics.byName(name)?.partitions
      const indexes = partitions.map(({ partitionIndex }) => partitionIndex)
      return { topic: name, partitions: indexes.filter(index => existing?.[index] !== undefined) }
    })
    const reply = await groups.deleteOffsets({ groupId, topics }, context.signal)
    if (reply.error !== 'NONE') return emptyResponse(OffsetDelete, errorCodes[reply.error])
    const answers = request.topics.map(({ name, partitions }, i) => {
      const results = new Map(
        reply.topics[i]?.partitions.map(({ partition, error }) => [partition, error]),
      )
      return {
        name,
        partitions: partitions.map(({ partitionIndex }) => ({
          partitionIndex,
          errorCode: errorCodes[results.get(partitionIndex) ?? 'UNKNOWN_TOPIC_OR_PARTITION'],
        })),
      }
    })
    return { errorCode: errorCodes.NONE, throttleTimeMs: 0, topics: answers }
  },
  refuse: ({ topics }, errorCode) => ({
    ...emptyResponse(OffsetDelete, errorCode),
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }),
})
