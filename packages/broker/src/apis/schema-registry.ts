// SchemaRegistry (10013, Klamm only): a request to the REST API, which a broker forwards to the
// leader of `_schemas`. Inter-broker only.

import { KafkaError, SchemaRegistry } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'schemaRegistry'>

export const schemaRegistry = handler({
  schema: SchemaRegistry,
  versions: [0, 0],
  allowedCallers: 'peer',
  handle({ schemaRegistry: registry }: Needs, { signal }, request) {
    if (registry === undefined) throw new KafkaError('INVALID_CONFIG', 'the schema registry is off')
    return registry.answer(request, signal)
  },
})
