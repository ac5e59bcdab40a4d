// IncrementalAlterConfigs (44, KIP-339): sets, deletes, appends to or subtracts from configs of
// topics, brokers and groups. Runs on the active controller. Loggers are not supported.

import { IncrementalAlterConfigs, type IncrementalAlterConfigsRequest } from '@klamm/protocol'
import { declaredConfig } from '@klamm/protocol/declarations'
import { configOperations } from '../metadata/config-codes.ts'
import type { ConfigChange, ConfigResourceType, ResourceChange } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import { alterResources, refuseResources } from './alter-resources.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller' | 'log'>
type Resource = IncrementalAlterConfigsRequest['resources'][number]

export const incrementalAlterConfigs = handler({
  schema: IncrementalAlterConfigs,
  versions: [0, 1],
  runsOn: 'controller',
  handle({ controller, log }: Needs, _context, { resources, validateOnly }) {
    return alterResources(resources, changeOf, async changes => {
      const results = await controller.run(active =>
        active.incrementalAlterConfigs(changes, validateOnly),
      )
      for (const [i, change] of changes.entries()) {
        if (!validateOnly && results[i]?.error === 'NONE') logQueueSettings(log, change)
      }
      return results
    })
  },
  refuse: ({ resources }, errorCode) => refuseResources(resources, errorCode),
})

function logQueueSettings(log: Needs['log'], { type, name, changes }: ResourceChange): void {
  const others = changes.filter(change => change.name !== declaredConfig)
  if (type !== 'group' || others.length === 0 || others.length === changes.length) return
  const configs = others.map(change => `${change.name}=${change.value ?? ''}`).join(' ')
  log.info('the settings of a queue were changed', {
    group: name,
    configs: configs.slice(0, 1_000),
  })
}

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
