// The part of a broker's monitoring report that is about one replica of a job store.

import { KafkaError } from '@klamm/protocol'
import { stuckInReplay, stuckWithoutHandler } from '@klamm/protocol/job-holds'
import { cellsOf } from '@klamm/protocol/job-statistics'
import type { JobStoreReport } from '../metrics/report.ts'
import { judgedSummaryOf } from './rules/queries.ts'
import type { Store } from './state/store.ts'
import type { StoreReplica } from './store-replica.ts'

export function reportOf({ partition, leading }: StoreReplica): JobStoreReport {
  const at = { topic: partition.topicName, partition: partition.partitionIndex }
  try {
    return leading?.leader.isReady ? { ...at, jobs: leading.leader.view(jobsOf) } : at
  } catch (error) {
    // The leader has reported the failure of its table already.
    if (error instanceof KafkaError) return at
    throw error
  }
}

/** Reads no row. Only a worker's request makes a delayed job of BullMQ waiting. */
export function hasJobsToRun({ leading }: StoreReplica): boolean {
  if (leading === undefined) return false
  const { meta, kind } = leading.leader.store
  const { waiting, active, delayed } = meta.counts
  return waiting + active > 0 || (kind.hasOwnWorkers && delayed > 0)
}

function jobsOf(store: Store): NonNullable<JobStoreReport['jobs']> {
  const { nowMs } = store
  const { oldestWaitingAt = nowMs, nextDueAt = nowMs, ...summary } = judgedSummaryOf(store)
  const { counts, retrying, isPaused, held, heldBy, outbox, totals, bytes } = summary
  const stuck = summary.stuck ?? stuckWithoutHandler([summary]) ?? stuckInReplay([summary])
  const { missed, isFull = false, notices } = summary.subscription ?? {}
  const subscription = {
    ...notices,
    missed: missed?.count ?? 0,
    missedAt: missed?.at,
    isFull,
    minLag: (store.meta.subscription?.jobs ?? 0) + (store.refusedReads?.size ?? 0),
    nowMs,
  }
  return {
    ...{ counts, retrying, isPaused, outbox, totals, bytes },
    heldBy: counts.waiting > 0 ? heldBy : undefined,
    oldestWaitingMs: Math.max(0, nowMs - oldestWaitingAt),
    overdueMs: store.kind.hasOwnWorkers ? 0 : Math.max(0, nowMs - nextDueAt),
    tooNew: summary.tooNew?.jobs ?? 0,
    workers: summary.workers.length,
    bullmq: store.kind.hasOwnWorkers,
    stuck: stuck && { reason: stuck.reason, jobs: stuck.jobs },
    overdue: summary.overdue,
    unhandled: summary.unhandled,
    // An error's message may quote a job's data, and the health port needs no login.
    held: held && {
      ...held,
      steps: held.steps.map(each => ({ ...each, error: each.error && '…' })),
    },
    heldAfterCrash: summary.heldAfterCrash,
    invalid: summary.invalid,
    deadBytes: summary.deadBytes,
    keptResultBytes: summary.keptResultBytes,
    ...(summary.subscription && { subscription }),
    byName: [...store.statistics.counted].map(([name, figures]) => [name, cellsOf(figures)]),
    deliveries: { ...store.tally },
  }
}
