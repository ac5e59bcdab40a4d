// `klamm/queue`: definitions of queues. The broker is loaded only when a definition needs one.

import { definitionOf } from '@klamm/client/internal/define'
import type { DefineQueueOptions, JobSchemas, JobsIn, QueueDefinition } from '@klamm/client/queue'
import { defaultClient } from '@klamm/cluster/internal/service/default-client'
import { joinAtStart } from '@klamm/cluster/internal/service/join-at-start'

export * from '@klamm/client/queue'
export {
  type DefaultBrokerOptions,
  defaultBroker,
  defaultClient,
} from '@klamm/cluster/internal/service/default-client'

/**
 * Defines a queue and its jobs, without any I/O. The queue is opened when it is first used. With
 * `KLAMM_BROKER_JOIN` and a data directory, a server joins its cluster once it listens.
 */
export function defineQueue<
  Jobs extends Readonly<Record<string, JobSchemas>>,
  State extends JobSchemas['data'] = undefined,
  Output extends JobSchemas['data'] = undefined,
  Replay extends 'exact' | undefined = undefined,
>(
  name: string,
  options: DefineQueueOptions<Jobs, State, Output, Replay>,
): QueueDefinition<JobsIn<Jobs, Replay>, State, Output> {
  const definition = definitionOf(name, options, defaultClient)
  if (options.client === undefined) joinAtStart()
  return definition
}
