// Short histories in short words, most of them about one partition.

import type { HistoryEvent, Invoke } from './event.ts'

export const partition = 'p-0'
const atMs = 0

/** A send begins: of so many values from the first on. */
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

/** A send was acknowledged, its first record at this offset. */
export function acked(process: string, op: number, offset = -1): HistoryEvent {
  return { event: 'ok', process, op, atMs, offsets: [offset] }
}

/** A question was answered, or a commit acknowledged. */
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

/** Values in a row are read, the first of them at this offset. */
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

/** Of values that are equal modulo `keyCount` only the last one has to stay. */
export function compact(keyCount: number): HistoryEvent {
  return { event: 'compact', process: 'admin', atMs, partitions: [partition], keyCount }
}

/** Values from 0 on were sent by `a`, and are in the log from its beginning. */
export function stored(count: number): HistoryEvent[] {
  return [send('a', 0, 0, count), acked('a', 0, 0)]
}

/** Values 0 and 1 of this partition and value 0 of `q-0`. */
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
