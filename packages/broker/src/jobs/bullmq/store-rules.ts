// The settings in which a BullMQ queue differs from others.

import { groupConfigs } from '../../config/group-configs.ts'
import { numberOf } from '../../config/topic-config.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import type { Partition } from '../../partition/partition.ts'
import { never } from '../state/job.ts'
import type { StoreRules } from '../state/store.ts'

/** BullMQ keeps finished jobs until their options say otherwise, or an operator sets a limit. */
export function bullmqRules(
  rules: StoreRules,
  { config }: Partition,
  image: MetadataImage,
): StoreRules {
  const values = image.configs.of('group', config.queueGroup ?? '')
  const limit = (name: keyof typeof groupConfigs): number =>
    values.has(name) ? numberOf(values.get(name) ?? groupConfigs[name].default) : never
  const history = {
    ms: limit('klamm.history.ms'),
    jobs: limit('klamm.history.jobs'),
    bytes: limit('klamm.history.bytes'),
  }
  return { ...rules, history, deadMs: never, deadLetterTopic: undefined }
}
