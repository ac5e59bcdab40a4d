// Derives the share coordinator's settings and the spec of its internal topic from the static
// broker configs.

import { staticLayers } from '../../config/effective.ts'
import { numbersOf } from '../../config/topic-config.ts'
import type { TopicSpec } from '../topic-creator.ts'

type Configs = ReadonlyMap<string, string>

export function shareWriteTimeoutMs(config: Configs): number {
  return numbersOf(staticLayers(config))('share.coordinator.write.timeout.ms')
}

export function shareStateTopicSpec(config: Configs): TopicSpec {
  const number = numbersOf(staticLayers(config))
  return {
    partitionCount: number('share.coordinator.state.topic.num.partitions'),
    replicationFactor: number('share.coordinator.state.topic.replication.factor'),
    configs: new Map([
      ['cleanup.policy', 'compact'],
      ['compression.type', 'producer'],
      ['segment.bytes', `${number('share.coordinator.state.topic.segment.bytes')}`],
      ['min.insync.replicas', `${number('share.coordinator.state.topic.min.isr')}`],
      ['unclean.leader.election.enable', 'false'],
    ]),
  }
}
