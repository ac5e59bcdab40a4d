// Notifies the group coordinator of leadership changes in __consumer_offsets, topic deletions and
// config changes.

import type { MetadataChanges, MetadataImage } from '../../metadata/index.ts'
import type { MetadataPublisher } from '../../metadata/publisher.ts'
import type { Partition } from '../../partition/partition.ts'
import { PartitionShardLog } from '../runtime/partition-shard-log.ts'
import type { GroupConfig } from './core/types.ts'
import { offsetsTopic } from './group-config.ts'
import type { GroupService } from './group-service.ts'

export interface GroupPublisherOptions {
  readonly groups: GroupService
  readonly wallMs: () => number
  readonly configOf: (image: MetadataImage) => GroupConfig
}

export class GroupPublisher implements MetadataPublisher {
  readonly name = 'groups'
  readonly #options: GroupPublisherOptions

  constructor(options: GroupPublisherOptions) {
    this.#options = options
  }

  leadershipChanged(partition: Partition, leads: boolean): void {
    if (partition.topicName !== offsetsTopic) return
    const { groups, wallMs } = this.#options
    const { leader, partitionIndex } = partition
    if (!leads || leader === undefined) {
      groups.resigned(partitionIndex)
      return
    }
    const log = new PartitionShardLog(partition, leader, wallMs)
    groups.elected(partitionIndex, log)
  }

  publish({ topics, configs, after }: MetadataChanges): void {
    const { groups, configOf } = this.#options
    if (configs.some(({ type }) => type === 'broker')) groups.configure(configOf(after))
    const deleted = topics.flatMap(({ before, after }) =>
      before !== undefined && after === undefined ? [{ name: before.name, id: before.id }] : [],
    )
    if (deleted.length > 0) groups.topicsDeleted(deleted)
  }
}
