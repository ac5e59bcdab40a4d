// Reads a BullMQ job's relations to others: its children, and its scheduler.

import { type ChildSet, childSets, type StoredScheduler } from '@klamm/protocol/bullmq'
import type { Job } from '../../state/job.ts'
import { childSetKeys, detailKey, kinds } from '../../state/keys.ts'
import type { Store } from '../../state/store.ts'
import { quoted } from '../../table/core/key-parts.ts'
import { storedFieldsOf } from './fields.ts'

/** With `key`, BullMQ's key of a child, this is the key of its row. */
export function childrenPrefix({ number }: Job, set: ChildSet, key?: string): string {
  return detailKey(number, 'child', childSetKeys[set] + (key === undefined ? '' : quoted(key)))
}

export function childCount(job: Job, set?: ChildSet): number {
  const counts = storedFieldsOf(job)?.children
  if (counts === undefined) return 0
  return set === undefined ? childSets.reduce((sum, each) => sum + counts[each], 0) : counts[set]
}

export function readScheduler({ rows }: Store, id: string): StoredScheduler | undefined {
  return rows.read<StoredScheduler>(kinds.bullmqScheduler + quoted(id))
}

/** Removing such a job would end its scheduler. */
export function isPendingIteration(store: Store, job: Job): boolean {
  const id = storedFieldsOf(job)?.schedulerId
  return id !== undefined && readScheduler(store, id)?.jobId === job.id
}
