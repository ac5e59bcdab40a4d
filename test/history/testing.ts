// Helpers for writing short test histories, most of which use a single partition.

import type { HistoryEvent, Invoke } from './event.ts'

export const partition = 'p-0'
const atMs = 0

/** The start of a send of `count` consecutive values, from `value` on. */
export function send(process: string, op: number, value: number, count = 1): HistoryEvent {
  return begin(process, op, { sends: [[partition, value, count]] })
}

export function begin(
  process: string,
  op: number,
  what: Omit<Invoke, 'event' | 'process' | 'op' | 'atMs'>,
): HistoryEvent {
  return { event: 'invoke', process, op, atMs, ...what }
}

/** The acknowledgement of a send whose first record is stored at `offset`. */
export function acked(process: string, op: number, offset = -1): HistoryEvent {
  return { event: 'ok', process, op, atMs, offsets: [offset] }
}

/** The response to an offset query, or the acknowledgement of a commit. */
export function told(process: string, op: number, offset?: number): HistoryEvent {
  return {
    event: 'ok',
    process,
    op,
    atMs,
    ...(offset === undefined ? {} : { told: [[partition, offset]] }),
  }
}

export function ended(event: 'fail' | 'info', process: string, op: number): HistoryEvent {
  return { event, process, op, atMs, error: 'NETWORK_EXCEPTION' }
}

/** A read of `count` consecutive values, the first of them at `offset`. */
export function read(process: string, offset: number, value: number, count = 1): HistoryEvent {
  return { event: 'poll', process, atMs, polled: [[partition, offset, value, count]] }
}

export function assign(process: string, group?: string): HistoryEvent {
  const ofGroup = group === undefined ? {} : { group }
  return { event: 'assign', process, atMs, partitions: [partition], ...ofGroup }
}

export function complete(process: string): HistoryEvent {
  return { event: 'complete', process, atMs, partitions: [partition] }
}

/** Marks the partition as compacted. Values that are equal modulo `keyCount` share a key. */
export function compact(keyCount: number): HistoryEvent {
  return { event: 'compact', process: 'admin', atMs, partitions: [partition], keyCount }
}

/** Process `a` sends `count` values starting at 0, and they are acknowledged at offset 0. */
export function stored(count: number): HistoryEvent[] {
  return [send('a', 0, 0, count), acked('a', 0, 0)]
}

/** A transaction that sends values 0 and 1 to `p-0` and value 0 to `q-0`. */
export const transaction = (outcome: HistoryEvent): HistoryEvent[] => [
  begin('a', 0, {
    sends: [
      [partition, 0, 2],
      ['q-0', 0, 1],
    ],
    isTransaction: true,
  }),
  outcome,
]
/** `q-0` has these values, and is read to its end. */
export const other = (...values: number[]): HistoryEvent[] => [
  { event: 'poll', process: 'r', atMs: 0, polled: values.map((value, i) => ['q-0', i, value, 1]) },
  { event: 'complete', process: 'r', atMs: 0, partitions: ['q-0'] },
]
export const copied = (...values: number[]): HistoryEvent[] => [
  { event: 'copy', process: 'c', atMs: 0, from: partition, to: 'q-0' },
  ...stored(2),
  read('r', 0, 0, 2),
  complete('r'),
  ...other(...values),
]
