// The formats in which a definition reads its queue. There are no leaders and no producer here, so
// nothing can be sent.

import type { ClientCore } from '../core.ts'
import type { QueueCode } from '../define/deploy-link.ts'
import { jsonData, outputSerdeOver, serdeOf } from '../define/serdes.ts'
import { escapedTopicOf, isPlainName, topicsOf } from '../queue/common/topics.ts'
import { definedSerde } from '../queue/definitions/defined-serdes.ts'
import { definedOf } from '../queue/definitions/definitions.ts'
import { Payloads } from '../queue/payloads/records.ts'
import { JobFormat } from '../queue/store/job-format.ts'
import type { Store } from '../queue/store/store.ts'
import type { QueueReference } from '../queue/types/flow-types.ts'

export type DryStore = Pick<Store, 'context' | 'format'>

export function dryStoreOf(core: ClientCore, code: QueueCode, topic: string): DryStore {
  const { name, defined } = code.target
  const { state } = code.values
  const [serde, topics] = [definedSerde(name, defined)?.serde, topicsOf(topic)]
  const stateSerde = state && serdeOf(serde, () => state.schema)
  const parts = {
    data: new Payloads('data', topic, serdeOf(code.data ?? serde ?? jsonData)),
    results: new Payloads('result', topics.events, serdeOf(serde)),
    output: new Payloads('output value', `${topic}.output`, outputSerdeOver(serde)),
    stepValues: serde && new Payloads('step value', `${topic}.steps`, serde),
    state: stateSerde && new Payloads('state', `${topic}.state`, stateSerde),
  }
  const isOrdered = defined.hasState || defined.options.ordered
  const order = { isOrdered, isExpected: isOrdered === true, isDeclared: isOrdered === true }
  const { version } = defined.options
  return {
    context: { core, openCore: () => core, name, topics, isKlamm: true, version },
    format: new JobFormat(parts, topic, order),
  }
}

export function resultsOf(queue: QueueReference): Payloads<unknown> {
  const name = typeof queue === 'string' ? queue : queue.name
  const { events } = topicsOf(isPlainName(name) ? name : escapedTopicOf(name))
  return new Payloads('result', events, serdeOf(definedSerde(name, definedOf(queue))?.serde))
}
