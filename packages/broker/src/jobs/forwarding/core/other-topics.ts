// Connects the events, the forwarded topics and the migration to the queue's rules.

import { eventsMs, expectReaders, writeEvent, writeMissedEvents } from '../../events/core/events.ts'
import { endMigration, importDead, importEnded, isMigrated } from '../../migration/core/imports.ts'
import { withShareState } from '../../migration/core/share-state.ts'
import { endNote } from '../../rules/scheduled.ts'
import type { OtherTopics } from '../../state/adapters.ts'
import { writeFact } from '../../state/id-facts.ts'
import { findJob } from '../../state/ids.ts'
import type { Store } from '../../state/store.ts'
import { isCancelled, rememberCancellation } from './cancellations.ts'
import { applyForwarded, type Forwarded } from './forwarded.ts'

export const otherTopics: OtherTopics<Store> = {
  arriving(store, source, given) {
    const produced = withShareState(store, source, given)
    if (produced?.isFromOldClient) {
      expectReaders(store)
      // The new job takes the id, but an event for the earlier one may still come.
      const earlier = findJob(store, produced.job.id)
      if (earlier !== undefined && earlier.state !== 'completed' && earlier.state !== 'cancelled') {
        writeFact(store, 'earlier', earlier.id, earlier.number, store.nowMs + eventsMs)
      }
    }
    return produced
  },
  isCancelled,
  cancellationMissed(store, id) {
    // A produced job, or a retry from before the migration, may still be on its way.
    if (store.meta.events === undefined) return
    rememberCancellation(store, id, store.nowMs - 1, store.nowMs - 1)
  },
  delayEnded: (store, job, why) => endNote(store, job, why === 'due'),
  progressed: (store, job, value) => writeEvent(store, job, { type: 'progress', value }),
  ended(store, job, { state, result, error }) {
    if (state === 'cancelled') endNote(store, job, false)
    if (store.meta.events === undefined) return
    writeEvent(store, job, { type: state, value: result, error })
  },
  upkeep: writeMissedEvents,
  applyForwarded: (store, { source, message }) =>
    applyForwarded(store, source, JSON.parse(message) as Forwarded),
  migration: { importDead, importEnded, endMigration, isMigrated },
}
