// Finds the jobs and adds of BullMQ. BullMQ calls its processors itself, so a job lasts from the
// backend's claim to the answer to its outcome, and BullMQ's telemetry gives it an async context.

import type { ProbedBackend } from '@klamm/client/internal/simulation'
import { textOf, type Work } from './run-faults.ts'

type Call = () => Promise<unknown>

/** The points of a process. */
export interface JobPoints {
  begin(work: Work): void
  /** Runs a processor. It names its job once it has started. */
  process(call: (identify: (work: Work | undefined) => void) => unknown): unknown
  end(work: Work, failure: string | undefined, commit: Call): Promise<unknown>
  send(call: Call, queue: string): Promise<unknown>
}

/** The methods that end an attempt, and its failure. */
const endings: Readonly<Record<string, string | undefined>> = {
  moveToCompleted: undefined,
  moveToWaitingChildren: undefined,
  moveToFailed: 'it will not be retried',
  moveToDelayed: 'it is delayed',
  retryJob: 'it will be retried',
  moveJobFromActiveToWait: 'it waits again',
}

export function watchBullmq(probed: ProbedBackend, points: JobPoints): void {
  const { backend, queue, options, isWorker } = probed
  const { lockDuration = 30_000, stalledInterval = 30_000, maxStalledCount = 1 } = options
  const held = new Map<string, Work>()
  const wrap = (name: string, around: (call: Call, first: unknown) => Promise<unknown>): void => {
    const method = Reflect.get(backend, name).bind(backend)
    Reflect.set(backend, name, (...args: unknown[]) => around(() => method(...args), args[0]))
  }
  const noteClaim = (answer: unknown): unknown => {
    const job = Object(Object(answer).result ?? answer)[0]
    if (!job) return answer
    const handler = `${job.name} of ${queue}`
    const work: Work = {
      handler,
      ids: [`${handler} ${job.id}`],
      text: textOf(job.data),
      job: {
        attemptsMade: job.attemptsMade + job.stalledCounter,
        isLastChance: job.stalledCounter >= Math.max(1, maxStalledCount),
        // One check marks the job and the next moves it. A restart can miss a check.
        redeliveryMs: lockDuration + 3 * stalledInterval,
      },
    }
    held.set(job.id, work)
    points.begin(work)
    return answer
  }
  for (const name of ['addJob', 'addJobs', 'addFlow'])
    wrap(name, call => points.send(call, queue || 'a flow'))
  if (!isWorker) return
  wrap('moveToActive', call => call().then(noteClaim))
  for (const [name, failure] of Object.entries(endings)) {
    wrap(name, async (call, job) => {
      const id = `${Object(job).id ?? job}`
      const work = held.get(id)
      const answer = await (work ? points.end(work, failure, call) : call())
      if (answer !== false && held.get(id) === work) held.delete(id)
      return noteClaim(answer)
    })
  }
  options.telemetry ??= telemetryOf(points, held)
}

interface Context {
  readonly isProcessor: boolean
  identify?: (work: Work | undefined) => void
}

function telemetryOf(points: JobPoints, held: ReadonlyMap<string, Work>): object {
  const ignore = (): void => {}
  const startSpan = (name: string): object => {
    const context: Context = { isProcessor: name.startsWith('process ') }
    const setAttributes = ({ 'bullmq.job.id': id }: Record<string, unknown>): void => {
      if (id !== undefined) context.identify?.(held.get(`${id}`))
    }
    const unused = { setAttribute: ignore, addEvent: ignore, recordException: ignore, end: ignore }
    return { ...unused, setAttributes, setSpanOnContext: () => context }
  }
  const within = (context: Context | undefined, call: () => unknown): unknown => {
    if (context?.isProcessor !== true) return call()
    return points.process(identify => {
      context.identify = identify
      return call()
    })
  }
  const contextManager = { with: within, active: ignore, getMetadata: ignore, fromMetadata: ignore }
  return { tracer: { startSpan }, contextManager }
}
