// Finds the stored logs that are from before an erasure, and so would bring its records back.

import { erasuresOf } from '../../metadata/image/erasures.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import { logIdOf } from '../../partition/replica-id.ts'
import type { Catalogue } from './catalogue.ts'

/** The number of that erasure, by log id. */
export type ErasedLogs = ReadonlyMap<string, number>

export function erasedLogs(image: MetadataImage, catalogue: Catalogue): ErasedLogs {
  const erased = new Map<string, number>()
  for (const [topicId, { number }] of erasuresOf(image)) {
    for (const partitionIndex of image.topics.byId(topicId)?.partitions.keys() ?? []) {
      const id = logIdOf({ topicId, partitionIndex })
      const stored = catalogue.get(id)
      if (stored !== undefined && stored.erasure !== number) erased.set(id, number)
    }
  }
  return erased
}
