// Diagnoses a queue that is a job store. Its brokers know the state of every job, so the findings
// come from their summaries. The offsets of its topic also count state changes, and are not used.

import type { Finding } from './explanation.ts'
import { first, last, sum } from './measures.ts'
import type { Observations, ObservedStore } from './observations.ts'
import { minFailuresInARow, overdueMs, recentFailureMs } from './share-findings.ts'
import {
  blockedJobs,
  fullOutbox,
  hangingJobs,
  heldGroups,
  heldInReplay,
  longestRunningText,
  pausedQueue,
  queueLimit,
  rejectedJobs,
  statelessWorkers,
  stuckJobs,
  throughputText,
  tooNewJobs,
  unhandledJobs,
} from './store-holds.ts'
import {
  byPartition,
  countOf,
  countsOf,
  growthOf,
  hasProgressed,
  isBullmq,
  workersOf,
} from './store-measures.ts'
import {
  capitalized,
  counted,
  durationText,
  listed,
  numberText,
  sentences,
  shellWord,
  subjectText,
} from './text.ts'

export function storeFindings(
  observed: Observations,
  store: ObservedStore,
): (Finding | undefined)[] {
  const paused = pausedQueue(observed, store)
  const unattended =
    noWorkers(observed, store) ?? statelessWorkers(observed, store) ?? tooNewJobs(observed, store)
  const unhandled = unhandledJobs(observed, store)
  const held = heldInReplay(observed, store)
  const rejected = rejectedJobs(observed, store)
  const stuck = stuckJobs(observed, store)
  const limit = fullOutbox(observed, store) ?? queueLimit(observed, store)
  const groups = heldGroups(observed, store)
  const failing = failingJobs(observed, store)
  // A paused group explains the backlog only if no other job may start.
  const isOpen = last(store.samples).some(({ counts, heldBy }) => counts.waiting > 0 && !heldBy)
  const isExplained =
    (paused ?? unattended ?? unhandled ?? held ?? rejected ?? stuck ?? limit) !== undefined ||
    groups.some(({ code }) => code !== 'paused' || !isOpen)
  return [
    stuck,
    hangingJobs(observed, store),
    stuckOutbox(observed, store),
    // Only a worker's request makes a BullMQ job waiting.
    isBullmq(store) && isExplained ? undefined : overdueJobs(observed, store),
    paused,
    unattended,
    unhandled,
    held,
    rejected,
    limit,
    ...groups,
    failing,
    blockedJobs(observed, store),
    isExplained ? undefined : (stalled(observed, store) ?? backlog(observed, store)),
  ]
}

export function healthyStoreEvidence(observed: Observations, store: ObservedStore): string[] {
  const texts = {
    delayed: 'for their time',
    blocked: 'for dependencies',
    suspended: 'in a step',
  } as const
  const others = (['delayed', 'blocked', 'suspended'] as const).flatMap(state => {
    const count = countOf(store, state)
    return count === 0 ? [] : `${numberText(count)} ${texts[state]}`
  })
  return [
    `It has ${counted(workersOf(last(store.samples)), 'worker')}.`,
    throughputText(observed, store),
    ...(others.length > 0 ? [`Other jobs wait: ${others.join(', ')}.`] : []),
  ]
}

function noWorkers(observed: Observations, store: ObservedStore): Finding | undefined {
  const subject = capitalized(subjectText(observed))
  const window = durationText(observed.windowMs)
  const nextStep = 'Start a worker. If one is running, its `error` event says why it gets no jobs.'
  if (workersOf(last(store.samples)) > 0) {
    const unread = byPartition(store).flatMap((samples, i) =>
      samples.every(({ workers, counts }) => workers.length === 0 && counts.waiting > 0) ? i : [],
    )
    if (unread.length === 0) return undefined
    const summary = `${subject} has waiting jobs in ${counted(unread.length, 'partition')} without a worker.`
    const evidence = [`For ${window}, no worker was connected to partition ${listed(unread)}.`]
    return { code: 'no_members', severity: 'problem', summary, evidence, nextStep }
  }
  const waiting = countOf(store, 'waiting')
  const overdue = isBullmq(store) ? overdueOf(observed, store) : []
  const work =
    waiting > 0
      ? `, and ${counted(waiting, 'job')} to process`
      : overdue[0] && ', and delayed jobs that are due'
  const wasEmpty = store.samples.every(partitions => workersOf(partitions) === 0)
  return {
    code: 'no_members',
    severity: work ? 'problem' : 'warning',
    summary: `${subject} has no workers${work ?? ''}.`,
    evidence: [
      wasEmpty
        ? `No worker was connected in ${window}.`
        : `The last worker left within the last ${window}.`,
      throughputText(observed, store),
    ],
    nextStep,
  }
}

function failingJobs(observed: Observations, store: ObservedStore): Finding | undefined {
  const { windowMs, nowMs, name } = observed
  const { lastFailure, retries } = store
  const [failed, newlyDead] = [growthOf(store, 'failed'), growthOf(store, 'dead')]
  const succeeded = growthOf(store, 'completed')
  const retrying = sum(last(store.samples), each => each.retrying)
  const dead = countOf(store, 'dead')
  const inARow = lastFailure?.inARow ?? 0
  const isRecent = nowMs - (lastFailure?.time ?? 0) < recentFailureMs
  const isSeries = isRecent && dead > 0 && inARow >= minFailuresInARow
  if (failed + newlyDead + retrying === 0 && !isSeries) return undefined
  const hasSucceeded = last(store.samples).some(({ totals }) => totals.completed > 0)
  const isAllFailing =
    succeeded === 0 && (!hasSucceeded || Math.max(failed, inARow) >= minFailuresInARow)
  const subject = subjectText(observed)
  const queue = shellWord(name)
  const ago = durationText(Math.max(0, nowMs - (lastFailure?.time ?? nowMs)))
  const redrive = ` \`klamm queue jobs ${queue} --state dead --stack\` shows the dead letters; after a fix, \`klamm queue redrive ${queue} --all\` runs them again.`
  return {
    code: 'failing_record',
    // A few failures among many successes are part of normal operation.
    severity: isAllFailing || newlyDead > succeeded ? 'problem' : 'warning',
    summary: isAllFailing
      ? `The jobs of ${subject} fail, and none succeeded in ${durationText(windowMs)}.`
      : `Some jobs of ${subject} failed and ${newlyDead > 0 ? 'became dead letters' : 'are retried'}.`,
    evidence: [
      ...(lastFailure?.error ? [`The last error, ${ago} ago: ${lastFailure.error}`] : []),
      ...(inARow > 1 ? [`The last ${numberText(inARow)} attempts failed.`] : []),
      `In ${durationText(windowMs)}, ${counted(failed, 'attempt')} failed and ${numberText(succeeded)} succeeded. New dead letters: ${numberText(newlyDead)}, waiting for a retry: ${numberText(retrying)}.`,
      ...sentences(retries, ({ id, attemptsMade, error }) => {
        const attempts = counted(attemptsMade, 'failed attempt')
        return `Job ${id} is waiting for a retry after ${attempts}${error === undefined ? '.' : `: ${error}`}`
      }),
      ...(store.limits?.ordered && retrying > 0
        ? ['The queue is ordered, so a failing job holds up all later jobs with its key.']
        : []),
    ],
    nextStep: `\`klamm queue job ${queue} JOB\` shows the attempts of a job, with their stack traces.${dead > 0 ? redrive : ''}`,
  }
}

function stuckOutbox(observed: Observations, store: ObservedStore): Finding | undefined {
  const stuck = byPartition(store).flatMap((samples, partition) => {
    const sizes = samples.map(({ outbox }) => outbox)
    const isStuck = sizes.every((size, i) => size > 0 && size >= (sizes[i - 1] ?? 0))
    return isStuck ? { partition, size: last(sizes) } : []
  })
  if (stuck.length === 0) return undefined
  return {
    code: 'stalled',
    severity: 'problem',
    summary: `The outbox of ${subjectText(observed)} is stuck: jobs and results for other queues, or copies of dead letters, are not delivered.`,
    evidence: sentences(
      stuck,
      ({ partition, size }) =>
        `The outbox of ${store.topic}-${partition} has ${counted(size, 'message')}, and did not shrink in ${durationText(observed.windowMs)}.`,
    ),
    nextStep: `Run \`klamm cluster health\`: the topic dlq.${store.topic} and the other queues of its flows must be writable. The log file of the partition's leader has the error.`,
  }
}

function overdueOf({ nowMs }: Observations, store: ObservedStore) {
  return last(store.samples).flatMap(({ nextDueAt = nowMs }, partition) =>
    nowMs - nextDueAt >= overdueMs ? { partition, ms: nowMs - nextDueAt } : [],
  )
}

function overdueJobs(observed: Observations, store: ObservedStore): Finding | undefined {
  const overdue = overdueOf(observed, store)
  if (overdue.length === 0) return undefined
  const summary = `Delayed jobs of ${subjectText(observed)} are overdue`
  const evidence = sentences(
    overdue,
    ({ partition, ms }) => `A job in ${store.topic}-${partition} was due ${durationText(ms)} ago.`,
  )
  if (!isBullmq(store)) {
    return {
      code: 'stalled',
      severity: 'problem',
      summary: `${summary}: the broker has not made them waiting.`,
      evidence,
      nextStep:
        "Check that the clock of the partition's leader agrees with the clock of this host.",
    }
  }
  // Each request makes only so many of them waiting.
  if (hasProgressed(store)) return undefined
  const isBusy = countOf(store, 'active') > 0
  return {
    code: 'stalled',
    severity: isBusy ? 'warning' : 'problem',
    summary: `${summary}: no worker has asked for a job since then.`,
    evidence: [...evidence, ...longestRunningText(observed, store)],
    nextStep: isBusy
      ? 'Add workers or raise their `concurrency`.'
      : "Check whether the workers are paused or blocked, and whether their clocks agree with this host's.",
  }
}

function stalled(observed: Observations, store: ObservedStore): Finding | undefined {
  const waiting = countsOf(store, 'waiting')
  const isUnmoved = first(waiting) > 0 && waiting.every(count => count >= first(waiting))
  if (!isUnmoved || hasProgressed(store)) return undefined
  const active = Math.max(...countsOf(store, 'active'))
  return {
    code: 'stalled',
    severity: active === 0 ? 'problem' : 'warning',
    summary: `${capitalized(subjectText(observed))} finished no job in ${durationText(observed.windowMs)}, although it has ${numberText(last(waiting))} waiting.`,
    evidence:
      active === 0
        ? ['The workers are connected, but did not acquire any jobs.']
        : [
            `The workers had at most ${counted(active, 'job')} in progress.`,
            ...longestRunningText(observed, store),
          ],
    nextStep:
      active === 0
        ? 'Check whether the workers are paused, blocked, or have crashed.'
        : 'If the jobs normally take this long, add workers or raise their `concurrency`. ' +
          (isBullmq(store)
            ? 'Otherwise a processor hangs, and BullMQ has no timeout that would end it.'
            : 'Otherwise give the worker a `timeout` for handlers that hang.'),
  }
}

/** Reported if jobs that were waiting at the start still are. The minimums show the trend best. */
function backlog(observed: Observations, store: ObservedStore): Finding | undefined {
  const waiting = countsOf(store, 'waiting')
  const ended = growthOf(store, 'completed') + growthOf(store, 'failed')
  if (ended >= first(waiting) || last(waiting) <= 1) return undefined
  const half = Math.ceil(waiting.length / 2)
  const growth = Math.min(...waiting.slice(-half)) - Math.min(...waiting.slice(0, half))
  const subject = capitalized(subjectText(observed))
  const jobs = counted(last(waiting), 'job')
  const evidence = [throughputText(observed, store)]
  if (growth <= 0) {
    const trend = growth < 0 ? 'is catching up' : 'its backlog is not growing'
    const summary = `${subject} is ${jobs} behind, and ${trend}.`
    return { code: 'catching_up', severity: 'ok', summary, evidence, nextStep: null }
  }
  return {
    code: 'falling_behind',
    severity: 'problem',
    summary: `${subject} is slower than its producers: it is ${jobs} behind, and its backlog is growing.`,
    evidence,
    nextStep: 'Add workers, raise their `concurrency`, or make the handler faster.',
  }
}
