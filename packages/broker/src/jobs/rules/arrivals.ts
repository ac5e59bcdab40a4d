// Adds the jobs that Kafka producers send as records.

import type { ProducedJob } from '../state/adapters.ts'
import { isOrderKey } from '../state/groups.ts'
import { isGeneratedId } from '../state/ids.ts'
import { extrasOf, groupOf } from '../state/job.ts'
import { post } from '../state/outbox.ts'
import { otherPartitionOf } from '../state/placement.ts'
import { listJob, takeSequence } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { levelRefusal, newJob } from './adding.ts'
import { cancelJob, killJob } from './endings.ts'
import { applyKept, isCancelledWithSuccessor } from './kept-changes.ts'
import { copyKeptOf } from './kept-copies.ts'
import { makeWayFor, replaceElsewhere } from './reused-ids.ts'

/** The source of the records in the store's own log. */
export const ownLog = ''

export function addProduced(store: Store, source: string, given: ProducedJob): void {
  const { kind, oldClients, nowMs } = store
  if (kind.isIdTaken(store, given.job.id)) return
  const produced = oldClients.arriving(store, source, given)
  if (produced === undefined) return
  const tooNew = levelRefusal(store, produced.job)?.message
  const { attemptsMade, timestamp, error = tooNew } = produced
  const { id, rules, dedup } = produced.job
  const isMisplaced = (produced.partitions ?? Number.POSITIVE_INFINITY) < store.rules.partitionCount
  // Producers differ in their partitioners, and a key has its state in one partition.
  const other = isMisplaced || store.rules.hasState ? otherPartitionOf(store, rules) : undefined
  if (other !== undefined) {
    copyKeptOf(store, other, id)
    post(store, other, { kind: 'produced', produced })
    return
  }
  if (!isGeneratedId(id)) {
    if (isCancelledWithSuccessor(store, produced.job)) return
    makeWayFor(store, id, dedup === 0)
    if (dedup === 0) replaceElsewhere(store, produced.job)
  }
  const job = newJob(store, tooNew ? { ...produced.job, rules: undefined } : produced.job)
  job.hasRecord = true
  job.attemptsMade = attemptsMade
  // The producer's clock may be ahead.
  job.timestamp = timestamp >= 0 ? Math.min(timestamp, nowMs) : nowMs
  // Such a job was waiting for its retry at the upgrade, and must stay ahead of those with its key.
  if (job.state === 'delayed' && isOrderKey(store, groupOf(job))) {
    takeSequence(store, job)
    extrasOf(job).holdsKey = true
  }
  listJob(store, job)
  if (error !== undefined) killJob(store, job, 'rejected', { error })
  else if (oldClients.isCancelled(store, job)) cancelJob(store, job)
  else applyKept(store, job, produced.job)
}
