// Calls a worker's handler for one job or for one batch, and passes the end on to the attempts.

import { present, transient } from '@klamm/base'
import type { ProcessEvent } from '../../diagnostics.ts'
import { Headers } from '../../headers.ts'
import { heldDelayMs } from '../common/limits.ts'
import { type BatchLink, runLink } from '../definitions/definitions.ts'
import { cancelledError, heldError, lockLostError, workerClosedError } from '../errors/errors.ts'
import { isDelay } from '../errors/retry-after.ts'
import { asError, errorFields } from '../errors/thrown.ts'
import { hasSteps } from '../steps/host/replay-inputs.ts'
import type { JobSteps } from '../steps/job-steps.ts'
import { type HeldJob, orderKeyOf } from '../store/claim-session.ts'
import { bytesOf } from '../store/job-format.ts'
import type { BatchJob, Job } from '../types/types.ts'
import type { Attempt, AttemptContext } from './attempt.ts'
import { failureRunner, isFailureJob } from './failure-runs.ts'
import { MissingResult } from './job-result.ts'
import { JobRun, type RunEnd, type Runner } from './job-run.ts'
import type { Batching } from './job-source.ts'
import { afterRehearsals } from './rehearsals.ts'

export interface PreparedRun<Data, Result> {
  readonly run: JobRun<Data, Result>
  start(): void
}

/** The ends that the jobs of a batch have got one by one; see `BatchLink.failWithOthers`. */
type OwnEnds<Result> = ((RunEnd<Result> & { readonly sharedError?: Error }) | undefined)[]

type Ended<Data, Result> = (run: JobRun<Data, Result>) => void

export function singleRun<Data, Result>(
  context: AttemptContext<Data, Result>,
  attempt: Attempt<Data, Result>,
  onEnd: Ended<Data, Result>,
): PreparedRun<Data, Result> {
  const { store, worker } = context
  const job = present(attempt.job, 'only a decoded job runs')
  const timeoutMs = attempt.held.job.rules?.timeoutMs ?? worker.timeoutMs
  const steps = (): JobSteps => {
    attempt.steps.run ??= {
      timeoutMs,
      beginning: () => attempt.saveValidations(),
      progressed: () => attempt.progressed(),
      suspend: () => run.suspend(),
      stop: () => abortFor(run, job.id, 'cancelled'),
      release: () => run.release(workerClosedError()),
      hold: held => run.release(heldError(job.id, held), heldDelayMs),
      extendTimeout: ms => run.extendTimeout(ms),
      fail: error => run.abort('failed', error),
    }
    return attempt.steps
  }
  const [effects, hasState] = [() => attempt.effects, store.format.state !== undefined]
  const settings = {
    clock: store.context.core.env.clock,
    timeoutMs,
    steps,
    effects,
    hasState,
    validations: () => attempt.validations,
    canDelay: true,
    undoes: attempt.held.job.undo !== undefined,
    hasSteps: hasSteps(attempt.held.job),
    isUndoableRunning: () => attempt.steps.isUndoableRunning,
    holdsKey: () => attempt.held.revoked === undefined && orderKeyOf(attempt.held) !== undefined,
  }
  let trace: Trace | undefined
  const run: JobRun<Data, Result> = new JobRun(job, settings, end => {
    attempt.end(end)
    trace?.end(end)
    onEnd(run)
  })
  attempt.onRevoked = transient(reason => {
    if (!run.hasEnded) context.revokedRuns.add(run, attempt.held)
    abortFor(run, job.id, reason)
  })
  const start = (): void => {
    if (attempt.held.isStopping) {
      abortFor(run, job.id, 'cancelled')
      return
    }
    const { held } = attempt
    const runner = isFailureJob(held.job)
      ? failureRunner(store, worker, held)
      : afterRehearsals(context, attempt, settings)
    trace = traceOf(context, [attempt])
    if (trace === undefined) run.start(runner)
    else trace.around(() => run.start(runner))
  }
  return { run, start }
}

/**
 * The batch is aborted when it loses a claim, or when all its jobs are cancelled. If a batch of
 * several fails, `spares` is asked for each job, and returns true if the failure must not end it.
 */
export function batchRun<Data, Result>(
  context: AttemptContext<Data, Result>,
  { handler }: Batching<Data, Result>,
  attempts: readonly Attempt<Data, Result>[],
  onEnd: Ended<Data, Result>,
  spares: (held: HeldJob, error: Error) => boolean,
): PreparedRun<Data, Result> {
  const { store, worker } = context
  const ends: OwnEnds<Result> = []
  const jobs = attempts.map(({ job }, i): BatchJob<Data, Result> => {
    const decide = (end: RunEnd<Result>): void => {
      ends[i] ??= end
    }
    return Object.assign(job as Job<Data>, {
      complete: (result: Result) => decide({ type: 'returned', result }),
      fail: (error: unknown) => decide({ type: 'threw', error: asError(error) }),
    })
  })
  const first = present(attempts[0], 'a batch has a job')
  const timeouts = attempts.flatMap(
    ({ held }) => held.job.rules?.timeoutMs ?? worker.timeoutMs ?? [],
  )
  const timeoutMs = timeouts.length === 0 ? undefined : Math.min(...timeouts)
  const settings = {
    clock: store.context.core.env.clock,
    timeoutMs,
    steps: () => first.steps,
    effects: () => first.effects,
  }
  let trace: Trace | undefined
  const run: JobRun<Data, Result> = new JobRun(first.job as Job<Data>, settings, end => {
    const isShared = attempts.length > 1 && (end.type === 'threw' || end.type === 'timeout')
    attempts.forEach((attempt, i) => {
      const shared = isShared && ends[i] === undefined ? end.error : ends[i]?.sharedError
      if (shared !== undefined && spares(attempt.held, shared)) return
      const isInnocent = end.type === 'lockLost' && attempt.held.revoked === undefined
      attempt.end(ends[i] ?? (isInnocent ? { type: 'closing', error: end.error } : end))
    })
    trace?.end(end)
    onEnd(run)
  })
  let left = attempts.length
  for (const attempt of attempts) {
    attempt.onRevoked = transient(reason => {
      if (!run.hasEnded) context.revokedRuns.add(run, attempt.held)
      if (--left === 0 || reason === 'lost') abortFor(run, attempt.held.job.id, reason)
    })
  }
  const runner: Runner<Data, Result> = async () => {
    run.started()
    const link = { value: batchLink(context, run, attempts, ends) }
    await handler(jobs, Object.defineProperty({ signal: run.context.signal }, runLink, link))
    return undefined as Result
  }
  const start = (): void => {
    trace = traceOf(context, attempts)
    if (trace === undefined) run.start(runner)
    else trace.around(() => run.start(runner))
  }
  return { run, start }
}

function batchLink<Data, Result>(
  { store: { context } }: AttemptContext<Data, Result>,
  run: JobRun<Data, Result>,
  attempts: readonly Attempt<Data, Result>[],
  ends: OwnEnds<Result>,
): BatchLink {
  return {
    clock: context.core.env.clock,
    run,
    failWithOthers(i, thrown) {
      const error = asError(thrown)
      ends[i] ??= { type: 'threw', error, sharedError: error }
    },
    linkOf: i => ({
      undoes: false,
      onEnded: undefined,
      validations: attempts[i]?.validations,
      abort(type, error) {
        ends[i] ??= { type, error }
      },
      release(error, delayMs) {
        ends[i] ??= { type: 'closing', error, delayMs }
      },
      withoutResult: error => new MissingResult(error),
    }),
  }
}

function abortFor<D, R>(run: JobRun<D, R>, id: string, reason: 'cancelled' | 'lost'): void {
  if (reason === 'cancelled') run.abort('cancelled', cancelledError(id))
  else run.abort('lockLost', lockLostError(id, 'the broker did not hear from the worker in time'))
}

interface Trace {
  around<T>(work: () => T): T
  end(end: RunEnd<unknown>): void
}

/** Publishes the attempt as the call of a consumer's handler. Undefined without subscribers. */
function traceOf<Data, Result>(
  { store }: AttemptContext<Data, Result>,
  attempts: readonly Attempt<Data, Result>[],
): Trace | undefined {
  const { clientId, diagnostics } = store.context.core
  if (!diagnostics.consumerProcess.hasSubscribers) return undefined
  const [{ held }] = attempts as [Attempt<Data, Result>]
  const { id, name, attemptsMade, claim } = held.job
  const { topic } = store.leaders
  const event: ProcessEvent = {
    ...{ clientId, groupId: topic, topic, partition: held.session.partition, offset: claim[0] },
    messages: attempts.map(({ held: { job } }) => ({
      key: bytesOf(job.key),
      value: bytesOf(job.data),
      headers: new Headers(
        (job.headers ?? []).map(([key, text]) => ({ key, value: bytesOf(text) })),
      ),
    })),
    job: attempts.length > 1 ? undefined : { id, name, attemptsMade, isFirstRun: claim[1] <= 1 },
    around: run => run(),
  }
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  // The attempt reports the error; this copy is for tracing.
  diagnostics.consumerProcess.tracePromise(() => promise, event).catch(() => {})
  return {
    around: work => event.around(work),
    end: end =>
      'error' in end && !isDelay(errorFields(end.error)) ? reject(end.error) : resolve(),
  }
}
