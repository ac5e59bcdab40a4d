// Observes a job store for `klamm explain`: samples the summaries of its partitions, and then looks
// up the jobs and groups that explain them.

import { KafkaError } from '@klamm/client'
import { pause, type QueueInspector, queueNameOf } from '@klamm/client/internal'
import {
  type DescribedJob,
  type JobQuery,
  jobLimits,
  type StoreSummary,
} from '@klamm/protocol/jobs'
import { backOffOf, lastFailureOfStore } from '../state/last-failure.ts'
import { orError } from '../state/or-error.ts'
import { describeAllJobs, readSummaries } from '../state/stores.ts'
import { last } from './core/measures.ts'
import type { HeldGroup, ObservedStore } from './core/observations.ts'
import { numberText } from './core/text.ts'
import { maxDelayedJobs, maxIncompleteRounds, sampleIntervals } from './limits.ts'
import { type Observer, truncatedFirstLine as quoted } from './observer.ts'

interface Samples {
  readonly windowMs: number
  readonly samples: readonly StoreSummary[][]
}

/** `store` is undefined if the leaders responded for less than half of the window. */
export async function observeStore(
  observer: Observer,
  queue: QueueInspector,
  plannedMs: number,
): Promise<{ readonly windowMs: number; readonly store: ObservedStore | undefined }> {
  const { topic } = queue
  const { windowMs, samples } = await sample(observer, topic, plannedMs)
  if (samples.length === 0) return { windowMs, store: undefined }
  const summaries = last(samples)
  if (summaries.some(({ totals, lastError }) => totals.failed > 0 && lastError === undefined)) {
    const isEssential = summaries.some(({ counts }) => counts.dead > 0)
    const why = `the user lacks an ACL (Read on topic ${topic})`
    observer.couldNotCheck('when and why jobs failed', why, { isEssential })
  }
  const oldest = async (state: DescribedJob['state'], limit: number, parts?: ['dependencies']) => {
    if (summaries.every(({ counts }) => counts[state] === 0)) return []
    const query: JobQuery<'list'> = { op: 'list', state, order: 'oldest', limit, parts }
    const pages = await observer.check(`${state} jobs`, () =>
      describeAllJobs<'list'>(observer.core, topic, query),
    )
    return (pages ?? []).flatMap(({ items }) => items).sort((a, b) => a.addedAt - b.addedAt)
  }
  const [limits, failure, delayed, suspended, [active], [blocked], [waiting]] = await Promise.all([
    observer.check('the limits of the queue', () => queue.settings()),
    observer.check('the last error', () => lastFailureOfStore(queue, summaries)),
    oldest('delayed', maxDelayedJobs),
    oldest('suspended', maxDelayedJobs, ['dependencies']),
    oldest('active', 1),
    oldest('blocked', 1, ['dependencies']),
    oldest('waiting', 1),
  ])
  const store: ObservedStore = {
    topic,
    samples,
    limits,
    heldGroups: await findHeldGroups(observer, topic, waiting),
    lastFailure: failure && { ...failure, error: failure.error && quoted(failure.error) },
    retries: [...delayed, ...suspended.flatMap(asRetry)]
      .filter(({ attemptsMade }) => attemptsMade > 0)
      .map(({ id, attemptsMade, runAt = 0, error }) => {
        return { id: quoted(id), attemptsMade, runAt, error: error && quoted(error) }
      }),
    oldestActive: active && {
      id: quoted(active.id),
      worker: quoted(active.worker ?? 'unknown'),
      startedAt: active.startedAt ?? active.timestamp,
    },
    oldestBlocked: blocked && {
      id: quoted(blocked.id),
      addedAt: blocked.addedAt,
      waitsFor: (blocked.dependencies ?? [])
        .filter(({ state }) => state === undefined)
        .map(each => ({ queue: queueNameOf(each.topic), id: quoted(each.id) })),
    },
  }
  return { windowMs, store }
}

function asRetry(job: DescribedJob): DescribedJob | [] {
  const { attemptsMade = 0, retryAt: runAt, error } = backOffOf(job) ?? {}
  return runAt === undefined ? [] : { ...job, attemptsMade, runAt, error }
}

async function sample(observer: Observer, topic: string, plannedMs: number): Promise<Samples> {
  const { clock } = observer.core.env
  const ends = { signal: observer.signal, closed: observer.core.scope.signal }
  const startMs = clock.monotonicMs()
  const intervalMs = plannedMs / sampleIntervals
  const rounds: { readonly atMs: number; readonly summaries: StoreSummary[] }[] = []
  const spanMs = (): number => (rounds.at(-1)?.atMs ?? 0) - (rounds[0]?.atMs ?? 0)
  for (let [atMs, failures] = [0, 0]; ; atMs = clock.monotonicMs() - startMs) {
    const summaries = await orError(readSummaries(observer.core, topic))
    if (!KafkaError.is(summaries)) {
      rounds.push({ atMs, summaries })
      const isEnough = atMs >= plannedMs && spanMs() >= plannedMs / 2
      if (isEnough) return { windowMs: spanMs(), samples: rounds.map(each => each.summaries) }
    } else if (!summaries.retriable || ++failures > maxIncompleteRounds) {
      observer.couldNotCheck("the queue's jobs and workers", summaries, { isEssential: true })
      return { windowMs: clock.monotonicMs() - startMs, samples: [] }
    }
    const dueMs = startMs + (Math.floor(atMs / intervalMs) + 1) * intervalMs
    do await pause(clock, Math.max(0, Math.ceil(dueMs - clock.monotonicMs())), ends)
    while (clock.monotonicMs() < dueMs)
  }
}

/** Reads the first page of groups, and the group of the job that has waited longest. */
async function findHeldGroups(
  observer: Observer,
  topic: string,
  oldestWaiting: DescribedJob | undefined,
): Promise<HeldGroup[]> {
  if (oldestWaiting === undefined) return []
  const what = 'the limits of all groups'
  const read = async (group: string | undefined) => {
    const query: JobQuery<'groups'> = { op: 'groups', group, limit: jobLimits.items }
    return (
      (await observer.check(what, () => describeAllJobs<'groups'>(observer.core, topic, query))) ??
      []
    )
  }
  const pages = await read(undefined)
  if (pages.some(({ cursor }) => cursor !== undefined)) {
    const why = `only the first ${numberText(jobLimits.items)} of each partition are read`
    observer.couldNotCheck(what, why)
    pages.push(...(await read(oldestWaiting.rules?.group ?? '')))
  }
  const held = new Map<string, HeldGroup>()
  for (const { group, waiting, active, heldBy } of pages.flatMap(({ items }) => items)) {
    if (heldBy !== undefined) held.set(group, { id: quoted(group), waiting, active, heldBy })
  }
  return [...held.values()].sort((a, b) => b.waiting - a.waiting)
}
