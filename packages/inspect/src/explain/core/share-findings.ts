// Detects failing and stalled records in a share group for `klamm explain`. The checks
// also cover queues on Apache Kafka, whose workers form a share group.

import { type Failures, failuresOf } from '../../state/core/failures.ts'
import type { Finding } from './explanation.ts'
import {
  backlogOf,
  consumed,
  first,
  isStuck,
  isUnmoved,
  lagOf,
  progressOf,
  sum,
} from './measures.ts'
import type { Observations, ObservedPartition, ShareRecords } from './observations.ts'
import { quotaNotes } from './rate-findings.ts'
import {
  capitalized,
  counted,
  durationText,
  nounsOf,
  numberText,
  partitionText,
  sentences,
  subjectText,
} from './text.ts'

/**
 * A delayed job counts as overdue once this much time has passed since it was due. The margin
 * allows for clock skew.
 */
export const overdueMs = 60_000

/** From this many failed attempts in a row, the cause is not a single mishap. */
export const minFailuresInARow = 3

/** Once its jobs have all become dead letters, a queue counts as failing for this long. */
export const recentFailureMs = 10 * 60_000

export function failingJobs(observed: Observations): Finding | undefined {
  const { queue, partitions, windowMs, name, nowMs } = observed
  const { record, member } = nounsOf(observed)
  const retrying = partitions.filter(isRetrying)
  const newlyDead = queue?.newlyDead ?? 0
  const failures = failuresOf(partitions.flatMap(each => progressOf(each).at(-1)?.outcomes ?? []))
  const isSeries = failures.inARow >= minFailuresInARow
  const isRecent = nowMs - (failures.last?.timeMs ?? 0) < recentFailureMs
  const isPending = sum(partitions, lagOf) > 0 || (isRecent && Boolean(queue?.dead))
  if (retrying.length + newlyDead === 0 && !(isSeries && isPending)) return undefined
  const succeeded = succeededOf(observed, newlyDead)
  const isAllFailing = succeeded === 0 && (isSeries || !failures.hasSucceeded)
  const subject = subjectText(observed)
  const lastDead = queue?.lastDead
  const error = lastDead ? ` The last one, ${lastDead.id}, failed with: ${lastDead.error}` : ''
  const dead = `${counted(newlyDead, 'job')} became ${newlyDead === 1 ? 'a dead letter' : 'dead letters'} in ${durationText(windowMs)}.${error}`
  const peek = ` \`klamm queue peek ${name} --state dead\` shows the dead letters.`
  const some =
    retrying.length > 0
      ? `At least one ${record} of ${subject} keeps failing.`
      : `Some ${record}s of ${subject} failed and ${newlyDead > 0 ? 'became dead letters' : 'are waiting to be retried'}.`
  return {
    code: 'failing_record',
    // A few failures among many successes are part of normal operation.
    severity: isAllFailing || newlyDead + retrying.length > succeeded ? 'problem' : 'warning',
    summary: isAllFailing
      ? `The ${record}s of ${subject} fail, and none succeeded in ${durationText(windowMs)}.`
      : some,
    evidence: [
      ...failuresText(failures, nowMs),
      ...(newlyDead > 0 ? [dead] : []),
      ...sentences(retrying, each => {
        const most = Math.max(...statesOf(each).map(({ backingOff }) => backingOff))
        return `In ${partitionText(each)} the ${record} at offset ${first(progressOf(each)).position} stayed unacknowledged, and up to ${counted(most, record)} waited for a retry.`
      }),
    ],
    nextStep: `Look for the cause in the ${member}s' logs${queue ? ' or `failed` events' : ''}.${queue?.dead ? peek : ''}`,
  }
}

function failuresText({ inARow, last }: Failures, nowMs: number): string[] {
  if (last === undefined) return []
  const ago = `${durationText(Math.max(0, nowMs - last.timeMs))} ago`
  return [
    last.error === null ? `The last failure was ${ago}.` : `The last error, ${ago}: ${last.error}`,
    ...(inARow > 1 ? [`The last ${numberText(inARow)} attempts failed.`] : []),
  ]
}

/**
 * The records that succeeded during the window. Where brokers do not report that, it is the records
 * that left their partition, less the `moved` ones, which may have left it by failing.
 */
function succeededOf({ partitions }: Observations, moved: number): number {
  const accepted = sum(partitions, partition => {
    const counts = progressOf(partition).map(({ outcomes }) => outcomes?.accepted ?? Number.NaN)
    // A new leader counts from 0.
    return sum([...counts.keys()].slice(1), i =>
      Math.max(0, (counts[i] ?? 0) - (counts[i - 1] ?? 0)),
    )
  })
  return Number.isNaN(accepted) ? Math.max(0, sum(partitions, consumed) - moved) : accepted
}

/**
 * Reports a share group that has connected members and waiting records, but did not finish a single
 * record during the observation window.
 */
export function stalledShareGroup(observed: Observations): Finding | undefined {
  const { partitions, windowMs, kind } = observed
  const waiting = partitions.filter(each => isStuck(each) && backlogOf(each) > 0)
  if (waiting.length === 0 || partitions.some(hasFinished)) return undefined
  const { record, member } = nounsOf(observed)
  const states = partitions.map(statesOf)
  const isKnown = states.every(each => each.length > 0)
  const active = sum(states, each => Math.max(0, ...each.map(({ active }) => active)))
  const isIdle = isKnown && active === 0
  const activity = isIdle
    ? `The ${member}s are connected, but did not acquire any ${record}s.`
    : `The ${member}s had at most ${counted(active, record)} in progress.`
  const slow =
    kind === 'queue'
      ? 'If the jobs normally take this long, add workers or raise their `concurrency`. ' +
        'Otherwise give the worker a `timeout` for handlers that hang.'
      : 'Unless the records normally take this long, look for handlers that hang.'
  return {
    code: 'stalled',
    severity: isIdle ? 'problem' : 'warning',
    summary: `${capitalized(subjectText(observed))} finished no ${record} in ${durationText(windowMs)}, although it has ${numberText(sum(partitions, lagOf))} to process.`,
    evidence: [
      isKnown ? activity : `The cluster does not report whether any ${record}s are in progress.`,
      ...quotaNotes(observed, waiting),
    ],
    nextStep: isIdle
      ? `Check whether the ${member}s are paused, blocked, or have crashed: a crashed one is listed until its session times out.`
      : slow,
  }
}

function statesOf(partition: ObservedPartition): ShareRecords[] {
  return progressOf(partition).flatMap(({ records }) => records ?? [])
}

/**
 * Whether the share group's start offset did not advance during the whole observation window, and
 * some record was waiting for a retry during most of that window.
 */
function isRetrying(partition: ObservedPartition): boolean {
  const backingOff = statesOf(partition).filter(each => each.backingOff > 0).length
  return isUnmoved(partition) && backingOff > partition.samples.length / 2
}

/**
 * Whether the share group finished at least one record in the partition.
 *
 * With Apache Kafka, the evidence is a rising start offset or a falling lag. `Progress.finished` is
 * not used, because it is computed as the high watermark minus the lag. Those two values come from
 * separate requests, so records that arrive in between distort the result.
 */
function hasFinished(partition: ObservedPartition): boolean {
  const progress = progressOf(partition)
  if (progress[0]?.records !== undefined) return consumed(partition) > 0
  return progress.some(({ position, lag }, i) => {
    const before = progress[i - 1]
    return before !== undefined && (position > before.position || lag < before.lag)
  })
}
