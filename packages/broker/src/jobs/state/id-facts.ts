// Facts about job ids that a store keeps for a while. Most are for clients before 0.3.0, whose
// requests reach it through several topics, and so in no fixed order.

import { never } from './job.ts'
import { kinds, quoted } from './keys.ts'
import { clearTimer, type Store, setTimer } from './store.ts'

interface Notes {
  /** The time of the latest cancellation, by the client's clock and by a broker's. */
  cancelled: readonly [clientMs: number, brokerMs: number]
  /** The number of the job that had the id before the latest one. */
  earlier: number
  /** The schedule topic drops jobs with the id. */
  window: true
  /** The key under which a retry from before the upgrade waits in the schedule topic. */
  retry: string
  /** A client is adding a job with the id to this partition. */
  hold: readonly [target: number, token: string]
}

function keyOf(note: keyof Notes, id: string): string {
  return kinds.note + note[0] + quoted(id)
}

export function readNote<N extends keyof Notes>(
  { meta, rows, nowMs }: Store,
  note: N,
  id: string,
): Notes[N] | undefined {
  const row = meta.hasNotes ? rows.read<[number, Notes[N]]>(keyOf(note, id)) : undefined
  return row !== undefined && row[0] > nowMs ? row[1] : undefined
}

export function writeNote<N extends keyof Notes>(
  store: Store,
  note: N,
  id: string,
  value: Notes[N],
  untilMs: number,
): void {
  deleteNote(store, note, id)
  if (untilMs <= store.nowMs) return
  const [key, endMs] = [keyOf(note, id), Math.min(untilMs, never)]
  store.meta.hasNotes = true
  store.rows.write(key, [endMs, value])
  setTimer(store, endMs, key)
}

export function deleteNote(store: Store, note: keyof Notes, id: string): void {
  if (!store.meta.hasNotes) return
  const key = keyOf(note, id)
  const [untilMs] = store.rows.read<[number]>(key) ?? []
  if (untilMs === undefined) return
  clearTimer(store, untilMs, key)
  store.rows.delete(key)
}
