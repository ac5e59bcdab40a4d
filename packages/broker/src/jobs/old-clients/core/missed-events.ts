// Writes the events of the jobs that finished before a client older than 0.3.0 showed up.

import { eventOf } from '../../rules/endings.ts'
import { readJob } from '../../state/job.ts'
import { digits, kinds, numberAt } from '../../state/keys.ts'
import { hasRoom, type Store } from '../../state/store.ts'
import { after } from '../../table/core/rows.ts'
import { writeEvent } from './events.ts'

/** Returns true if some are left. */
export function writeMissedEvents(store: Store): boolean {
  const { meta, rows } = store
  const { events } = meta
  if (events?.missed === undefined) return false
  const { missed } = events
  rows.write(kinds.meta, meta)
  while (hasRoom(store)) {
    const kind = missed.key.slice(0, 1)
    const [key] = rows.first(kind, missed.key) ?? []
    const isDue = key !== undefined && numberAt(key, 1) <= missed.toMs
    const job = isDue ? readJob(rows, numberAt(key)) : undefined
    if (job !== undefined) {
      const { result: value, error } = eventOf(store, job)
      writeEvent(store, job, {
        type: job.state === 'completed' ? job.state : 'cancelled',
        value,
        error,
      })
    }
    if (!isDue && kind === kinds.cancelled) {
      events.missed = undefined
      return false
    }
    missed.key = isDue ? after(key) : kinds.cancelled + digits(missed.fromMs)
  }
  return true
}
