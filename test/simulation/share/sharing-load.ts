// Share consumers of the topic that the other programs write, compact and truncate.
//
// SHR-4 a record is not delivered again after a client has received the confirmation that it is
// finished
// SHR-8 a record is finished only if a handler has accepted or rejected it, or it is obsolete

import type { Admin } from '@klamm/client'
import { demand } from '../violation.ts'
import { placeKey } from './lock-checker.ts'
import type { Consumers, ShareContext } from './share-load.ts'
import { shareMachines } from './share-options.ts'
import { Sharing } from './sharing.ts'

export async function prepareSharing(admin: Admin, context: ShareContext): Promise<Consumers> {
  const { share, ghost, checkers, stored, locks, topic, topicId, groupId, partitionCount } = context
  const configs = { 'share.auto.offset.reset': 'earliest' }
  await admin.alterConfigs({ resources: [{ type: 'group', name: groupId, configs }] })
  const decided = new Set<string>()
  /** By record: the number of lock events when its acknowledgement was first confirmed. */
  const confirmedAt = new Map<string, number>()
  const onConfirmed = (key: string): void => {
    if (!confirmedAt.has(key)) confirmedAt.set(key, locks.events.length)
    ghost.onPromise?.('ack')
  }
  const options = {
    ghost: { decided, onConfirmed },
    checkers,
    groupId,
    topic,
    topicId,
    lockMs: share.lockMs,
  }
  const partitions = Array.from({ length: partitionCount }, (_, partition) => partition)

  const unfinished = (): string | undefined => {
    for (const partition of partitions) {
      const { startOffset } = stored.of(topicId, partition)
      const end = checkers.committedEnd(topicId, partition)
      if (startOffset < end)
        return `${topic}-${partition} is finished up to ${startOffset} of ${end}`
    }
    return undefined
  }

  const checkHistory = (): void => {
    const explained = new Set<string>()
    for (const [i, event] of locks.events.entries()) {
      const key = placeKey(event)
      const isDelivery = event.type === 'deliver'
      if (!isDelivery && decided.has(key)) explained.add(key)
      if (!isDelivery) continue
      demand('SHR-4', i < (confirmedAt.get(key) ?? Number.POSITIVE_INFINITY), () => {
        return `${key} was delivered at ${event.atMs}, after its acknowledgement was confirmed`
      })
    }
    for (const partition of partitions) {
      for (let offset = 0; offset < stored.of(topicId, partition).startOffset; offset++) {
        const key = placeKey({ topic, partition, offset })
        const hasReason =
          explained.has(key) || checkers.isNeedless(topicId, partition, offset, offset + 1)
        demand('SHR-8', hasReason, () => `${key} is finished, but no handler has finished it`)
      }
    }
  }

  return {
    rule: 'SHR-4',
    writers: [],
    consumers: shareMachines(share).consumers.map(name =>
      context.machine(name, process => new Sharing(process, options)),
    ),
    unfinished: async () => unfinished(),
    checkHistory,
  }
}
