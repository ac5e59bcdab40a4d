// The input of an assignor, with members grouped by subscription. Most groups have one or a few
// distinct subscriptions, so assignors work on subscriptions rather than on single members.

import type { Topic } from '../../context.ts'
import type { PartitionSet } from '../partitions.ts'

export interface Subscriber {
  readonly memberId: string
  /** The subscribed topics that exist, sorted by name. Members may share one array. */
  readonly topics: readonly Topic[]
  /** The member's previous target assignment. */
  readonly previous: PartitionSet
}

/**
 * Assigns each partition of the subscribed topics to one subscriber. The result includes every
 * member.
 */
export type Assignor = (subscribers: readonly Subscriber[]) => ReadonlyMap<string, PartitionSet>

/** The members that have the same subscription. */
export interface Cohort {
  readonly index: number
  readonly members: Subscriber[]
  readonly topicIds: ReadonlySet<string>
}

export interface SubscribedTopic extends Topic {
  readonly cohorts: Cohort[]
}

export function groupBySubscription(subscribers: readonly Subscriber[]): {
  readonly cohorts: readonly Cohort[]
  readonly topics: readonly SubscribedTopic[]
} {
  const cohorts = new Map<string, Cohort>()
  const topics = new Map<string, SubscribedTopic>()
  const keys = new Map<readonly Topic[], string>()
  for (const subscriber of subscribers) {
    const key = keys.get(subscriber.topics) ?? subscriber.topics.map(({ id }) => id).join()
    keys.set(subscriber.topics, key)
    let cohort = cohorts.get(key)
    if (cohort === undefined) {
      const topicIds = subscriber.topics.map(({ id }) => id)
      cohort = { index: cohorts.size, members: [], topicIds: new Set(topicIds) }
      cohorts.set(key, cohort)
      for (const topic of subscriber.topics) {
        const subscribed = topics.get(topic.id) ?? { ...topic, cohorts: [] }
        subscribed.cohorts.push(cohort)
        topics.set(topic.id, subscribed)
      }
    }
    cohort.members.push(subscriber)
  }
  return { cohorts: [...cohorts.values()], topics: [...topics.values()] }
}

export function subscriberCount({ cohorts }: SubscribedTopic): number {
  return cohorts.reduce((sum, { members }) => sum + members.length, 0)
}
