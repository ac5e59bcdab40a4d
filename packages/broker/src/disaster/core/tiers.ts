// The tiers with which a recovered cluster starts. The survivor's metadata may be older than an
// offload, and the backup drops the records that it believes a leader has deleted or replaced.

import { isTrue } from '../../config/topic-config.ts'
import type { MetadataImage, MetadataRecord, Tier, TopicImage } from '../../metadata/index.ts'
import type { Survivor } from './survivor.ts'

const enable = 'remote.storage.enable'

export function isTiered({ configs }: MetadataImage, { name }: TopicImage): boolean {
  return isTrue(configs.of('topic', name).get(enable))
}

/** `backedUp` is the metadata of the newest restore point, if the operator has named the backup. */
export function tierRecords(
  survivor: Survivor,
  backedUp: MetadataImage | undefined,
): MetadataRecord[] {
  const { image } = survivor.disk
  const later = backedUp && backedUp.position.offset > image.position.offset ? backedUp : undefined
  const records: MetadataRecord[] = []
  for (const topic of image.topics.values()) {
    const newer = later?.topics.byId(topic.id)
    const source = later && newer && isTiered(later, newer) ? later : image
    if (!isTiered(source, topic)) continue
    if (!isTiered(image, topic)) {
      const resource = { resourceType: 'topic', resourceName: topic.name } as const
      records.push({ kind: 'config', ...resource, name: enable, value: 'true' })
    }
    for (const [partitionIndex, own] of topic.partitions.entries()) {
      const known = source.topics.partition(topic.id, partitionIndex)?.tier
      const tier = reaching(known, survivor.logOf(topic, partitionIndex)?.startOffset ?? 0)
      if (tier === own.tier) continue
      records.push({ kind: 'partitionTier', topicId: topic.id, partitionIndex, tier })
    }
  }
  return records
}

/**
 * A follower takes its leader's start before it may have read the offload. If the records were
 * deleted instead, the first retention check learns that from the backup.
 */
function reaching(tier: Tier | undefined, localStart: number): Tier | undefined {
  if (localStart <= (tier?.endOffset ?? 0)) return tier
  return { startOffset: tier?.startOffset ?? 0, endOffset: localStart, lastEpoch: -1 }
}
