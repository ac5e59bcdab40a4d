// Removes the jobs of a BullMQ queue: by id, with their children, or by state.

import {
  type BullmqChild,
  type BullmqCommands,
  type BullmqDenial,
  childSets,
} from '@klamm/protocol/bullmq'
import { deleteJob } from '../../rules/endings.ts'
import { bulkLimitOf } from '../../rules/selection.ts'
import { findJob } from '../../state/ids.ts'
import { type Job, listedJob, readJob } from '../../state/job.ts'
import { hasRoom, type Store } from '../../state/store.ts'
import { end } from '../../table/core/key-parts.ts'
import { forgetDeduplication } from './deduplication.ts'
import { emit } from './events.ts'
import { fieldsOf, type RemovalMessage, storedFieldsOf } from './fields.ts'
import { jobsIn } from './lists.ts'
import { asChild, stateOf, tell, tellParent, tokenOf } from './moves.ts'
import { childCount, childrenPrefix, isPendingIteration } from './relations.ts'

const jobsPerCommand = 1_000
const idsPerMessage = 200

/** A job that is `trimmed` from the history leaves its deduplication key. */
export function discard(store: Store, job: Job, how: 'removed' | 'cleaned' | 'trimmed'): void {
  if (job.state !== 'completed')
    tellParent(store, asChild(job), how === 'cleaned' ? how : 'removed')
  if (how !== 'trimmed') forgetDeduplication(store, job)
  if (how === 'removed') emit(store, 'removed', job.id, 'prev', stateOf(job))
  deleteJob(store, job)
}

export function removeJob(
  store: Store,
  { id, children }: BullmqCommands['remove'][0],
): BullmqCommands['remove'][1] | BullmqDenial {
  const job = findJob(store, id)
  if (job === undefined) return 'removed'
  if (isPendingIteration(store, job)) return { denied: 'schedulerJob' }
  if (tokenOf(store, job) !== undefined) return 'locked'
  if (children === 'ask' && childCount(job) > 0) return 'hasChildren'
  if (children === 'remove') removeChildren(store, job, false)
  discard(store, job, 'removed')
  return 'removed'
}

export function removeChildren(store: Store, job: Job, onlyUnprocessed: boolean): void {
  if (childCount(job) === 0) return
  const idsByTopic = new Map<string, string[]>()
  for (const set of onlyUnprocessed ? (['unprocessed'] as const) : childSets) {
    const prefix = childrenPrefix(job, set)
    store.rows.tree.scan(prefix, prefix + end, (_, value) => {
      const { topic, id } = JSON.parse(value) as BullmqChild
      const ids = idsByTopic.getOrInsert(topic, [])
      return ids.push(id) > 0
    })
  }
  const of = { parentTopic: store.address.topic, parent: job.id, onlyUnprocessed }
  for (const [topic, ids] of idsByTopic) {
    for (let i = 0; i < ids.length; i += idsPerMessage) {
      tell(store, topic, { is: 'removal', ...of, ids: ids.slice(i, i + idsPerMessage) })
    }
  }
}

export function removeAsChildren(store: Store, message: RemovalMessage): void {
  const { parentTopic, onlyUnprocessed } = message
  for (const id of message.ids) {
    const job = findJob(store, id)
    const parent = job && storedFieldsOf(job)?.parent
    // The id may belong to another job by now.
    if (job === undefined || parent?.id !== message.parent || parent.topic !== parentTopic) continue
    if (tokenOf(store, job) !== undefined || (onlyUnprocessed && job.state === 'dead')) continue
    removeChildren(store, job, onlyUnprocessed)
    discard(store, job, 'removed')
  }
}

export function clean(store: Store, given: BullmqCommands['clean'][0]): BullmqCommands['clean'][1] {
  const { state, until = Number.POSITIVE_INFINITY, limit } = given
  const candidates = jobsIn(store, given, bulkLimitOf(given))
  const ids: string[] = []
  store.rows.charge(candidates.length * 100)
  for (const [i, { number, cursor }] of candidates.entries()) {
    const job = listedJob(store, number)
    const { finishedOn, processedOn, timestamp } = fieldsOf(job)
    const isFinished = state === 'completed' || state === 'failed'
    const at = finishedOn ?? (state === 'prioritized' ? undefined : processedOn) ?? timestamp
    const isKept =
      tokenOf(store, job) !== undefined || (!isFinished && isPendingIteration(store, job))
    if (at <= until && !isKept) {
      discard(store, job, 'cleaned')
      if (ids.push(job.id) >= limit) break
    }
    if (i + 1 === bulkLimitOf(given) || !hasRoom(store)) return { ids, cursor }
  }
  return { ids }
}

/** Removes the oldest jobs of a finished state that are beyond what a job's options keep. */
export function trimFinished(
  store: Store,
  { keep, result, now }: BullmqCommands['finish'][0],
): void {
  const { count = -1, age, limit = jobsPerCommand } = keep ?? {}
  const state = result === undefined ? 'failed' : 'completed'
  const excess = (): number =>
    count < 0 ? 0 : store.meta.counts[result === undefined ? 'dead' : 'completed'] - count
  let expired = 0
  for (let i = 0; i < jobsPerCommand && (excess() > 0 || age !== undefined); i++) {
    const [oldest] = jobsIn(store, { state }, 1)
    const job = oldest && readJob(store, oldest.number)
    if (job === undefined || (i > 0 && !hasRoom(store))) return
    const isExpired = age !== undefined && (fieldsOf(job).finishedOn ?? job.at) <= now - age * 1000
    if (excess() <= 0 && (!isExpired || ++expired > limit)) return
    discard(store, job, 'trimmed')
  }
}
