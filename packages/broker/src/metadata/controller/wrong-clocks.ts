// Stores which clocks differ, and moves leaderships off a broker whose clock the others outvote. A
// leader's clock decides when jobs are due and when records expire.

import { clockSkewsRecord, outvotedBrokers, storedClockSkews } from '../image/clock-skews.ts'
import type { MetadataRecord } from '../records/records.ts'
import type { ClockReadings } from './clock-readings.ts'
import { moveLoad } from './move-load.ts'
import type { ControllerState } from './state.ts'

/** Returns the records of a heartbeat of `brokerId`: `records`, and those that the clocks add. */
export function withClockRecords(
  state: ControllerState,
  readings: ClockReadings,
  { brokerId, nowMs }: { readonly brokerId: number; readonly nowMs: number },
  records: readonly MetadataRecord[],
): readonly MetadataRecord[] {
  const { image, heartbeats } = state
  const { brokers } = image.cluster
  const running = [...brokers.values()].flatMap(({ id, epoch }) =>
    heartbeats.isAlive(id, epoch, nowMs) && !heartbeats.hasEnded(id) ? id : [],
  )
  const stored = storedClockSkews(image)
  const kept = stored.filter(each => brokers.size > 1 && brokers.has(each.brokerId))
  const skews = readings.skews(kept, running)
  const isChanged = skews.length !== stored.length || skews.some((each, i) => each !== stored[i])
  const all = isChanged ? [...records, clockSkewsRecord(skews)] : records
  // One Raft entry must not change a partition twice. The next heartbeat moves the leaderships.
  if (records.length > 0) return all
  const wrong = skews.flatMap(each => (each.isOutvoted ? each.brokerId : []))
  const known = outvotedBrokers(image)
  const isDue = wrong.some(id => id === brokerId || !known.includes(id))
  if (!isDue) return all
  const moves = moveLoad(state, { applies: ({ leader }) => wrong.includes(leader), barred: wrong })
  return [...all, ...moves]
}
