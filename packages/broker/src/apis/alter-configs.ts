// AlterConfigs (33, KIP-133): replaces a resource's configs; omitted ones revert to their defaults.
// Superseded by IncrementalAlterConfigs, but still sent by older tools and KafkaJS.

import { AlterConfigs } from '@klamm/protocol'
import type { ResourceReplacement } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import { alterResources, refuseResources } from './alter-resources.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const alterConfigs = handler({
  schema: AlterConfigs,
  versions: [0, 2],
  runsOn: 'controller',
  handle({ controller }: Needs, _context, { resources, validateOnly }) {
    return alterResources(
      resources,
      ({ resourceName, configs }, type): ResourceReplacement => {
        const values = configs.map(({ name, value }) => ({ name, value: value ?? undefined }))
        return { type, name: resourceName, configs: values }
      },
      replacements => controller.run(active => active.alterConfigs(replacements, validateOnly)),
    )
  },
  refuse: ({ resources }, errorCode) => refuseResources(resources, errorCode),
})
