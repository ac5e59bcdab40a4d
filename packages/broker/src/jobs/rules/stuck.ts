// Decides whether the waiting jobs of a store are stuck: they will not start until somebody acts
// (docs/internals/design/job-store.md#statistics). The verdict comes from the rows, so nobody has
// to watch the queue for it.

import {
  evidentlyStuck,
  firstStuck,
  type Stuck,
  type StuckReason,
  stuckAfterMs,
} from '@klamm/protocol/job-holds'
import type { JobAttempt, StoreSummary } from '@klamm/protocol/jobs'
import { groupHeldBy } from '../state/groups.ts'
import { groupOf, type Job, listedJob, versionOf } from '../state/job.ts'
import { detailKey, kinds } from '../state/keys.ts'
import { type Listing, listed } from '../state/listing.ts'
import { longestRunMs, readStatisticsHead, type StatisticsHead } from '../state/statistics.ts'
import { isRetrying, stepRowsOf } from '../state/step-rows.ts'
import type { Group, Store } from '../state/store.ts'
import { connectedVersion } from '../state/versions.ts'
import { digits, quoted } from '../table/core/key-parts.ts'
import { hasClaimable } from './claiming.ts'
import { heldWithoutInstance } from './crash-holds.ts'

/** How many rows of each list a verdict reads. */
const maxRead = 1_000

/** A job is overdue after this many times the longest run of its name, and `stuckAfterMs`. */
const overdueFactor = 2

/** How much longer than its last failed attempt a retry must run to count as going well. */
const retryMarginMs = 60_000

export function judge(
  store: Store,
  summary: StoreSummary,
): Pick<StoreSummary, 'stuck' | 'overdue'> {
  const head = readStatisticsHead(store)
  const active = firstJobs(store, { state: 'active' }, maxRead)
  // Without statistics, nothing tells a job that hangs from one that is always slow.
  const overdue = head === undefined ? [] : active.filter(job => isOverdue(store, head, job))
  const isStill = head !== undefined && isLongAgo(store, Math.max(head.claimedMs, head.since))
  // Unless the store is still, the jobs that were not read may have started since.
  const count = isStill && overdue.length === active.length ? summary.counts.active : overdue.length
  const reason = isStill && !isAllDeclined(store, summary) ? stillReason(summary, count) : undefined
  const stuck = stuckOf(store, summary, reason, () => stuckGroups(store, active, overdue))
  return { stuck, overdue: count || undefined }
}

function stuckOf(
  store: Store,
  summary: StoreSummary,
  reason: StuckReason | undefined,
  groups: () => Stuck[],
): Stuck | undefined {
  const { oldestWaitingAt = store.nowMs } = summary
  const jobs = dueJobs(store)
  const evident = withJobId(store, evidentlyStuck(summary, jobs))
  if (evident !== undefined && evident.reason !== 'version') return evident
  const { needSpace } = store.workers
  if (needSpace.size > 0) return { reason: 'full_disk', jobs: needSpace.size }
  const held = heldWithoutInstance(store)
  if (held > 0) return { reason: 'quorum', jobs: held }
  if (jobs === 0 || !isLongAgo(store, oldestWaitingAt)) return evident
  return reason === undefined ? (evident ?? firstStuck(groups())) : { reason, jobs }
}

/** The other jobs pass one that is too new, so it soon is among the oldest. */
function withJobId(store: Store, stuck: Stuck | undefined): Stuck | undefined {
  if (stuck?.reason !== 'version') return stuck
  const version = connectedVersion(store)
  const job = firstJobs(store, { state: 'waiting' }, 100).find(each => versionOf(each) > version)
  return { ...stuck, jobId: job?.id }
}

function isOverdue(store: Store, head: StatisticsHead, { number, name, startedAt }: Job): boolean {
  const { nowMs, workers } = store
  if (!isLongAgo(store, workers.reportedAt.get(number) ?? startedAt)) return false
  return nowMs - startedAt >= overdueFactor * longestRunMs(head, name, nowMs)
}

/** Whether the workers have declined all jobs that could start; see `unhandled` and `held`. */
function isAllDeclined(store: Store, { heldBy }: StoreSummary): boolean {
  if (store.meta.declined === undefined || heldBy !== undefined) return false
  return [...store.workers.byId.values()].every(
    each => !each.hasCalled || each.isDisconnected || !hasClaimable(store, each.version, each),
  )
}

/** For a store in which no job has been claimed for a long time. */
function stillReason({ heldBy, counts }: StoreSummary, overdue: number): StuckReason | undefined {
  if (heldBy === 'outbox') return 'outbox'
  if (heldBy !== undefined && heldBy !== 'concurrency') return undefined
  if (counts.active === 0) return 'unclaimed'
  return overdue === counts.active ? 'hanging' : undefined
}

/** Only a worker's request makes a delayed job of BullMQ waiting. */
function dueJobs({ kind, meta, rows, nowMs }: Store): number {
  let due = 0
  const firstLate = kinds.delayed + digits(nowMs + 1)
  if (kind.hasOwnWorkers) rows.tree.scan(kinds.delayed, firstLate, () => ++due < maxRead)
  return meta.counts.waiting + due
}

function stuckGroups(store: Store, active: readonly Job[], overdue: readonly Job[]): Stuck[] {
  const { meta, rows, rules } = store
  const found: Stuck[] = []
  const check = (name: string, reason: StuckReason, holds: (group: Group) => boolean): void => {
    const group = name === '' ? undefined : rows.read<Group>(kinds.group + quoted(name))
    if (group === undefined || group.waiting === 0 || !holds(group)) return
    const [next] = firstJobs(store, { state: 'waiting', group: name }, 1)
    if (next && isLongAgo(store, next.at)) found.push({ reason, jobs: group.waiting, group: name })
  }
  const overdueCounts = new Map<string, number>()
  for (const name of overdue.map(groupOf)) {
    overdueCounts.set(name, (overdueCounts.get(name) ?? 0) + 1)
  }
  for (const [name, count] of overdueCounts) {
    check(name, 'group_hanging', group => {
      const heldBy = groupHeldBy(store, group)
      return count === group.active && (heldBy === 'order' || heldBy === 'concurrency')
    })
  }
  if (rules.isOrdered) {
    const delayed = meta.retrying > 0 ? firstJobs(store, { state: 'delayed' }, maxRead) : []
    const suspended = meta.retryingSteps ? firstJobs(store, { state: 'suspended' }, maxRead) : []
    const holders = [...delayed, ...suspended].filter(each => each.extras?.holdsKey)
    for (const job of [...active, ...holders]) {
      const isFailing = job.state !== 'suspended' && hasFailedForLong(store, job)
      if (isFailing || hasStepFailedForLong(store, job))
        check(groupOf(job), 'group_failing', () => true)
    }
  }
  // Among very many groups, a paused one is found because its jobs become the oldest.
  const oldest = firstJobs(store, { state: 'waiting' }, 1).map(groupOf)
  const paused = rows.under(kinds.group, maxRead).filter(([, row]) => row.includes('"isPaused"'))
  for (const name of new Set([...oldest, ...paused.map(([key]) => JSON.parse(key.slice(1)))])) {
    check(name, 'group_paused', group => group.rules?.isPaused === true)
  }
  return found
}

/** Whether the failures since its last success began long ago, and nothing hints at their end. */
function hasFailedForLong(store: Store, { number, state, startedAt, attemptsMade }: Job): boolean {
  const isRunning = state === 'active'
  if (attemptsMade < (isRunning ? 2 : 1)) return false
  const kept = store.rows.under(detailKey(number, 'attempt'))
  const [first, last] = [kept.at(-attemptsMade), kept.at(-1)].map(
    row => row && (JSON.parse(row[1]) as JobAttempt),
  )
  const failedAfterMs = last === undefined ? 0 : last.endedAt - last.startedAt
  if (isRunning && store.nowMs - startedAt > failedAfterMs + retryMarginMs) return false
  // It has failed more often than a job remembers.
  return first === undefined || isLongAgo(store, first.endedAt)
}

function hasStepFailedForLong(store: Store, job: Job): boolean {
  if (job.extras?.retriesStep === undefined) return false
  return stepRowsOf(store, job).some(step => {
    const { attemptsMade = 0, errors = [] } = step
    const first = errors.at(-attemptsMade)
    return isRetrying(step) && (first === undefined || isLongAgo(store, first.at))
  })
}

function firstJobs(store: Store, listing: Listing, limit: number): Job[] {
  return listed(store, listing, limit).map(({ number }) => listedJob(store, number))
}

function isLongAgo({ nowMs }: Store, at: number): boolean {
  return nowMs - at >= stuckAfterMs
}
