// Finds the groups that read a topic, so that the diagnosis of the topic covers its consumers.

import { KafkaError } from '@klamm/client'
import { QueueInspector } from '@klamm/client/internal'
import { concurrently } from '../state/concurrently.ts'
import { describeAnyGroups, fetchPositions } from '../state/groups.ts'
import { topicsReadBy } from '../state/lag.ts'
import { findManagedTopic, holdsDueJobs } from '../state/managed-topics.ts'
import { orError } from '../state/or-error.ts'
import { readVisibility } from '../state/visibility.ts'
import { numberText } from './core/text.ts'
import { maxReaders, maxSearchedGroups } from './limits.ts'
import { type Observer, twice } from './observer.ts'
import type { Subject } from './subject.ts'

export interface Reader extends Subject {
  readonly group: NonNullable<Subject['group']>
}

const what = 'all groups that read the topic'

/** The number of groups whose offsets are requested concurrently. */
const parallelGroups = 64

/** Groups with members come first, so that a limit does not make a topic look unread. */
export async function findReaders(observer: Observer, topic: string): Promise<Reader[]> {
  const [queue, groups = []] = await Promise.all([
    observer.check('whether the topic belongs to a queue', () => findQueue(observer, topic)),
    observer.check(what, () => twice(() => findGroups(observer, topic)), { isEssential: true }),
  ])
  const others = groups.filter(({ group }) => group.groupId !== queue?.group.groupId)
  const all = queue === undefined ? others : [queue, ...others]
  if (all.length > maxReaders) {
    observer.couldNotCheck(what, `only ${maxReaders} of ${numberText(all.length)} are observed`)
  }
  return all.slice(0, maxReaders)
}

async function findQueue({ core }: Observer, topic: string): Promise<Reader | undefined> {
  const managed = await findManagedTopic(core, topic)
  if (managed?.queue === undefined || !holdsDueJobs(managed.role)) return undefined
  const queue = await QueueInspector.open(core, managed.queue)
  return { topics: [topic], queue, group: { groupId: queue.topic, groupType: 'share' } }
}

async function findGroups(observer: Observer, topic: string): Promise<Reader[]> {
  const { admin, core, signal } = observer
  const [listed, { seesAllGroups }] = await Promise.all([admin.listGroups(), readVisibility(core)])
  if (!seesAllGroups) observer.couldNotCheck(what, 'the user lacks Describe on the cluster')
  if (listed.length > maxSearchedGroups) {
    observer.couldNotCheck(what, `only ${numberText(maxSearchedGroups)} groups are searched`)
  }
  const ids = listed.slice(0, maxSearchedGroups).map(({ groupId }) => groupId)
  const described = [...(await describeAnyGroups(admin, ids)).values()]
  const found = await concurrently(described, parallelGroups, async ({ value: group, error }) => {
    const positions = group ? await orError(fetchPositions(admin, group, { signal })) : error
    if (KafkaError.is(positions)) observer.couldNotCheck(what, positions)
    else if (group && topicsReadBy({ group, positions }).includes(topic)) return [group]
    return []
  })
  return found
    .flat()
    .sort((a, b) => b.members.length - a.members.length)
    .map(group => ({ topics: [topic], group }))
}
