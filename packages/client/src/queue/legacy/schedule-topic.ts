// The delayed jobs that wait in the schedule topic of a job store, below `klamm.version` 6.

import { maxScheduleTimeMs } from '@klamm/protocol'
import { type JobAction, jobLimits } from '@klamm/protocol/jobs'
import { numbersIn, type Selection } from '../backend/selector.ts'
import { describeSchedule } from '../cluster/describe-schedule.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import type { ScheduleFilter, ScheduleTopic } from '../store/schedule-topic.ts'
import type { Store } from '../store/store.ts'
import { removeScheduled, settledEnd } from './schedule.ts'
import {
  adoptScheduled,
  changeScheduled,
  deleteScheduled,
  hasArrived,
} from './scheduled-changes.ts'
import { findScheduled, listScheduled, newJobOf } from './scheduled-jobs.ts'

export function scheduleTopicOf(store: Store): ScheduleTopic | undefined {
  return store.context.level.has('inbox') ? undefined : new ScheduledJobs(store)
}

export async function countScheduled(context: QueueContext): ReturnType<ScheduleTopic['count']> {
  const { count, cronCount, nextDueMs } = await describeSchedule(context, 'waiting', {})
  return { jobs: count - cronCount, nextDueAt: cronCount < count ? nextDueMs : undefined }
}

class ScheduledJobs implements ScheduleTopic {
  readonly #store: Store

  constructor(store: Store) {
    this.#store = store
  }

  find(id: string) {
    return findScheduled(this.#store, id)
  }

  async list(filter: ScheduleFilter, cursor: string | undefined, limit: number) {
    const offsets = numbersIn(filter.refs, 't')
    const page = await listScheduled(this.#store.context, { ...filter, offsets }, cursor, limit)
    const items = page.items.map(job => {
      return { ...job, change: (action: JobAction) => changeScheduled(this.#store, job, action) }
    })
    return { ...page, items }
  }

  count() {
    return countScheduled(this.#store.context)
  }

  async endFor({ states, refs }: Selection): Promise<number> {
    const { context } = this.#store
    if (!states.includes('delayed')) return 0
    // Jobs that are named need not wait for the transactions of others.
    const offsets = numbersIn(refs, 't')
    if (offsets !== undefined) return Math.max(-1, ...offsets) + 1
    const { count, cronCount } = await describeSchedule(context, 'waiting', {})
    return count === cronCount ? 0 : await settledEnd(context)
  }

  adopt(id: string): Promise<boolean> {
    return adoptScheduled(this.#store, id)
  }

  /** Resolves with false if the job is not in the schedule topic. */
  async cancel(id: string): Promise<boolean> {
    const { context, operations } = this.#store
    const scheduled = await findScheduled(this.#store, id)
    // A job whose transaction is open is not found, but a tombstone cancels it.
    const isDeleted = await (scheduled === undefined
      ? removeScheduled(context, this.#store.producer(), id)
      : deleteScheduled(this.#store, scheduled))
    if (!isDeleted) {
      // The job may have moved from the schedule topic to the store in between.
      if (scheduled !== undefined) await operations.everywhere({ op: 'cancel', id })
      return false
    }
    // Record the cancellation in the store, for `getJob` and for those who wait for the job.
    const known = scheduled === undefined ? { id, name: '', data: null } : newJobOf(scheduled)
    const job = { ...known, runAt: maxScheduleTimeMs, dedup: 0 }
    const partition = this.#store.leaders.partitionOf(scheduled?.rules?.group ?? id)
    await Promise.all([
      operations.run(partition, { op: 'add', job }),
      operations.run(partition, { op: 'cancel', id }),
    ])
    return true
  }

  async remove(id: string, remove: () => Promise<boolean>): Promise<boolean> {
    const store = this.#store
    const isRemoved = await remove()
    const scheduled = await findScheduled(store, id)
    // The job may have moved from the schedule topic to the store in between.
    if (scheduled === undefined)
      return isRemoved || ((await hasArrived(store, id)) && (await remove()))
    if (await deleteScheduled(store, scheduled)) return true
    return ((await hasArrived(store, id, scheduled)) && (await remove())) || isRemoved
  }

  async drain(group: string | undefined): Promise<number> {
    let count = 0
    let cursor: string | undefined
    do {
      const page = await listScheduled(this.#store.context, { group }, cursor, jobLimits.items)
      const removed = await Promise.all(page.items.map(job => deleteScheduled(this.#store, job)))
      count += removed.filter(Boolean).length
      cursor = page.cursor
    } while (cursor !== undefined)
    return count
  }
}
