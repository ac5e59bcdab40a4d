// The settings with which the schema registry creates its topic.

import { staticLayers } from '../config/effective.ts'
import { numbersOf } from '../config/topic-config.ts'
import type { TopicSpec } from '../coordinator/topic-creator.ts'
import { schemaStoreConfig } from '../metadata/controller/schema-store.ts'

export function schemasTopicSpec(config: ReadonlyMap<string, string>): TopicSpec {
  const number = numbersOf(staticLayers(config))
  return {
    partitionCount: 1,
    replicationFactor: number('offsets.topic.replication.factor'),
    configs: new Map([
      [schemaStoreConfig, 'true'],
      ['cleanup.policy', 'compact'],
      ['compression.type', 'producer'],
      // A replica that is away for longer than this would keep a deleted schema. Ten years.
      ['delete.retention.ms', '315360000000'],
      ['segment.bytes', `${number('offsets.topic.segment.bytes')}`],
      ['unclean.leader.election.enable', 'false'],
    ]),
  }
}
