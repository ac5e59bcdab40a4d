// Determines which topics and which group `klamm explain` must observe to diagnose the given group,
// queue or topic.

import { KafkaError } from '@klamm/client'
import { QueueInspector } from '@klamm/client/internal'
import { type AnyGroup, fetchPositions, findGroup } from '../state/groups.ts'
import { queueOfGroup } from '../state/managed-topics.ts'
import { orError } from '../state/or-error.ts'
import { subscriptionOfGroup } from '../state/subscriptions.ts'
import type { ExplainKind } from './core/explanation.ts'
import { type Observer, twice } from './observer.ts'

export interface Subject {
  /** The topics whose offsets are sampled. */
  readonly topics: readonly string[]
  readonly group?: Pick<AnyGroup, 'groupId' | 'groupType'> | undefined
  readonly queue?: QueueInspector | undefined
}

const wrongNameErrorCodes = [
  'UNKNOWN_TOPIC_OR_PARTITION',
  'GROUP_ID_NOT_FOUND',
  'INVALID_TOPIC_EXCEPTION',
  'ERR_INVALID_ARGUMENT',
]

const essential = { isEssential: true }

/**
 * Finds the topics and the group that `klamm explain` must observe to diagnose `name`, which is a
 * group, queue or topic. Rejects if `name` does not exist. If the lookup fails with another Kafka
 * error, records that error in `observer` and resolves with an empty list of topics.
 */
export async function findSubject(
  observer: Observer,
  kind: ExplainKind,
  name: string,
): Promise<Subject> {
  const find = { topic: findTopic, queue: findQueue, group: findGroupTopics }[kind]
  const found = await orError(twice(() => find(observer, name)))
  if (!KafkaError.is(found)) return found
  if (wrongNameErrorCodes.includes(found.code)) throw found
  observer.couldNotCheck(`${kind} ${name}`, found, essential)
  return { topics: [] }
}

async function findTopic({ admin }: Observer, topic: string): Promise<Subject> {
  await admin.describeTopics([topic])
  return { topics: [topic] }
}

async function findQueue({ core }: Observer, name: string): Promise<Subject> {
  const queue = await QueueInspector.open(core, name)
  const topics = [queue.topic]
  return { topics, queue, group: { groupId: queue.topic, groupType: 'share' } }
}

async function findGroupTopics(observer: Observer, groupId: string): Promise<Subject> {
  const { admin } = observer
  const group = await findGroup(admin, groupId)
  if (group === undefined)
    throw new KafkaError('GROUP_ID_NOT_FOUND', `there is no group ${groupId}`)
  const queue =
    group.groupType === 'share'
      ? await queueOfGroup(observer.core, groupId)
      : (await subscriptionOfGroup(observer.core, groupId))?.queue
  if (queue !== undefined) return await findQueue(observer, queue)
  const positions = await observer.check(
    "the group's offsets",
    () => twice(() => fetchPositions(admin, group)),
    essential,
  )
  const assigned = group.members.flatMap(({ assignment = [] }) => assignment)
  const read = [...(positions ?? []), ...assigned].map(({ topic }) => topic)
  // Observe the topics in which the group has offsets or assigned partitions, because those topics
  // are really being read. Fall back to the members' subscriptions only if there are no such
  // topics, since a subscription can name a topic that does not exist.
  const topics = new Set(read.length > 0 ? read : group.members.flatMap(each => each.topics ?? []))
  return { topics: [...topics].sort(), group }
}
