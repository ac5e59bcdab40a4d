// The topics that store a queue.

import { deadLetterTopicOf, queueTopicConfigs } from '@klamm/protocol'
import { isTrue } from '../../config/topic-config.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import { forwardedTopics } from '../forwarding/forwarded-records.ts'

export function isStore({ configs }: MetadataImage, topic: string): boolean {
  return isTrue(configs.of('topic', topic).get(queueTopicConfigs.store))
}

export function topicsNamedAfter(queue: string): string[] {
  return [queue, deadLetterTopicOf(queue), ...forwardedTopics.map(suffix => `${queue}.${suffix}`)]
}

/** Includes a dead letter topic with another name. Not all of them need exist. */
export function topicsOfQueue({ configs }: MetadataImage, queue: string): string[] {
  const group = configs.of('topic', queue).get(queueTopicConfigs.queueGroup)?.trim() ?? queue
  const dead = configs.of('group', group).get('errors.deadletterqueue.topic.name')?.trim()
  return [...topicsNamedAfter(queue), ...(dead ? [dead] : [])]
}
