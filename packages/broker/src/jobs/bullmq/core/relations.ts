// Reads what ties a BullMQ job to others: its children, and its scheduler.

import { type ChildSet, childSets, type StoredScheduler } from '@klamm/protocol/bullmq'
import type { Job } from '../../state/job.ts'
import { detailKey, quoted } from '../../state/keys.ts'
import type { Store } from '../../state/store.ts'
import { own } from './lists.ts'

/** With `key`, BullMQ's key of a child, this is the key of its row. */
export function childrenPrefix({ number }: Job, set: ChildSet, key?: string): string {
  return detailKey(number, 'child', childSets.indexOf(set) + (key === undefined ? '' : quoted(key)))
}

export function childCount(job: Job, set?: ChildSet): number {
  const counts = job.extras?.bullmq?.children
  if (counts === undefined) return 0
  return set === undefined ? childSets.reduce((sum, each) => sum + counts[each], 0) : counts[set]
}

export function readScheduler({ rows }: Store, id: string): StoredScheduler | undefined {
  return rows.read<StoredScheduler>(own.scheduler + quoted(id))
}

/** Removing such a job would end its scheduler. */
export function isPendingIteration(store: Store, job: Job): boolean {
  const id = job.extras?.bullmq?.schedulerId
  return id !== undefined && readScheduler(store, id)?.jobId === job.id
}
