// Changes and deletes the delayed jobs that wait in a job store's schedule topic, while they come
// due and other clients do the same (invariant JOB-25).
// See docs/internals/design/job-store.md#changes-by-filter.

import { Buffer } from 'node:buffer'
import { maxScheduleTimeMs } from '@klamm/protocol'
import type { JobAction, JobHeader, JobPart, NewJob } from '@klamm/protocol/jobs'
import { addedHeader } from '@klamm/protocol/jobs'
import { KafkaError } from '../../errors.ts'
import { pause } from '../../network/retry.ts'
import { deliveryMs } from '../common/limits.ts'
import { hasCode, isDenied } from '../errors/errors.ts'
import { randomId, timeOfId } from '../payloads/records.ts'
import { base64Of } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import { changeEntry, postponeEntry, removeScheduled } from './schedule.ts'
import {
  adoptionHeader,
  findScheduled,
  newJobOf,
  type ScheduledJob,
  scheduledAt,
} from './scheduled-jobs.ts'

/** A record must not come due while it is postponed, copied and deleted. Each write may be slow. */
const postponedMs = 3 * deliveryMs
/** How long the store drops further copies of a job: far longer than any client's attempt. */
const tokenMs = 3_600_000
/** The pauses while a job that has come due is on its way to the store. */
const arrivalPausesMs = [25, 100, 400, 1_600]
/** The longest pause before a record that another writer has changed is read again. */
const maxRetryMs = 100

/**
 * Moves a job into the store, where it can be changed. Call after the store did not have it, and
 * ask the store again if this resolves with true. A crash can repeat the job but not lose it.
 */
export async function adoptScheduled(store: Store, id: string): Promise<boolean> {
  const { context, operations } = store
  const job = await findScheduled(store, id)
  if (job === undefined) return await hasArrived(store, id)
  if (context.level.has('adoption')) await takeOut(store, job, 'adopted')
  else {
    await operations.run(partitionFor(store, job), { op: 'add', job: adopted(job) })
    await removeScheduled(context, store.producer(), job.scheduleKey)
  }
  return true
}

/** Resolves with false if the job has gone to the store, or another client has deleted it. */
export async function deleteScheduled(store: Store, job: ScheduledJob): Promise<boolean> {
  if (store.context.level.has('adoption'))
    return (await takeOut(store, job, 'deleted')) === 'deleted'
  return await removeScheduled(store.context, store.producer(), job.scheduleKey)
}

/**
 * Whether the store has a job with this id that may have come from the schedule topic. One that
 * was added directly since the caller's last request is not meant by its call. The header that
 * tells them apart may be missing from the record that the caller has `seen`, if 0.3.0 wrote it.
 */
export async function hasArrived(
  { context, leaders }: Store,
  id: string,
  seen?: ScheduledJob,
): Promise<boolean> {
  if (!context.level.has('adoption')) return false
  const isUnmarked = seen?.entry.headers.every(({ key }) => key !== addedHeader) === true
  const takesAny = isUnmarked || timeOfId(id) !== undefined
  const parts: JobPart[] = takesAny ? [] : ['data']
  const query = { op: 'find', ids: [id], parts } as const
  try {
    const found = await leaders.each(partition => leaders.query(partition, query))
    return found.some(
      ([job]) => job && (takesAny || job.payload?.headers?.some(([key]) => key === addedHeader)),
    )
  } catch (error) {
    if (isDenied(error)) return false
    throw error
  }
}

/**
 * Changes this very job, and no other with its id. False if it was left as it is. A promoted job
 * reaches the store like any that has come due, just after this resolves.
 */
export async function changeScheduled(
  store: Store,
  job: ScheduledJob,
  action: JobAction,
): Promise<boolean> {
  const { context, operations } = store
  if (action === 'retry') return false
  if (job.adoption !== undefined) {
    await adopt(store, job)
    return false
  }
  const change = action === 'promote' ? 'due' : 'deleted'
  const isChanged = await changeEntry(context, store.producer(), job.entry, change)
  if (!isChanged || action !== 'cancel') return isChanged
  const partition = partitionFor(store, job)
  const latest = async (): Promise<number> =>
    (await operations.run(partition, { op: 'unfinished', ids: [job.id] }))[0] ?? 0
  if ((await latest()) !== 0) return true
  // Record the cancellation in the store, for `getJob` and for those who wait for the job.
  const [, number] = await Promise.all([
    operations.run(partition, { op: 'add', job: { ...newJobOf(job), runAt: maxScheduleTimeMs } }),
    latest(),
  ])
  const selection = { states: ['delayed'], numbers: [number] } as const
  if (number !== 0) await operations.run(partition, { op: 'change', action, selection })
  return true
}

/**
 * Gets a job out of the schedule topic, and says how it has left. One whose adoption has begun is
 * never just deleted, because its copy could still reach the store.
 */
async function takeOut(
  store: Store,
  found: ScheduledJob,
  wanted: 'adopted' | 'deleted',
): Promise<'adopted' | 'deleted' | 'gone'> {
  const { context } = store
  const { env, scope, options } = context.core
  const wait = (ms: number): Promise<void> => pause(env.clock, ms, { closed: scope.signal })
  const endMs = env.clock.monotonicMs() + options.requestTimeoutMs
  for (let job: ScheduledJob | undefined = found; job !== undefined; ) {
    const deletes = wanted === 'deleted' && job.adoption === undefined
    if (deletes) {
      if (await changeEntry(context, store.producer(), job.entry, 'deleted')) return 'deleted'
    } else if (await adopt(store, job)) return 'adopted'
    await wait(1 + env.random.below(maxRetryMs))
    const next: ScheduledJob | undefined = await scheduledAt(context, job.scheduleKey)
    // Only an open transaction with its id makes the leader refuse a change of the same record.
    const isInTransaction = next?.entry.offset === job.entry.offset
    if (isInTransaction && deletes) {
      if (await removeScheduled(context, store.producer(), job.scheduleKey)) return 'deleted'
    } else if (isInTransaction && env.clock.monotonicMs() >= endMs) {
      const problem = `another job with the id ${job.id} is being added in a transaction`
      const message = `queue ${context.name}: ${problem}; try again when that has ended`
      throw new KafkaError('ERR_REQUEST_TIMEOUT', message)
    }
    job = next
  }
  for (const ms of arrivalPausesMs) {
    if (await hasArrived(store, found.id, found)) break
    await wait(ms)
  }
  return 'gone'
}

/**
 * Resolves with false, and does nothing, if the record has changed since it was read. A client that
 * joins an adoption writes the record again, because the one that it has read may be uncommitted.
 */
async function adopt(store: Store, job: ScheduledJob): Promise<boolean> {
  const { context, operations } = store
  const { clock, random } = context.core.env
  const { entry, runAt } = job
  const adoption = job.adoption ?? {
    token: randomId(random, 20),
    partition: partitionFor(store, job),
    runAt,
  }
  operations.requireRoom()
  const dueMs = Math.max(runAt, Math.ceil(clock.wallMs()) + postponedMs)
  const header = adoptionHeader(adoption)
  const offset = await postponeEntry(context, store.producer(), entry, dueMs, header)
  if (offset === undefined) return false
  const copy: NewJob = { ...adopted(job), once: [adoption.token, tokenMs] }
  const postponed = { ...job, entry: { ...entry, offset } }
  try {
    await operations.runPastLimit(adoption.partition, { op: 'add', job: copy })
  } catch (error) {
    // No client's copy would be taken, so the record must not wait for one.
    if (hasCode(error, 'ERR_INVALID_ARGUMENT', 'MESSAGE_TOO_LARGE')) {
      await postponeEntry(context, store.producer(), postponed.entry, runAt)
    }
    throw error
  }
  await deleteCopied(store, postponed)
  return true
}

/**
 * A client that has written the record since will delete it. But an open transaction with its id
 * only holds the deletion up, and leaves the record there if it aborts.
 */
async function deleteCopied(store: Store, { entry, scheduleKey }: ScheduledJob): Promise<void> {
  const { context } = store
  const { env, scope, options } = context.core
  const endMs = env.clock.monotonicMs() + options.requestTimeoutMs
  while (!(await changeEntry(context, store.producer(), entry, 'deleted'))) {
    const isThere = (await scheduledAt(context, scheduleKey))?.entry.offset === entry.offset
    if (!isThere || env.clock.monotonicMs() >= endMs) return
    await pause(env.clock, maxRetryMs, { closed: scope.signal })
  }
}

function partitionFor({ leaders }: Store, { id, rules }: ScheduledJob): number {
  return leaders.partitionOf(rules?.group ?? id)
}

/** With its time, the job gets the signals that were kept while its transaction was open. */
function adopted(job: ScheduledJob): NewJob {
  const added: JobHeader = [addedHeader, base64Of(Buffer.from(`${job.addedAt}`))]
  return { ...newJobOf(job), headers: [...(job.payload?.headers ?? []), added] }
}
