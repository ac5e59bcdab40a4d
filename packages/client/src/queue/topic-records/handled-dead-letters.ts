// Which records of a dead letter topic are still dead letters.
//
// A log cannot delete a single record. So a removal marks dead letters as handled, by writing their
// offsets to the queue's control topic. Each control record also repeats the offsets from all
// control records that its writer had read. So a reader needs only the last control record, plus
// any control records that were written concurrently.

import type { TopicPartition } from '../../admin/leaders.ts'
import { type OffsetRange, readRanges } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { textOf } from '../payloads/records.ts'
import { controlPartitions, numberHeader } from './job-record.ts'
import { merged, offsetRange, without } from './offset-ranges.ts'

/**
 * A control record with the value N in this header includes the contents of all records below
 * offset N, so a reader can skip those records.
 */
export const includesHeader = 'klamm.includes'

export interface DeadLetterState {
  /**
   * The id of the dead letter topic. The offsets of handled dead letters are stored with this id,
   * so that they are ignored if the topic is re-created.
   */
  readonly topicId: string
  /** The offset up to which the queue's `.job-control` topic was read. */
  readonly readUntil: number
  readonly handled: readonly OffsetRange[]
  readonly pending: readonly OffsetRange[]
}

export function rangesPartition({ topics }: QueueContext): TopicPartition {
  return { topic: topics.control, partition: controlPartitions.handled }
}

export async function readState(context: QueueContext): Promise<DeadLetterState> {
  const { core, topics } = context
  const at = rangesPartition(context)
  const [all, { start, end }] = await Promise.all([
    offsetRange(core, { topic: topics.dead, partition: 0 }),
    offsetRange(core, at),
  ])
  const { topicId } = await core.metadata.topic(topics.dead)
  // Start with every offset below the log start offset, because retention has deleted those dead
  // letters. Stored ranges below the log start offset then merge into this one range, which keeps
  // the list short.
  let handled: OffsetRange[] = [{ start: 0, end: all.start }]
  /**
   * Reads the `.job-control` records between the offsets `from` and `until`, and adds the dead
   * letter offsets that they contain to `handled`.
   *
   * Resolves with an offset N, taken from the `klamm.includes` header of the last record read. That
   * record includes the contents of all records below N, so the caller can skip those.
   */
  const merge = async (from: number, until: number): Promise<number> => {
    let includes = 0
    const ranges = merged([{ start: Math.max(start, from), end: until }])
    for await (const records of readRanges(core, at, ranges)) {
      for (const { key, value, headers } of records) {
        if (textOf(key) === topicId) handled = merged([...handled, ...rangesIn(value)])
        includes = numberHeader(headers, includesHeader) ?? 0
      }
    }
    return includes
  }
  await merge(await merge(end - 1, end), end - 1)
  return { topicId, readUntil: end, handled, pending: without(all, handled) }
}

export function rangesText(ranges: readonly OffsetRange[]): string {
  return JSON.stringify(ranges.map(({ start, end }) => [start, end]))
}

function rangesIn(value: Uint8Array | null): OffsetRange[] {
  try {
    const pairs = JSON.parse(textOf(value) ?? '') as [number, number][]
    return pairs.map(([start, end]) => ({ start, end }))
  } catch {
    return [] // No dead letter is hidden by a record that Klamm has not written.
  }
}
