// Reads the counts and the last death of all queues, for sorted lists and for the overview.

import { KafkaError } from '@klamm/client'
import { listQueues, QueueInspector } from '@klamm/client/internal'
import { queueProblems, unfinishedMigration } from '@klamm/inspect/health/queue-warnings'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { orError } from '@klamm/inspect/state/or-error'
import { type QueueState, readQueueState } from '@klamm/inspect/state/queue-state'
import { withShortTimeout } from '@klamm/inspect/state/short-timeout'
import { describeAllJobs } from '@klamm/inspect/state/stores'
import type { QueueFinding } from '../api/attention.ts'
import type { QueueSummary } from '../api/queues.ts'
import type { CallOptions, UserContext } from './context.ts'
import { maxSweptAgeMs, Sweep } from './sweep.ts'

/** The number of queues whose job counts are requested concurrently. */
export const parallelQueues = 16

const maxErrorLength = 300

type Failure = NonNullable<QueueFinding['last']>

export interface SweptQueue {
  readonly summary: QueueSummary
  /** Set for a job store that could be read. */
  readonly storeTopic?: string | undefined
  /** A number that changes when a job dies. */
  readonly deaths?: number | undefined
  /** Undefined if none is known, and an error if it could not be read. */
  readonly lastDeath?: Failure | KafkaError | undefined
  /** The last failed attempt, if jobs wait for a retry. Only job stores report it. */
  readonly lastFailure?: Failure | undefined
}

export function allQueues({ core, cached }: UserContext): Promise<string[]> {
  return cached('queues', 1_000, call => listQueues(core, call))
}

export function summaryOf(name: string, state: QueueState): QueueSummary {
  const { counts, workers, summary, stuck, overdue } = state
  const { suspended, blocked } = summary?.counts ?? {}
  const problems = summary ? queueProblems({ ...summary, oldestWaitingMs: 0 }) : []
  const warnings = problems.filter(text => stuck === undefined || !text.startsWith(stuck.text))
  if (state.isMigrating) warnings.push(unfinishedMigration(name))
  return {
    name,
    counts: KafkaError.is(counts)
      ? null
      : { ...counts, suspended, blocked, oldestWaitingAt: counts.oldestWaitingAt ?? null },
    workers: KafkaError.is(workers) ? null : workers,
    isPaused: summary?.paused,
    isBullmq: summary?.bullmq && true,
    stuck,
    overdue,
    warnings: warnings.length > 0 ? warnings : undefined,
    error: [counts, workers].find(KafkaError.is)?.message ?? null,
  }
}

interface Opened {
  readonly summary: QueueSummary
  readonly queue?: QueueInspector
  readonly state?: QueueState
}

/** If a queue cannot be read, its summary has an `error`. */
export function readQueues(
  { core }: UserContext,
  names: readonly string[],
  call: CallOptions,
): Promise<Opened[]> {
  return concurrently(names, parallelQueues, async name => {
    if (call.signal.aborted) throw new KafkaError('ERR_ABORTED', 'the browser has disconnected')
    const queue = await orError(QueueInspector.open(withShortTimeout(core), name))
    if (KafkaError.is(queue)) {
      return { summary: { name, counts: null, workers: null, error: queue.message } }
    }
    const state = await readQueueState(queue, call)
    return { summary: summaryOf(name, state), queue, state }
  })
}

const newSweep = ({ clock }: UserContext) => new Sweep<SweptQueue>(clock)

/** Reads as many of the queues in `names` as the time allows. */
export async function sweepQueues(
  user: UserContext,
  names: readonly string[],
  budgetMs: number,
  call: CallOptions,
): Promise<Pick<Sweep<SweptQueue>, 'get'>> {
  const sweep = user.state(newSweep)
  sweep.keepOnly(await allQueues(user))
  const read = async (chunk: readonly string[]): Promise<SweptQueue[]> =>
    await concurrently(await readQueues(user, chunk, call), parallelQueues, opened =>
      withFailures(opened, sweep.get(opened.summary.name), user.clock.wallMs()),
    )
  await sweep.advance({ names, budgetMs, chunkSize: parallelQueues, read })
  return sweep
}

/** `before` is at most `maxSweptAgeMs` old. */
async function withFailures(
  { summary, queue, state }: Opened,
  before: SweptQueue | undefined,
  nowMs: number,
): Promise<SweptQueue> {
  if (queue === undefined || summary.counts === null) return { summary }
  const { totals, retrying = 0, lastError } = state?.summary ?? {}
  const failure = lastError && failureOf(lastError.at, lastError.error)
  const deaths = totals?.dead ?? summary.counts.dead
  const found = {
    summary,
    deaths,
    storeTopic: queue.onKafka ? undefined : queue.topic,
    lastFailure: retrying > 0 ? failure : undefined,
  }
  const isSame = before?.deaths === deaths && !KafkaError.is(before.lastDeath)
  if (summary.counts.dead > 0) {
    const isKnown = isSame && before.summary.counts?.dead === summary.counts.dead
    return { ...found, lastDeath: isKnown ? before.lastDeath : await orError(lastDeathOf(queue)) }
  }
  // A queue that keeps no dead jobs still counts them. One whose dead jobs were redriven is well.
  if (before?.summary.counts?.dead !== 0) return found
  if (isSame) return { ...found, lastDeath: before.lastDeath }
  const isRecent = failure !== undefined && nowMs - failure.at <= maxSweptAgeMs
  return { ...found, lastDeath: isRecent ? failure : failureOf(nowMs, undefined) }
}

async function lastDeathOf(queue: QueueInspector): Promise<Failure | undefined> {
  if (queue.onKafka !== undefined) {
    const last = await queue.onKafka.deadLetterAt((await queue.onKafka.deadLetterEnd()) - 1)
    return last && failureOf(last.failedAt, last.error)
  }
  const query = { op: 'list', state: 'dead', order: 'newest', limit: 1 } as const
  const pages = await describeAllJobs(queue.core, queue.topic, query)
  return pages
    .flatMap(({ items }) => items.map(job => failureOf(job.finishedAt ?? job.addedAt, job.error)))
    .sort((a, b) => b.at - a.at)[0]
}

function failureOf(at: number, error: string | undefined): Failure {
  return { at, error: error?.split('\n', 1)[0]?.slice(0, maxErrorLength) ?? null }
}
