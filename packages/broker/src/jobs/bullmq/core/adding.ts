// Adds BullMQ's jobs, alone or as a flow. A flow's nodes travel from the queue of a parent to those
// of its children, so a parent always exists, and counts all its children, before any of them runs.

import {
  type BullmqDenial,
  type BullmqNode,
  bullmqLimits,
  type NewBullmqJob,
} from '@klamm/protocol/bullmq'
import type { JobRefusal } from '@klamm/protocol/jobs'
import { newJob, sizeRefusal } from '../../rules/adding.ts'
import { findJob, isNamed } from '../../state/ids.ts'
import type { Job } from '../../state/job.ts'
import { resultOf } from '../../state/payloads.ts'
import type { Store } from '../../state/store.ts'
import { addChild } from './children.ts'
import { deduplicate } from './deduplication.ts'
import { emit } from './events.ts'
import { type BullmqExtras, fieldsOf, metaOf } from './fields.ts'
import { amend, postMessage, putBlocked, putDelayed, putWaiting, tellParent } from './moves.ts'
import { childCount } from './relations.ts'

type Named = NewBullmqJob & { readonly id: string }
type Place = Pick<BullmqNode, 'hasChildren' | 'isAttached'>

/** Stores a job that is in no list yet. */
export function createJob(store: Store, given: Named): Job {
  const { id, name, data, options, timestamp, delay = 0, priority, parent, schedulerId } = given
  const job = newJob(store, { id, name, data, rules: priority ? { priority } : undefined })
  const deduplicationId = given.deduplication?.id
  job.length += options.length
  const extras: BullmqExtras = {
    bullmq: { options, timestamp, delay, started: 0, parent, schedulerId, deduplicationId },
  }
  job.extras = extras
  emit(store, 'added', id, 'name', name)
  return job
}

/** Lists a job of `createJob` as waiting or delayed. */
export function enqueue(store: Store, job: Job, { timestamp, delay, lifo }: NewBullmqJob): void {
  if (delay) putDelayed(store, job, timestamp, delay)
  else putWaiting(store, job, lifo === true && !job.rules?.priority)
}

/** Every add uses a number, as in BullMQ. One that an imported job has is passed over. */
export function nextId(store: Store): string {
  const meta = metaOf(store)
  do meta.lastId += 1
  while (isNamed(store, `${meta.lastId}`))
  return `${meta.lastId}`
}

export function refusalFor(store: Store, job: NewBullmqJob): JobRefusal | undefined {
  const { id = '', name, data, parent } = job
  const local = parent?.topic === store.address.topic ? findJob(store, parent.id) : undefined
  if (local === undefined || childCount(local) < bullmqLimits.children) {
    return sizeRefusal(store, { id, name, data })
  }
  const message = `job ${local.id} has ${bullmqLimits.children} children, which is the limit`
  return { refused: 'MESSAGE_TOO_LARGE', message }
}

export function addJob(
  store: Store,
  given: NewBullmqJob,
  place: Place = {},
): string | BullmqDenial {
  const { parent, deduplication } = given
  if (parent?.topic === store.address.topic && findJob(store, parent.id) === undefined) {
    return { denied: 'noParent' }
  }
  const number = nextId(store)
  const existing = given.id === undefined ? undefined : findJob(store, given.id)
  if (existing !== undefined) return adopt(store, existing, given, place)
  const named = { ...given, id: given.id ?? number }
  const kept = deduplication && deduplicate(store, named, deduplication)
  if (kept !== undefined) {
    // The key may be unchanged, but the number is used.
    store.rows.charge(1)
    if (place.isAttached) tellParent(store, { id: named.id, parent }, 'removed')
    return kept
  }
  const job = createJob(store, named)
  if (place.hasChildren) putBlocked(store, job)
  else enqueue(store, job, named)
  if (!place.isAttached) tellParent(store, { id: job.id, parent }, 'attached')
  return job.id
}

/** Handles an add whose id exists: the job stays as it is, but can get a parent. */
function adopt(store: Store, job: Job, given: NewBullmqJob, place: Place): string | BullmqDenial {
  const { parent, lostParent, timestamp: now } = given
  const fields = fieldsOf(job)
  const child = { id: job.id, parent }
  const old = fields.parent && `${fields.parent.queue}:${fields.parent.id}`
  if (parent !== undefined) {
    const isFree = old === undefined || old === lostParent || old === `${parent.queue}:${parent.id}`
    if (!isFree || !given.mayAdopt) {
      if (place.isAttached) tellParent(store, child, 'refused')
      return { denied: 'otherParent' }
    }
    amend(store, job, () => {
      fields.parent = parent
    })
    if (!place.isAttached) tellParent(store, child, 'attached')
    const value = job.state === 'completed' ? (resultOf(store, job) ?? '') : undefined
    const isAdopted = place.isAttached
    if (value !== undefined) tellParent(store, child, 'completed', { value, now, isAdopted })
  }
  emit(store, 'duplicated', job.id)
  return job.id
}

export function addFlow(
  store: Store,
  nodes: readonly BullmqNode[],
): (string | BullmqDenial | null)[] {
  const { topic: here } = store.address
  /** By topic and id: the queue that gets the node's children, or null if it was not added. */
  const routes = new Map<string, string | null>()
  const forwarded = new Map<string, BullmqNode[]>()
  const results = nodes.map((node): string | BullmqDenial | null => {
    const { topic, job } = node
    const { parent } = job
    const key = `${topic} ${job.id}`
    const above = parent && routes.get(`${parent.topic} ${parent.id}`)
    if (above === null) {
      routes.set(key, null)
      return { denied: 'noParent' }
    }
    const owner = above === here && parent !== undefined ? findJob(store, parent.id) : undefined
    if (owner !== undefined && parent !== undefined) {
      const child = { topic, queue: parent.childQueue, id: job.id }
      amend(store, owner, () => addChild(store, owner, 'unprocessed', child))
    }
    const placed = owner === undefined ? node : { ...node, isAttached: true }
    const route = above === undefined || above === here ? topic : above
    routes.set(key, route)
    if (route !== here) {
      const list = forwarded.getOrInsert(route, [])
      list.push(placed)
      return null
    }
    const result = addJob(store, job, placed)
    if (node.hasChildren && findJob(store, job.id) === undefined) routes.set(key, null)
    return result
  })
  for (const [topic, nodes] of forwarded) postMessage(store, topic, { is: 'flow', nodes })
  return results
}
