// Findings about offsets: a position outside the log, and a last stable offset that does not move.

import type { Finding } from './explanation.ts'
import {
  countChanges,
  first,
  isBlockedByTransaction,
  isUnmoved,
  last,
  produced,
  progressOf,
  sum,
  uncommittedOf,
} from './measures.ts'
import { unassignedPartitions } from './member-findings.ts'
import type { Observations, ObservedPartition } from './observations.ts'
import {
  capitalized,
  counted,
  durationText,
  listed,
  memberText,
  nounsOf,
  numberText,
  partitionText,
  sentences,
  shellWord,
  subjectText,
} from './text.ts'

/** A transaction that has been open for less than this time is probably about to commit. */
const longTransactionMs = 10_000

export function offsetOutOfRange(observed: Observations): Finding | undefined {
  // Skip share groups: brokers automatically move their start offset back into the log's range.
  if (observed.group === undefined || observed.group.type === 'share') return undefined
  const unassigned = new Set(unassignedPartitions(observed))
  const read = observed.partitions.filter(each => !unassigned.has(each))
  const below = read.filter(each => deletedUnread(each) > 0)
  const found = below.length > 0 ? below : read.filter(isBeyondEnd)
  if (found.length === 0) return staleOffsets(observed, [...unassigned].filter(isOutOfRange))
  const subject = capitalized(subjectText(observed))
  const seek = `klamm group seek ${shellWord(observed.name)} -t ${first(found).topic} --to start`
  const reset =
    "Klamm's consumers continue at the oldest record. Others follow `auto.offset.reset`, and " +
    'with `latest` they skip all records that are still in the log. ' +
    `To read those records, stop the consumers and run \`${seek}\`.`
  return {
    code: 'offset_out_of_range',
    severity: 'problem',
    summary:
      below.length > 0
        ? `${subject} has committed offsets below the log start offset: ` +
          `it may have missed up to ${counted(sum(below, deletedUnread), 'record')} ` +
          'that the log no longer contains.'
        : `${subject} has committed offsets beyond the end of the log, which was probably truncated or re-created.`,
    evidence: sentences(found, rangeText),
    nextStep:
      below.length > 0
        ? `${reset} Raise \`retention.ms\` to keep this from happening again.`
        : reset,
  }
}

/**
 * Reports committed offsets that are out of range in partitions that no member reads. Such offsets
 * are normal after a group stops reading a topic, because retention eventually deletes the records
 * that the offsets point to.
 */
function staleOffsets(
  observed: Observations,
  found: readonly ObservedPartition[],
): Finding | undefined {
  if (found.length === 0) return undefined
  const topics = listed([...new Set(found.map(({ topic }) => topic))])
  const unread = found.length === 1 ? 'that partition' : 'those partitions'
  return {
    code: 'offset_out_of_range',
    severity: 'warning',
    summary:
      `${capitalized(subjectText(observed))} has out-of-range offsets in ` +
      `${counted(found.length, 'partition')} of ${topics}. No member reads ${unread}.`,
    evidence: sentences(found, rangeText),
    nextStep:
      'If the group is no longer meant to read the topic, the offsets are harmless. ' +
      'Otherwise subscribe a consumer of the group to the topic. That consumer will reset ' +
      'the offsets according to `auto.offset.reset`.',
  }
}

function rangeText(partition: ObservedPartition): string {
  const { progress, logStart, high } = last(partition.samples)
  return `In ${partitionText(partition)} the committed offset is ${progress?.position}, but the log starts at ${logStart} and ends at ${high}.`
}

export function isOutOfRange(partition: ObservedPartition): boolean {
  return deletedUnread(partition) > 0 || isBeyondEnd(partition)
}

function deletedUnread({ samples }: ObservedPartition): number {
  const { progress, logStart } = last(samples)
  return progress === undefined ? 0 : Math.max(0, logStart - progress.position)
}

/**
 * Whether the group's committed offset is beyond the end of the log.
 *
 * One sample is not enough to decide. A sample reads the end offset first and the committed offset
 * afterwards. In between, the log can grow and the group can commit a higher offset. So the
 * committed offsets of all samples must exceed the latest end offset.
 */
function isBeyondEnd({ samples }: ObservedPartition): boolean {
  const { high } = last(samples)
  return samples.every(({ progress }) => progress !== undefined && progress.position > high)
}

/** Reports partitions with records in which a consumer group has no offset, and so no known lag. */
export function noCommittedOffset(observed: Observations): Finding | undefined {
  const { group, partitions, name, windowMs } = observed
  if (group === undefined || group.type === 'share') return undefined
  const found = partitions
    .filter(each => uncommittedOf(each) > 0)
    .sort((a, b) => uncommittedOf(b) - uncommittedOf(a))
  if (found.length === 0) return undefined
  const subject = capitalized(subjectText(observed))
  const where = listed(found.map(partitionText))
  const neverCommits = partitions.every(each => progressOf(each).length === 0)
  // A consumer that starts at the end of a partition may commit nothing until a record arrives. It
  // is stuck only if records arrived, and it has since committed elsewhere.
  const arrivedAt = Math.min(...found.filter(each => each.members.length > 0).map(firstGrowth))
  const isStuck = partitions.some(({ samples }) => {
    // Start after the arrival, so that the consumer had a sampling interval to process the record.
    const positions = samples
      .slice(arrivedAt + 1)
      .flatMap(({ progress }) => progress?.position ?? [])
    return countChanges(positions, (before, after) => after > before) > 0
  })
  const { topic, partition } = first(found)
  return {
    code: 'no_committed_offset',
    severity: isStuck ? 'problem' : 'warning',
    summary: neverCommits
      ? `${subject} has no committed offset in ${where}: it never commits, or it does not get past its first record.`
      : `${subject} has no committed offset in ${where}, where up to ${counted(sum(found, uncommittedOf), 'record')} may be unread.`,
    evidence: sentences(found, each => {
      const { logStart, high } = last(each.samples)
      const [member] = each.members
      const reader = member === undefined ? 'no member' : memberText(member)
      return `${partitionText(each)} is assigned to ${reader}. Its log starts at ${logStart} and ends at ${high}, and grew by ${numberText(produced(each))} in ${durationText(windowMs)}.`
    }),
    nextStep:
      'Check that the consumers commit, and look in their logs for a first record that keeps failing: ' +
      `\`klamm consume ${topic} --partition ${partition} --from start --count 1\` prints it. ` +
      'If they are meant to skip the existing records, stop them and run ' +
      `\`klamm group seek ${shellWord(name)} -t ${topic} -p ${partition} --to end\`.`,
  }
}

/** The index of the first sample in which the log had grown; Infinity if it never did. */
function firstGrowth({ samples }: ObservedPartition): number {
  const at = samples.findIndex(({ high }) => high > first(samples).high)
  return at < 0 ? Number.POSITIVE_INFINITY : at
}

export function openTransaction(observed: Observations): Finding | undefined {
  const { kind, partitions, windowMs, nowMs } = observed
  const held = partitions.filter(kind === 'topic' ? isBlockedByTransaction : waitsForTransaction)
  if (held.length === 0) return undefined
  const ageOf = ({ transaction }: ObservedPartition): number =>
    Math.max(windowMs, nowMs - (transaction?.coordinated?.startMs ?? nowMs))
  const oldestFirst = held.toSorted((a, b) => ageOf(b) - ageOf(a))
  const oldest = first(oldestFirst)
  const hidden = sum(held, ({ samples }) => last(samples).high - last(samples).lastStable)
  const readers = kind === 'topic' ? '`read_committed` consumers' : subjectText(observed)
  const isAssumed = kind !== 'topic' && last(oldest.samples).progress?.records === undefined
  const assumption =
    "The group's position is at the last stable offset, where `read_committed` consumers wait."
  return {
    code: 'open_transaction',
    severity: ageOf(oldest) >= longTransactionMs ? 'problem' : 'warning',
    summary:
      'An open transaction keeps the last stable offset from advancing. This hides up to ' +
      `${counted(hidden, nounsOf(observed).record)} from ${readers}.`,
    evidence: [
      ...sentences(oldestFirst, each => blockedPartitionText(each, ageOf(each))),
      ...(isAssumed ? [assumption] : []),
    ],
    nextStep: endTransactionAdvice(oldest),
  }
}

/**
 * Whether the group is waiting for an open transaction to end. Such a group has received every
 * record before the last stable offset, and no later record. The last stable offset cannot advance
 * while the transaction is open.
 */
export function waitsForTransaction(partition: ObservedPartition): boolean {
  const { progress, lastStable } = last(partition.samples)
  if (progress === undefined || !isBlockedByTransaction(partition)) return false
  const { position, records, finished, lag } = progress
  if (records !== undefined) return records.waiting === 0 && finished + lag === lastStable
  if (position === lastStable) return true
  if (position > lastStable || !isUnmoved(partition)) return false
  const { nextRecord } = partition
  return nextRecord === null || (nextRecord === undefined && position === lastStable - 1)
}

function blockedPartitionText(partition: ObservedPartition, ageMs: number): string {
  const { lastStable, high } = last(partition.samples)
  const offsets = `In ${partitionText(partition)} the last stable offset stayed at ${lastStable}, and the high watermark is ${high}.`
  const { transaction } = partition
  if (transaction === undefined) return offsets
  const { producerId, coordinated } = transaction
  if (coordinated === undefined) {
    return (
      `${offsets} The transaction belongs to producer id ${producerId}, ` +
      'which no coordinator lists: either the transaction is hanging, or you lack Describe ' +
      'permission on its transactional id.'
    )
  }
  return `${offsets} The transaction of ${coordinated.transactionalId} has been open for ${durationText(ageMs)}; its timeout is ${durationText(coordinated.timeoutMs)}.`
}

function endTransactionAdvice({ topic, transaction }: ObservedPartition): string {
  const id = transaction?.coordinated?.transactionalId
  if (id === undefined) {
    return `Find the transaction with \`klamm txn ls --state Ongoing\` or \`klamm txn ls --hanging -t ${topic}\`, and end it with \`klamm txn abort\`.`
  }
  return `Make the producer commit or abort, or wait for the timeout. \`klamm txn abort ${shellWord(id)} --yes\` aborts the transaction now and fences the producer.`
}
