// Determines where `klamm consume` starts reading, and prints a notice if that differs from the
// requested position.

import type { Admin, SeekTarget, TopicPartition } from '@klamm/client'
import { InvalidArgumentError } from 'commander'
import { namedOffsetSpec, type OffsetSpec, time } from '../arguments.ts'
import { printStatus } from '../output.ts'

/**
 * The position at which to start reading. A negative offset counts back from the end of the
 * partition.
 */
export type Start = OffsetSpec | { readonly offset: number }

/** Parses --offset, in the formats that Kafka's console consumer and kcat accept. */
export function offsetStart(text: string, nowMs: number): Start {
  if (/^-0+$/.test(text)) return 'latest'
  if (/^-?\d{1,15}$/.test(text)) return { offset: Number(text) }
  const start = /^s@\d+$/.test(text) ? time(text.slice(2), nowMs) : namedOffsetSpec(text)
  if (start !== undefined) return start
  throw new InvalidArgumentError(
    '--offset must be a number, -N (the last N records), earliest, latest, or s@ followed by a ' +
      `timestamp in ms, got '${text}'`,
  )
}

/**
 * Returns the position to seek to in each partition. Returns an empty list for 'earliest' and
 * 'latest', which the consumer's offset reset policy handles.
 */
export async function seeksOf(
  admin: Admin,
  start: Start,
  partitions: readonly TopicPartition[],
  isolationLevel: 'read_committed' | 'read_uncommitted',
): Promise<(TopicPartition & SeekTarget)[]> {
  if (typeof start === 'string') return []
  if (typeof start === 'number') return partitions.map(each => ({ ...each, timestamp: start }))
  // The last N records are those that can be read now.
  const options = start.offset < 0 ? { isolationLevel } : {}
  const offsetsAt = (at: 'earliest' | 'latest') =>
    admin.listOffsets(
      partitions.map(each => ({ ...each, at })),
      options,
    )
  const [lows, highs] = await Promise.all([offsetsAt('earliest'), offsetsAt('latest')])
  return partitions.map(({ topic, partition }, i) => {
    const [low, high] = [lows[i]?.offset ?? 0, highs[i]?.offset ?? 0]
    const wanted = start.offset < 0 ? high + start.offset : start.offset
    const offset = Math.min(Math.max(wanted, low), high)
    if (start.offset >= 0 && offset !== wanted) {
      printStatus(
        `offset ${wanted} is out of range for ${topic}-${partition}: starting at ${offset}`,
      )
    }
    return { topic, partition, offset }
  })
}

/**
 * Prints a notice if the group has committed offsets, because they take precedence over --from
 * start and --from end.
 */
export async function noticeCommittedOffsets(
  admin: Admin,
  groupId: string,
  topic: string,
  start: 'earliest' | 'latest',
): Promise<void> {
  const [found] = await admin.fetchOffsets({ groupId, topics: [topic] })
  const partitions = found?.partitions ?? []
  const committed = partitions.filter(({ offset }) => offset >= 0).length
  if (committed === 0) return
  const to = start === 'earliest' ? 'start' : 'end'
  const where =
    committed === partitions.length ? '' : ` for ${committed} of ${partitions.length} partitions`
  printStatus(
    `--from ${to} is ignored${where}: group ${groupId} resumes at its committed offsets; ` +
      `\`klamm group seek ${groupId} -t ${topic} --to ${to}\` resets them`,
  )
}
