// Brings the records of Kafka producers to `admit`.

import type { ProducedJob } from '../state/adapters.ts'
import type { Arrival } from '../state/arrival.ts'
import { readFact, writeFact } from '../state/id-facts.ts'
import { post } from '../state/outbox.ts'
import { otherPartitionOf } from '../state/placement.ts'
import type { Store } from '../state/store.ts'
import { admit } from './admission.ts'
import { copyKeptOf } from './kept-copies.ts'
import { currentRun, lastTickMs, makesRoomForRun, watchRun } from './missed-runs.ts'

/** The source of the records in the store's own log. */
export const ownLog = ''

export function addProduced(store: Store, source: string, given: ProducedJob): void {
  const produced = store.otherTopics.arriving(store, source, given)
  if (produced === undefined || passOnDuringUpgrade(store, produced)) return
  const { job: unscheduled, run, ...record } = produced
  const job = record.delayMs ? { ...unscheduled, runAt: store.nowMs + record.delayMs } : unscheduled
  if (run === undefined) admit(store, { job, record })
  else admitRun(store, run, { job, record })
}

function admitRun(
  store: Store,
  { schedule, missed }: NonNullable<ProducedJob['run']>,
  arrival: Arrival,
): void {
  const last = currentRun(store, schedule, readFact(store, 'tick', schedule) ?? 0)
  const job = makesRoomForRun(store, schedule, missed, last) ? admit(store, arrival) : undefined
  if (job === undefined) return
  writeFact(store, 'tick', schedule, job.number, store.nowMs + lastTickMs)
  watchRun(store, schedule, missed, job.number)
}

/** `admit` moves no job while a queue is migrated. */
function passOnDuringUpgrade(store: Store, produced: ProducedJob): boolean {
  const { hasState, partitionCount } = store.rules
  if (store.meta.upgrade === undefined) return false
  const isMisplaced = (produced.partitions ?? partitionCount) < partitionCount
  const other = isMisplaced || hasState ? otherPartitionOf(store, produced.job.rules) : undefined
  if (other === undefined) return false
  copyKeptOf(store, other, produced.job.id)
  post(store, other, { kind: 'produced', produced })
  return true
}
