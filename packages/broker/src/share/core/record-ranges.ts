// The unfinished records of a share partition (those not yet acknowledged or archived), as a sorted
// list of offset ranges. Finished records belong to no range, so the list stays short even if the
// oldest and newest records are far apart.

import { type Suspicion, suspicions } from '@klamm/protocol/suspicion'
import type { Failure } from '../../retry/core/failure.ts'

/**
 * The delivery state of a range of records. Three states differ from Kafka's:
 * - `deadLettering`: being copied to the dead letter topic. Kafka calls this Archiving.
 * - `rescheduling`: being copied to a topic where records wait for a retry. Also Archiving in
 *   Kafka.
 * - `finished`: acknowledged or archived. The range is forgotten once this state is persisted.
 */
export type RangeState = 'available' | 'acquired' | 'deadLettering' | 'rescheduling' | 'finished'

export interface Span {
  readonly first: number
  /** The offset after the last offset of the span. */
  readonly end: number
}

export interface RecordRange extends Span {
  readonly state: RangeState
  readonly deliveryCount: number
  /** The holder of the lock, while the state is `acquired`. */
  readonly member: string | undefined
  /** Whether that member is Klamm's client. */
  readonly isKlamm: boolean
  /** Monotonic time at which the lock expires or the back-off ends; `never` if there is neither. */
  readonly dueMs: number
  /**
   * Whether the share coordinator has stored the latest state of these records. Until the value is
   * `stored`, the broker does not redeliver the records or copy them to another topic.
   */
  readonly storage: 'stored' | 'changed' | 'writing'
  /**
   * How the last delivery failed. This field is not persisted, so it is undefined after the state
   * is loaded from the share coordinator.
   */
  readonly failure: Failure | undefined
  /**
   * The error text that the consumer sent with its acknowledgement, while the state is
   * `deadLettering` or `rescheduling`.
   */
  readonly error: string | undefined
  /** Applies to the current delivery, or else the next. Not persisted; see `suspicionOf`. */
  readonly suspicion: Suspicion
}

export const never = Number.NEGATIVE_INFINITY

type Details = Partial<Omit<RecordRange, 'first' | 'end' | 'state'>>

/** All ranges are created here, so that they share one V8 hidden class. */
export function recordRange(span: Span, state: RangeState, details: Details = {}): RecordRange {
  return {
    first: span.first,
    end: span.end,
    state,
    deliveryCount: details.deliveryCount ?? 0,
    member: details.member,
    isKlamm: details.isKlamm ?? false,
    dueMs: details.dueMs ?? never,
    storage: details.storage ?? 'stored',
    failure: details.failure,
    error: details.error,
    suspicion: details.suspicion ?? suspicions.none,
  }
}

export function sizeOf({ first, end }: Span): number {
  return end - first
}

/** Appends a span to an ascending list, merging it with the last span if they are adjacent. */
export function appendSpan(spans: Span[], first: number, end: number): void {
  if (first >= end) return
  const last = spans.at(-1)
  if (last?.end === first) spans[spans.length - 1] = { first: last.first, end }
  else spans.push({ first, end })
}

/** Returns the ranges that replace `range`, in order and within its offsets. */
export type Change = (range: RecordRange) => readonly RecordRange[]

/** Invariant: the ranges are in ascending order, do not overlap, and are not empty. */
export class RecordRanges {
  #list: RecordRange[] = []

  get list(): readonly RecordRange[] {
    return this.#list
  }

  /** The number of records in the ranges for which `matches` returns true. */
  count(matches: (range: RecordRange) => boolean = () => true): number {
    let count = 0
    for (const range of this.#list) if (matches(range)) count += sizeOf(range)
    return count
  }

  /** The ranges that overlap `span`. They are returned whole, not clipped to `span`. */
  overlapping(span: Span): readonly RecordRange[] {
    return this.#list.slice(...this.#indexes(span))
  }

  /** `range` must lie after all others. */
  append(range: RecordRange): void {
    push(this.#list, range)
  }

  /** Applies `change` to the offsets in `span`. A range that extends beyond `span` is split. */
  update(span: Span, change: Change): void {
    const [from, to] = this.#indexes(span)
    if (from === to) return
    // Include the neighbouring ranges, since they may merge with the changed ranges.
    const start = Math.max(0, from - 1)
    const old = this.#list.slice(start, to + 1)
    const result: RecordRange[] = []
    for (const range of old) {
      const first = Math.max(range.first, span.first)
      const end = Math.min(range.end, span.end)
      if (first >= end) {
        push(result, range)
        continue
      }
      push(result, clipped(range, range.first, first))
      for (const changed of change(clipped(range, first, end))) push(result, changed)
      push(result, clipped(range, end, range.end))
    }
    this.#list.splice(start, old.length, ...result)
  }

  /** Applies `change` to the ranges that satisfy `matches`. Returns false if there are none. */
  updateWhere(matches: (range: RecordRange) => boolean, change: Change): boolean {
    if (!this.#list.some(matches)) return false
    const result: RecordRange[] = []
    for (const range of this.#list) {
      if (!matches(range)) push(result, range)
      else for (const changed of change(range)) push(result, changed)
    }
    this.#list = result
    return true
  }

  #indexes({ first, end }: Span): [from: number, to: number] {
    const list = this.#list
    let [from, high] = [0, list.length]
    while (from < high) {
      const middle = (from + high) >>> 1
      if ((list[middle]?.end ?? 0) <= first) from = middle + 1
      else high = middle
    }
    let to = from
    while ((list[to]?.first ?? end) < end) to += 1
    return [from, to]
  }
}

function clipped(range: RecordRange, first: number, end: number): RecordRange {
  if (range.first === first && range.end === end) return range
  return recordRange({ first, end }, range.state, range)
}

function push(list: RecordRange[], range: RecordRange): void {
  if (range.first >= range.end) return
  const last = list.at(-1)
  if (last === undefined || last.end !== range.first || !isAlike(last, range)) list.push(range)
  else list[list.length - 1] = clipped(last, last.first, range.end)
}

function isAlike(a: RecordRange, b: RecordRange): boolean {
  return (
    a.state === b.state &&
    a.deliveryCount === b.deliveryCount &&
    a.member === b.member &&
    a.isKlamm === b.isKlamm &&
    a.dueMs === b.dueMs &&
    a.storage === b.storage &&
    a.failure === b.failure &&
    a.error === b.error &&
    a.suspicion === b.suspicion
  )
}
