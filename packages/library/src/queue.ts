// `klamm/queue`: definitions of queues and topics. The broker is loaded only when one needs it.

import { definitionOf } from '@klamm/client/internal/define'
import { topicDefinitionOf } from '@klamm/client/internal/define-topic'
import type {
  DefineQueueOptions,
  DefineTopicOptions,
  JobSchemas,
  QueueDefinition,
  TopicDefinition,
} from '@klamm/client/queue'
import { defaultClient } from '@klamm/cluster/internal/service/default-client'
import { warnUnlessJoined } from '@klamm/cluster/internal/service/join-warning'

export * from '@klamm/client/queue'
export {
  type DefaultBrokerOptions,
  defaultBroker,
  defaultClient,
} from '@klamm/cluster/internal/service/default-client'

/**
 * Defines a queue and its jobs, without any I/O. The queue is opened when it is first used.
 * An instance of a service must call `defaultBroker()` at its start, to join its cluster.
 */
export function defineQueue<
  Jobs extends Readonly<Record<string, JobSchemas>>,
  State extends JobSchemas['data'] = undefined,
  Output extends JobSchemas['data'] = undefined,
>(
  name: string,
  options: DefineQueueOptions<Jobs, State, Output>,
): QueueDefinition<Jobs, State, Output> {
  const definition = definitionOf(name, options, defaultClient)
  if (options.client === undefined) warnUnlessJoined()
  return definition
}

/**
 * Defines a topic and its events, without any I/O. The topic is created when it is first used, on
 * the cluster that `defineQueue` uses.
 */
export function defineTopic<
  Events extends Readonly<Record<string, NonNullable<JobSchemas['data']>>>,
>(name: string, options: DefineTopicOptions<Events>): TopicDefinition<Events> {
  const definition = topicDefinitionOf(name, options, defaultClient)
  if (options.client === undefined) warnUnlessJoined()
  return definition
}
