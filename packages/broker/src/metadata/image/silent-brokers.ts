// The brokers that were fenced because they fell silent, without closing their connections: their
// machine or its network is lost, as opposed to their process. They are stored beside the
// demotions, in the config `silent`.

import type { ConfigRecord } from '../records/records.ts'
import { demotionsResource } from './demotions.ts'
import type { MetadataImage } from './image.ts'

/** It applies while the broker is fenced, and has not registered again. */
type Entry = readonly [brokerId: number, brokerEpoch: number]

const name = 'silent'

function entriesOf({ configs, cluster }: MetadataImage): Entry[] {
  const text = configs.of('broker', demotionsResource).get(name)
  const stored: Entry[] = text === undefined ? [] : JSON.parse(text)
  return stored.filter(
    ([id, epoch]) => cluster.broker(id)?.epoch === epoch && !cluster.isUnfenced(id),
  )
}

export function silentBrokers(image: MetadataImage): number[] {
  return entriesOf(image).map(([id]) => id)
}

/** Goes with each fencing, so that an earlier silence is not taken for the cause of this one. */
export function silenceRecords(image: MetadataImage, added: readonly Entry[]): ConfigRecord[] {
  const entries = [...entriesOf(image), ...added]
  const value = entries.length === 0 ? undefined : JSON.stringify(entries)
  if (value === image.configs.of('broker', demotionsResource).get(name)) return []
  return [{ kind: 'config', resourceType: 'broker', resourceName: demotionsResource, name, value }]
}
