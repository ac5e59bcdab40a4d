// A parent's record of its children, and when it stops waiting for them (invariant BULL-2).

import { type BullmqChild, bullmqLimits, type ChildSet } from '@klamm/protocol/bullmq'
import { findJob } from '../../state/ids.ts'
import { deleteDetail, type Job, writeDetail } from '../../state/job.ts'
import { unlistJob } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { type ChildMessage, fieldsOf } from './fields.ts'
import { amend, putDelayed, putWaiting } from './moves.ts'
import { childCount, childrenPrefix } from './relations.ts'
import { discard } from './removal.ts'

function keyOf({ queue, id }: BullmqChild): string {
  return `${queue}:${id}`
}

/** The parent must be saved. */
export function addChild({ rows }: Store, parent: Job, set: ChildSet, child: BullmqChild): void {
  const fields = fieldsOf(parent)
  const key = childrenPrefix(parent, set, keyOf(child))
  fields.children ??= { unprocessed: 0, processed: 0, ignored: 0, failed: 0 }
  if (rows.get(key) === undefined) fields.children[set] += 1
  const hasValue = set === 'processed' || set === 'ignored'
  const fits = hasValue && parent.length + (child.value?.length ?? 0) <= bullmqLimits.jobLength
  writeDetail(rows, parent, key, fits ? child : { ...child, value: undefined })
}

function takeChild({ rows }: Store, parent: Job, set: ChildSet, child: BullmqChild): boolean {
  const key = childrenPrefix(parent, set, keyOf(child))
  const { children } = fieldsOf(parent)
  if (children === undefined || rows.get(key) === undefined) return false
  children[set] -= 1
  deleteDetail(rows, parent, key)
  return true
}

export function childChanged(store: Store, message: ChildMessage): void {
  const parent = findJob(store, message.parent)
  if (parent === undefined) return
  let hasEnded = false
  amend(store, parent, () => {
    hasEnded = record(store, parent, message)
  })
  if (hasEnded) react(store, parent, message)
}

/** Returns true if the parent was waiting for the child, and is not any more. */
function record(store: Store, parent: Job, { child, change, isAdopted }: ChildMessage): boolean {
  const take = (set: ChildSet): boolean => takeChild(store, parent, set, child)
  if (
    change === 'attached' ||
    (change === 'revivedFromCompleted' && take('processed')) ||
    (change === 'revivedFromFailed' && (take('failed') || take('ignored')))
  ) {
    addChild(store, parent, 'unprocessed', child)
    return false
  }
  if (change === 'revivedFromCompleted' || change === 'revivedFromFailed') return false
  if (!take('unprocessed')) return false
  if (change === 'completed') addChild(store, parent, 'processed', child)
  else if (change === 'fail') addChild(store, parent, 'failed', child)
  else if (change === 'continue' || change === 'ignore') addChild(store, parent, 'ignored', child)
  if (parent.state !== 'blocked') return change !== 'refused'
  // On Redis a flow is one step, and one with a refused child leaves the parent to the next child
  // that ends. Here the refusal comes from another queue, and may arrive after that end.
  const fields = fieldsOf(parent)
  if (change === 'refused') fields.hasRefusedChild = true
  else if (!isAdopted) fields.hasEndedChild = true
  return fields.hasEndedChild === true || !fields.hasRefusedChild
}

function react(store: Store, parent: Job, { child, change, now }: ChildMessage): void {
  const fields = fieldsOf(parent)
  const { state } = parent
  if (change === 'fail') {
    if (state === 'dead') return
    amend(store, parent, () => {
      fields.deferredFailure = `child ${keyOf(child)} failed`
      if (state === 'delayed') fields.delay = 0
    })
    if (state !== 'blocked' && state !== 'delayed') return
  } else if (state !== 'blocked') return
  else if (change !== 'continue' && childCount(parent, 'unprocessed') > 0) return
  if (change === 'cleaned' && child.topic === store.address.topic) {
    discard(store, parent, 'cleaned')
    return
  }
  unlistJob(store, parent)
  fields.hasRefusedChild = undefined
  fields.hasEndedChild = undefined
  if (fields.delay > 0) putDelayed(store, parent, now, fields.delay)
  else putWaiting(store, parent, !parent.rules?.priority, 'waiting-children')
}
