// Applies metadata records to a metadata image. Creating a `MetadataDelta` is cheap, and the cost
// of replaying records is proportional to what they change.

import { assert, unreachable } from '@klamm/base'
import type { FeatureLevelRecord, MetadataRecord, ProducerIdsRecord } from '../records/records.ts'
import { AclsDelta } from './acls.ts'
import { ClusterDelta } from './cluster.ts'
import { ConfigsDelta } from './configs.ts'
import { type LogPosition, MetadataImage, type ProducerIdsImage } from './image.ts'
import { QuotasDelta } from './quotas.ts'
import { TopicsDelta } from './topics.ts'
import { UsersDelta } from './users.ts'

/**
 * Pending changes to an image. The controller has validated the records, so a record that is
 * inconsistent with the image breaks an invariant: replaying it throws InvariantError, and the
 * broker stops.
 */
export class MetadataDelta {
  readonly #image: MetadataImage
  readonly #topics: TopicsDelta
  readonly #cluster: ClusterDelta
  readonly #configs: ConfigsDelta
  readonly #quotas: QuotasDelta
  readonly #acls: AclsDelta
  readonly #users: UsersDelta
  #producerIds: ProducerIdsImage
  #features: Map<string, number> | undefined

  constructor(image: MetadataImage) {
    this.#image = image
    this.#topics = new TopicsDelta(image.topics)
    this.#cluster = new ClusterDelta(image.cluster)
    this.#configs = new ConfigsDelta(image.configs)
    this.#quotas = new QuotasDelta(image.quotas)
    this.#acls = new AclsDelta(image.acls)
    this.#users = new UsersDelta(image.users)
    this.#producerIds = image.producerIds
  }

  replay(record: MetadataRecord): void {
    switch (record.kind) {
      case 'registerBroker':
        this.#cluster.replayRegister(record)
        break
      case 'unregisterBroker':
        this.#cluster.replayUnregister(record)
        break
      case 'brokerChange':
        this.#cluster.replayChange(record)
        break
      case 'topic':
        this.#topics.replayTopic(record)
        break
      case 'removeTopic':
        this.#configs.removeResource('topic', this.#topics.replayRemoveTopic(record))
        break
      case 'partition':
        this.#topics.replayPartition(record)
        break
      case 'partitionChange':
        this.#topics.replayPartitionChange(record)
        break
      case 'partitionTier':
        this.#topics.replayPartitionTier(record)
        break
      case 'config':
        this.#configs.replay(record)
        break
      case 'clientQuota':
        this.#quotas.replay(record)
        break
      case 'acl':
      case 'removeAcl':
        this.#acls.replay(record)
        break
      case 'scramCredential':
        this.#users.replay(record)
        break
      case 'decoyKey':
        this.#users.replayDecoyKey(record.key)
        break
      case 'producerIds':
        this.#replayProducerIds(record)
        break
      case 'featureLevel':
        this.#replayFeature(record)
        break
      case 'noOp':
        break
      default:
        unreachable(record)
    }
  }

  /**
   * Returns a new image that includes all records replayed so far. `position` is the log position
   * of the last record.
   */
  apply(position: LogPosition): MetadataImage {
    assert(position.offset >= this.#image.position.offset, 'the image offset must not decrease')
    return new MetadataImage(position, {
      topics: this.#topics.apply(),
      cluster: this.#cluster.apply(),
      configs: this.#configs.apply(),
      quotas: this.#quotas.apply(),
      acls: this.#acls.apply(),
      users: this.#users.apply(),
      producerIds: this.#producerIds,
      features: this.#features ?? this.#image.features,
    })
  }

  #replayProducerIds({ brokerId, brokerEpoch, nextProducerId }: ProducerIdsRecord): void {
    const before = this.#producerIds.nextProducerId
    assert(nextProducerId >= before, 'producer ids must not be allocated twice')
    this.#producerIds = { brokerId, brokerEpoch, nextProducerId }
  }

  #replayFeature({ name, level }: FeatureLevelRecord): void {
    this.#features ??= new Map(this.#image.features)
    if (level === 0) this.#features.delete(name)
    else this.#features.set(name, level)
  }
}

/** Returns the image that results from applying the records of one Raft entry. */
export function imageAfter(
  image: MetadataImage,
  records: readonly MetadataRecord[],
  position: LogPosition,
): MetadataImage {
  const delta = new MetadataDelta(image)
  for (const record of records) delta.replay(record)
  return delta.apply(position)
}

/** Builds an image from a snapshot; `records` is the output of `toRecords`. */
export function imageFromSnapshot(
  records: Iterable<MetadataRecord>,
  position: LogPosition,
): MetadataImage {
  const delta = new MetadataDelta(MetadataImage.empty)
  for (const record of records) delta.replay(record)
  return delta.apply(position)
}
