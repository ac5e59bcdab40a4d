// What a job store and the leader of its `Q.later` must agree on.

import { isTrue, nameOf } from '../../config/topic-config.ts'
import type { MetadataImage } from './image.ts'

/** How long a request waits for jobs to reach the store. */
export const maxInboxWaitMs = 2_000

/** Whether the topic is the `Q.later` of a job store that takes jobs before they are due. */
export function isInbox(image: MetadataImage, topic: string): boolean {
  const queue = nameOf(image.configs.of('topic', topic).get('klamm.schedule.target'))
  if (queue === undefined || topic !== `${queue}.later`) return false
  return isTrue(image.configs.of('topic', queue).get('klamm.queue.store'))
}
