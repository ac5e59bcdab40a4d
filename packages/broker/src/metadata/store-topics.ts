// Tells which topics belong to a queue that is a job store.

import { isTrue, nameOf } from '../config/topic-config.ts'
import type { MetadataImage } from './index.ts'

/**
 * Whether a store keeps the state of the topic's jobs in place of the share group: because the
 * topic is that store, or is its `.high` or `.low`.
 */
export function storeRoleOf(
  { configs }: Pick<MetadataImage, 'configs'>,
  groupId: string,
  topic: string,
): 'store' | 'priority' | undefined {
  const isOwn = (name: string): boolean =>
    nameOf(configs.of('topic', name).get('klamm.queue.group')) === groupId
  const isStore = (name: string): boolean =>
    isOwn(name) && isTrue(configs.of('topic', name).get('klamm.queue.store'))
  if (!isOwn(topic)) return undefined
  if (isStore(topic)) return 'store'
  return isStore(topic.replace(/\.(high|low)$/, '')) ? 'priority' : undefined
}
