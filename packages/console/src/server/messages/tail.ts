// The live tail streams a topic's new records to the browser as server-sent events. It fetches more
// records only after the browser has read the previous event. So a slow browser makes the console
// buffer only one event, and puts no extra load on the brokers. If records arrive faster than the
// browser can show them, some are skipped.

import type { Clock } from '@klamm/base/env'
import type { Message, TailEvents } from '../../api/messages.ts'
import { Pacer } from './pacer.ts'
import type { Range } from './ranges.ts'
import type { Found } from './search.ts'
import { messageOf, type View } from './view.ts'

export interface Tail {
  readonly view: View
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly maxBytes: number
  /** The number of partitions when the tail starts. */
  readonly partitions: number
  /** From the last event of an earlier tail: `partition:offset` pairs, separated by commas. */
  readonly resume: string | undefined
  /** The current offsets of the partitions that have a leader. */
  readonly ranges: () => Promise<readonly Range[]>
  readonly heldBack: () => Promise<string | undefined>
  /**
   * Reads the newest records in the given offset ranges that match the user's search filters.
   * Returns them newest first.
   */
  readonly newest: (ranges: readonly Range[], limit: number) => Promise<Found>
}

export type TailEvent = {
  [Name in keyof TailEvents]: { readonly name: Name; readonly data: TailEvents[Name] }
}[keyof TailEvents]

const pollMs = 250

/**
 * The maximum number of records in one server-sent event of the live tail. This is more than a
 * person can read before the next event arrives.
 */
export const maxItemsPerEvent = 100

/** An idle stream sends an empty event this often, because proxies close silent connections. */
const heartbeatMs = 5_000

/** `resume` has to fit in a URL, also behind a proxy. */
export const maxResumeChars = 2_000

export async function* tailEvents(tail: Tail): AsyncGenerator<TailEvent, void> {
  const { view, clock, signal } = tail
  const positions = new Map(
    tail.resume?.split(',').map(pair => pair.split(':').map(Number) as [number, number]) ??
      (await tail.ranges()).map(({ partition, end }) => [partition, end]),
  )
  const unread = tail.resume === undefined ? tail.partitions : 0
  const scanned = { records: 0, bytes: 0 }
  let skipped = 0
  let items: Message[] = []
  let heartbeatAtMs = Number.NEGATIVE_INFINITY
  let waitMs = pollMs
  let heldBack: string | undefined
  for (;;) {
    const isHeartbeatDue = clock.monotonicMs() - heartbeatAtMs >= heartbeatMs
    if (isHeartbeatDue) {
      heldBack = await tail.heldBack()
      heartbeatAtMs = clock.monotonicMs()
    }
    if (items.length > 0 || isHeartbeatDue) {
      const text = [...positions].map(pair => pair.join(':')).join()
      const resume = (text.length <= maxResumeChars && text) || undefined
      const data = { items, scanned: { ...scanned }, skipped, heldBack, resume }
      yield { name: 'messages', data }
    }
    if (scanned.bytes >= tail.maxBytes) break
    await clock.sleep(waitMs, signal)
    const startMs = clock.monotonicMs()
    const ranges = (await tail.ranges()).flatMap(({ partition, start, end }) => {
      // A partition has no position yet if it had no leader when the tail started, or if it was
      // added later. In the first case, read from its end; in the second, from its start. A resumed
      // tail cannot tell which it is, so it reads from the start.
      const position = positions.get(partition) ?? (partition < unread ? end : start)
      positions.set(partition, end)
      if (position < end) skipped += Math.max(0, start - position)
      return position < end ? [{ partition, start: Math.max(start, position), end }] : []
    })
    const found = await tail.newest(ranges, maxItemsPerEvent)
    items = await new Pacer(clock, signal).map(found.records.toReversed(), each =>
      messageOf(each.partition, each.record, view),
    )
    scanned.records += found.scanned.records
    scanned.bytes += found.scanned.bytes
    skipped += found.skippedOffsets
    for (const { start, end } of found.remainders) skipped += end - start
    // Wait longer after a slow poll, for example of a topic with many partitions, so that no more
    // than half of the time is spent polling.
    waitMs = Math.max(pollMs, Math.min(heartbeatMs, clock.monotonicMs() - startMs))
  }
  yield { name: 'end', data: { stoppedBy: 'bytes' } }
}
