// Brings the records of Kafka producers to `admit`.

import type { ProducedJob } from '../state/adapters.ts'
import { post } from '../state/outbox.ts'
import { otherPartitionOf } from '../state/placement.ts'
import type { Store } from '../state/store.ts'
import { levelRefusal } from './adding.ts'
import { admit } from './admission.ts'
import { copyKeptOf } from './kept-copies.ts'

/** The source of the records in the store's own log. */
export const ownLog = ''

export function addProduced(store: Store, source: string, given: ProducedJob): void {
  const produced = store.oldClients.arriving(store, source, given)
  if (produced === undefined || passOnBelowLevel(store, produced)) return
  let { job, ...record } = produced
  const tooNew = levelRefusal(store, job)?.message
  if (tooNew !== undefined) {
    job = { ...job, rules: undefined }
    record = { ...record, error: record.error ?? tooNew }
  }
  if (record.delayMs) job = { ...job, runAt: store.nowMs + record.delayMs }
  admit(store, { job, record })
}

/** Brokers before 0.5.0 know only this message, and `admit` moves no job while they may lead. */
function passOnBelowLevel(store: Store, produced: ProducedJob): boolean {
  const { has, hasState, partitionCount } = store.rules
  if (has.admission && store.meta.upgrade === undefined) return false
  const isMisplaced = (produced.partitions ?? partitionCount) < partitionCount
  const other = isMisplaced || hasState ? otherPartitionOf(store, produced.job.rules) : undefined
  if (other === undefined) return false
  copyKeptOf(store, other, produced.job.id)
  post(store, other, { kind: 'produced', produced })
  return true
}
