// A job store is created without `Q.job-control`, which only clients before 0.4.0 need in order to
// open it. They may lack the permission to create it, so the broker does. See
// docs/internals/design/share-groups.md#queues-without-a-job-store.

import {
  controlTopicConfigs,
  deadLetterTopicOf,
  type MetadataRequest,
  queueTopicConfigs,
} from '@klamm/protocol'
import { defaultDeadLetterRetentionMs } from '@klamm/protocol/jobs'
import { replicaConfigs } from '@klamm/protocol/replica-health'
import { isTrue, numberOf } from '../config/topic-config.ts'
import { storedAutopilot } from '../metadata/autopilot/stored.ts'
import type { MetadataImage } from '../metadata/index.ts'
import type { TopicSpec } from '../metadata/topics-on-demand.ts'

const suffix = '.job-control'

/** Those clients open a queue with one request for all its topics, of which there are this many. */
const topicsOfQueue = 7

/** What to create if the missing topic `name` is the control topic that such a client needs. */
export function controlTopicFor(
  image: MetadataImage,
  { topics }: MetadataRequest,
  name: string,
): TopicSpec | undefined {
  if (!name.endsWith(suffix) || topics?.length !== topicsOfQueue) return undefined
  const queue = name.slice(0, -suffix.length)
  const [dead, events] = [deadLetterTopicOf(queue), `${queue}.job-events`]
  if (![queue, dead, events].every(own => topics.some(each => each.name === own))) return undefined
  const [sibling] = image.topics.byName(events)?.partitions ?? []
  const isStore = isTrue(image.configs.of('topic', queue).get(queueTopicConfigs.store))
  if (!isStore || sibling === undefined) return undefined
  const retention = image.configs.of('topic', dead).get('retention.ms')
  const configs = controlTopicConfigs(
    retention ? numberOf(retention) : defaultDeadLetterRetentionMs,
  )
  // The autopilot marks a topic whose replication factor was chosen, and manages the others.
  const chosen = image.configs.of('topic', events).get(replicaConfigs.expected)
  const isManaged = storedAutopilot(image).roles !== undefined
  const replicaCount = sibling.replicas.length - sibling.removingReplicas.length
  return {
    partitionCount: 2,
    replicationFactor: isManaged ? numberOf(chosen ?? '-1') : replicaCount,
    configs: new Map(Object.entries(configs).map(([key, value]) => [key, `${value}`])),
  }
}
