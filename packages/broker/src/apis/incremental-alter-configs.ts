// IncrementalAlterConfigs (44, KIP-339): sets, deletes, appends to or subtracts from configs of
// topics, brokers and groups. Runs on the active controller. Loggers are not supported.

import { IncrementalAlterConfigs, type IncrementalAlterConfigsRequest } from '@klamm/protocol'
import { configOperations } from '../metadata/config-codes.ts'
import type { ConfigChange, ConfigResourceType, ResourceChange } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import { alterResources, refuseResources } from './alter-resources.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>
type Resource = IncrementalAlterConfigsRequest['resources'][number]

export const incrementalAlterConfigs = handler({
  schema: IncrementalAlterConfigs,
  versions: [0, 1],
  runsOn: 'controller',
  handle(
    { controller }: Needs,
    _context,
    { resources, validateOnly }: IncrementalAlterConfigsRequest,
  ) {
    return alterResources(resources, changeOf, changes =>
      controller.run(active => active.incrementalAlterConfigs(changes, validateOnly)),
    )
  },
  refuse: ({ resources }, errorCode) => refuseResources(resources, errorCode),
})

/**
 * Converts a requested resource to a config change. Returns undefined if one of its operation codes
 * is unknown.
 */
function changeOf(
  { resourceName, configs }: Resource,
  type: ConfigResourceType,
): ResourceChange | undefined {
  const changes: ConfigChange[] = []
  for (const { name, configOperation, value } of configs) {
    const operation = configOperations.get(configOperation)
    if (operation === undefined) return undefined
    changes.push({ name, operation, value: value ?? undefined })
  }
  return { type, name: resourceName, changes }
}
