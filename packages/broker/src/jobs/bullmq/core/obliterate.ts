// Empties a BullMQ queue: its jobs, and then all that BullMQ keeps beside them.

import { type BullmqDenial, bullmqStates } from '@klamm/protocol/bullmq'
import { listedJob } from '../../state/job.ts'
import { kinds } from '../../state/keys.ts'
import { saveMeta } from '../../state/meta.ts'
import { hasRoom, type Store } from '../../state/store.ts'
import { end } from '../../table/core/key-parts.ts'
import { metaOf, pendingOf } from './fields.ts'
import { jobsIn } from './lists.ts'
import { discard } from './removal.ts'

const jobsPerCommand = 1_000

/** Returns true if the command must be repeated. */
export function obliterate(store: Store, force: boolean): boolean | BullmqDenial {
  const { meta, rows } = store
  if (!meta.isPaused) return { denied: 'notPaused' }
  if (meta.counts.active > 0 && !force) return { denied: 'activeJobs' }
  for (const state of bullmqStates) {
    const jobs = jobsIn(store, { state }, jobsPerCommand)
    for (const { number } of jobs) {
      discard(store, listedJob(store, number), 'cleaned')
      if (!hasRoom(store)) return true
    }
    if (jobs.length === jobsPerCommand) return true
  }
  for (const kind of [kinds.bullmq, kinds.event]) {
    const keys: string[] = []
    rows.tree.scan(kind, kind + end, key => keys.push(key) < jobsPerCommand)
    for (const key of keys) rows.delete(key)
    if (keys.length === jobsPerCommand) return true
  }
  const own = metaOf(store)
  Object.assign(own, { lastId: 0, fields: [], limiter: undefined, metrics: undefined })
  own.events.count = 0
  pendingOf(store).events.length = 0
  Object.assign(meta, { isPaused: false, schedulers: 0 })
  saveMeta(store)
  return false
}
