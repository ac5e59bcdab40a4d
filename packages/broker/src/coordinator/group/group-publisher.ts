// Notifies the group coordinator of metadata changes, including topic deletions and config changes.

import type { MetadataChanges, MetadataImage } from '../../metadata/index.ts'
import type { MetadataPublisher } from '../../metadata/publisher.ts'
import type { GroupConfig } from './core/types.ts'
import type { GroupService } from './group-service.ts'

export interface GroupPublisherOptions {
  readonly groups: GroupService
  readonly configOf: (image: MetadataImage) => GroupConfig
}

export class GroupPublisher implements MetadataPublisher {
  readonly name = 'groups'
  readonly #options: GroupPublisherOptions

  constructor(options: GroupPublisherOptions) {
    this.#options = options
  }

  publish(changes: MetadataChanges): void {
    const { topics, configs, after } = changes
    const { groups, configOf } = this.#options
    if (configs.some(({ type }) => type === 'broker')) groups.configure(configOf(after))
    const deleted = topics.flatMap(({ before, after }) =>
      before !== undefined && after === undefined ? [{ name: before.name, id: before.id }] : [],
    )
    if (deleted.length > 0) groups.topicsDeleted(deleted)
    groups.runtime.metadataChanged(changes)
  }
}
