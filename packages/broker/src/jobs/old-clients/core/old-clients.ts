// Connects the support for clients before 0.3.0 to the queue's rules.

import { endNote } from '../../rules/scheduled.ts'
import type { OldClients } from '../../state/adapters.ts'
import type { Store } from '../../state/store.ts'
import { arriving } from './arrivals.ts'
import { isCancelled, rememberCancellation, tellShareWorker } from './cancellations.ts'
import { writeEvent, writeMissedEvents } from './events.ts'
import { applyForwarded, type Forwarded } from './forwarded.ts'

export const oldClients: OldClients<Store> = {
  arriving,
  isCancelled,
  cancelling: tellShareWorker,
  cancellationMissed(store, id) {
    // An older client's job, or a retry from before the upgrade, may still be on its way.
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
}
