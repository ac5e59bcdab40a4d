// ListPartitionReassignments (46, KIP-455): the reassignments in progress. Runs on the active
// controller, which has the latest state.

import {
  errorCodes,
  ListPartitionReassignments,
  type ListPartitionReassignmentsResponse,
} from '@klamm/protocol'
import { isReassigning, type TopicImage } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import { deduplicate } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>
type Topic = ListPartitionReassignmentsResponse['topics'][number]

/** A requested topic. If no partition indexes are given, all of its partitions are requested. */
interface RequestedTopic {
  readonly name: string
  readonly partitionIndexes?: readonly number[]
}

export const listPartitionReassignments = handler({
  schema: ListPartitionReassignments,
  versions: [0, 0],
  runsOn: 'controller',
  async handle({ controller }: Needs, _context, { topics: asked }) {
    const topics = await controller.run(({ image }) => {
      const named: readonly RequestedTopic[] =
        (asked && deduplicate(asked, ({ name }) => name)) ??
        image.topics.sortedNames().map(name => ({ name }))
      const reply = named.flatMap(one => reassignmentsOf(image.topics.byName(one.name), one))
      return { records: [], reply }
    })
    return { throttleTimeMs: 0, errorCode: errorCodes.NONE, errorMessage: null, topics }
  },
})

/**
 * Returns the topic's reassignments in progress. The result is empty if there are none or the topic
 * does not exist.
 */
function reassignmentsOf(
  topic: TopicImage | undefined,
  { partitionIndexes }: RequestedTopic,
): Topic[] {
  if (topic === undefined) return []
  const asked = partitionIndexes && new Set(partitionIndexes)
  const partitions = topic.partitions.flatMap((partition, partitionIndex) => {
    const isAsked = asked?.has(partitionIndex) ?? true
    if (!isAsked || !isReassigning(partition)) return []
    const { replicas, addingReplicas, removingReplicas } = partition
    return [{ partitionIndex, replicas, addingReplicas, removingReplicas }]
  })
  return partitions.length === 0 ? [] : [{ name: topic.name, partitions }]
}
