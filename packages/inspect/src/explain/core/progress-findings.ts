// Findings about the progress of a consumer group whose members are connected, and about the
// trend of any group's lag.

import type { Finding } from './explanation.ts'
import {
  consumed,
  countChanges,
  first,
  isBehind,
  isStuck,
  lagOf,
  last,
  produced,
  progressOf,
  sum,
} from './measures.ts'
import type { Observations, ObservedPartition } from './observations.ts'
import { quotaNotes } from './rate-findings.ts'
import {
  capitalized,
  counted,
  durationText,
  memberText,
  nounsOf,
  numberText,
  partitionText,
  sentences,
  subjectText,
} from './text.ts'

/**
 * A working consumer commits within this time; Kafka Streams does so every 30 s. After it, both the
 * console and `explain` report a group with lag as a problem.
 */
export const stuckAfterMs = 45_000

/**
 * Reports a record that probably keeps failing. The sign of such a record is a member that makes no
 * progress in one partition while keeping up in its other partitions.
 */
export function failingRecord(observed: Observations): Finding | undefined {
  const found = byMember(observed).flatMap(own => (keepsUp(own) ? own.filter(isStuck) : []))
  if (found.length === 0) return undefined
  const stuck = first(found)
  return {
    code: 'failing_record',
    severity: 'problem',
    summary: `${capitalized(subjectText(observed))} does not get past offset ${offsetOf(stuck)} of ${partitionText(stuck)}: that record, or one soon after it, probably keeps failing.`,
    evidence: [
      ...sentences(found, each => stuckText(each, observed)),
      'Meanwhile the same member kept up with its other partitions.',
    ],
    nextStep:
      `Look for the error in the log of ${memberText(first(stuck.members))}. If there is none, ` +
      `check whether a handler hangs or the partition is paused. ${showRecordAdvice(stuck)}`,
  }
}

/** Reports a member that has a backlog but commits nothing in any of its partitions. */
export function stalledMember(observed: Observations): Finding | undefined {
  const found = byMember(observed)
    .filter(own => !keepsUp(own) && !own.some(each => isBehind(each) && consumed(each) > 0))
    .flatMap(own => own.filter(isStuck))
    .sort((a, b) => ageMs(b, observed) - ageMs(a, observed))
  if (found.length === 0) return undefined
  const stuck = first(found)
  const isOverdue = ageMs(stuck, observed) >= stuckAfterMs || observed.windowMs >= stuckAfterMs
  const interval = isOverdue
    ? ''
    : 'Clients commit only every 5 to 30 s, so first check again with `--window 60s`. '
  return {
    code: 'stalled',
    severity: isOverdue ? 'problem' : 'warning',
    summary: `${capitalized(subjectText(observed))} committed nothing in ${counted(found.length, 'partition')} for ${durationText(observed.windowMs)}, although records are waiting.`,
    evidence: [
      ...sentences(found, each => stuckText(each, observed)),
      ...quotaNotes(observed, found),
    ],
    nextStep: `${interval}Look in the log of ${memberText(first(stuck.members))} for a record that keeps failing, a handler that hangs, a crash, or commits that fail. ${showRecordAdvice(stuck)}`,
  }
}

/**
 * Reports whether a group is catching up or falling behind. Applies only to a group that is
 * consuming records, but did not clear its initial backlog during the observation window.
 */
export function lagTrend(observed: Observations): Finding | undefined {
  const { partitions, windowMs } = observed
  const behind = partitions.filter(isBehind)
  if (behind.length === 0 || sum(partitions, consumed) === 0) return undefined
  const [earlier, later] = [
    sum(behind, each => lowestLagPerHalf(each)[0]),
    sum(behind, each => lowestLagPerHalf(each)[1]),
  ]
  const { record } = nounsOf(observed)
  const subject = capitalized(subjectText(observed))
  const lag = counted(sum(partitions, lagOf), record)
  const evidence = [
    `In ${durationText(windowMs)}, ${counted(sum(partitions, produced), record)} arrived and ` +
      `consumers processed ${numberText(sum(partitions, consumed))}.`,
    `In the ${counted(behind.length, 'partition')} with a backlog, the minimum lag was ` +
      `${numberText(earlier)} during the first half of the observation window, and ` +
      `${numberText(later)} during the second half.`,
    ...(observed.group?.type === 'share'
      ? []
      : sentences(behind.filter(isStuck), each => stuckText(each, observed))),
  ]
  if (later <= earlier) {
    const trend = later < earlier ? 'is catching up' : 'its lag is not growing'
    const summary = `${subject} is ${lag} behind, and ${trend}.`
    return { code: 'catching_up', severity: 'ok', summary, evidence, nextStep: null }
  }
  return {
    code: 'falling_behind',
    severity: 'problem',
    summary: `${subject} is slower than its producers: it is ${lag} behind, and its lag is growing.`,
    evidence,
    nextStep: addCapacityAdvice(observed),
  }
}

export function stuckText(partition: ObservedPartition, observed: Observations): string {
  const position = last(partition.samples).progress?.position
  const age = ageMs(partition, observed)
  const next = age > 0 ? `; the next record's timestamp is ${durationText(age)} old` : ''
  return `In ${partitionText(partition)} the committed offset stayed at ${position}, with a lag of ${numberText(lagOf(partition))}${next}.`
}

/**
 * The lowest lag in each half of the observation window. Lag rises between commits, so the minimums
 * show the trend most reliably.
 */
function lowestLagPerHalf(partition: ObservedPartition): [number, number] {
  const lags = progressOf(partition).map(({ lag }) => lag)
  const half = Math.ceil(lags.length / 2)
  return [Math.min(...lags.slice(0, half)), Math.min(...lags.slice(-half))]
}

function addCapacityAdvice({ kind, group, partitions }: Observations): string {
  if (kind === 'queue') return 'Add workers, raise their `concurrency`, or make the handler faster.'
  const members = group === undefined ? 0 : last(group.samples).members.length
  if (group?.type === 'share' || members < partitions.length) {
    return 'Add consumers, or make the handler faster.'
  }
  return (
    'Make the handler faster, or add partitions and consumers: the group has ' +
    `${counted(members, 'member')} for ${counted(partitions.length, 'partition')}, ` +
    'so unless you add partitions, more consumers would be idle.'
  )
}

function byMember({ partitions }: Observations): ObservedPartition[][] {
  const assigned = partitions.filter(({ members }) => members.length > 0)
  return [...Map.groupBy(assigned, ({ members }) => first(members).memberId).values()]
}

/**
 * Whether a group member is keeping up. Only partitions in which the member makes progress count.
 * The member must have committed at least twice in one of them, and must not be behind in any.
 *
 * If a member keeps up but has one stuck partition, `klamm explain` suspects a failing record in
 * that partition. A member that is behind may simply be busy with the backlog of another partition.
 */
function keepsUp(own: readonly ObservedPartition[]): boolean {
  const moving = own.filter(each => consumed(each) > 0)
  const commits = (partition: ObservedPartition): number =>
    countChanges(progressOf(partition), (before, after) => after.position > before.position)
  return moving.some(each => commits(each) >= 2) && !moving.some(isBehind)
}

/** The age of the record at the group's position; 0 if unknown. */
function ageMs({ nextRecord }: ObservedPartition, { nowMs }: Observations): number {
  return nextRecord && nextRecord.timestamp > 0 ? Math.max(0, nowMs - nextRecord.timestamp) : 0
}

function offsetOf({ nextRecord, samples }: ObservedPartition): number | undefined {
  return nextRecord?.offset ?? last(samples).progress?.position
}

function showRecordAdvice(stuck: ObservedPartition): string {
  const place = `${stuck.topic} --partition ${stuck.partition} --offset ${offsetOf(stuck)}`
  return `\`klamm consume ${place} --count 1\` prints the record.`
}
