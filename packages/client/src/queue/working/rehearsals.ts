// Replays a job's failed attempts before its handler runs, to find a renamed step that would repeat
// a finished one (docs/internals/design/steps.md#renamed-steps), or a race whose winner is late.
// Nothing starts or is stored.

import type { StepHold } from '@klamm/protocol/job-holds'
import type { ClaimedJob } from '@klamm/protocol/jobs'
import { historyOf, rehearsalsOf, trialsOf } from '../steps/host/replay-inputs.ts'
import type { AttemptSteps } from '../steps/step-host.ts'
import { checkStep } from '../steps/step-requests.ts'
import type { Attempt, AttemptContext } from './attempt.ts'
import { decodeJob } from './decoded-job.ts'
import { JobEffects } from './job-effects.ts'
import { JobRun, type Runner, type RunSettings } from './job-run.ts'

/** Returns the worker's own runner for most jobs. */
export function afterRehearsals<Data, Result>(
  context: AttemptContext<Data, Result>,
  attempt: Attempt<Data, Result>,
  settings: RunSettings,
): Runner<Data, Result> {
  const { runner } = context.worker
  const rehearsals = rehearsalsOf(attempt.held.job)
  const { overtaking } = attempt.held.job
  if (rehearsals.length === 0 && overtaking === undefined) return runner
  return async run => {
    for (const forms of rehearsals) {
      let hold: StepHold | undefined
      for (const job of forms) {
        ;({ hold } = await rehearse(context, attempt, job, settings, run))
        if (hold === undefined) break
      }
      if (hold === undefined) continue
      run.steps.hold(hold)
      return undefined as Result
    }
    let disturbed: string | undefined
    for (const job of trialsOf(attempt.held.job, settings.clock.wallMs())) {
      const { hold, hasCaughtUp } = await rehearse(context, attempt, job, settings, run)
      disturbed = hasCaughtUp ? undefined : (hold?.step ?? overtaking?.uncalled[0])
      if (hasCaughtUp) break
    }
    if (overtaking !== undefined) attempt.steps.tried = { ...overtaking, disturbed }
    return await runner(run)
  }
}

/** The handler runs on to its error, so that its `finally` blocks release what it has taken. */
async function rehearse<Data, Result>(
  { store, host, worker }: AttemptContext<Data, Result>,
  attempt: Attempt<Data, Result>,
  job: ClaimedJob,
  settings: RunSettings,
  outer: JobRun<Data, Result>,
): Promise<{ hold: StepHold | undefined; hasCaughtUp: boolean }> {
  const { format, context } = store
  const { token, wakeJob, errors, methods: own } = attempt.steps
  const stored = (job.steps ?? []).map(step => ({ ...step, value: undefined }))
  const history = {
    ...attempt.steps.orFail(() => historyOf(job, worker.replay, stored, format.steps)),
    hasSerializer: format.steps.serde !== undefined,
    timeoutMs: settings.timeoutMs,
  }
  const dependencies = async () => (await own?.dependencies()) ?? {}
  const methods = { log: nothing, write: nothing, updateProgress: nothing, dependencies }
  const end = (): void => run.suspend()
  let hold: StepHold | undefined
  let hasCaughtUp = false
  const steps: AttemptSteps = {
    ...{ token, wakeJob, errors, methods },
    ...{ prepare: nothing, save: nothing, savePatch: nothing, rerun: nothing, watch: nothing },
    ...{ registerUndo: nothing, endUndo: nothing, judge: nothing },
    ...{ suspend: end, release: end, halt: end },
    open: () => history,
    begin: async request => checkStep(request),
    read: (name, queue) => attempt.steps.read(name, queue),
    // No function starts in a rehearsal.
    trace: () => new Promise(() => {}),
    fail: () => new Promise(() => {}),
    extendTimeout: ms => run.extendTimeout(ms),
    wake: patienceMs => wakeJob(token, patienceMs),
    setUnreached(step) {
      hasCaughtUp = step === undefined
    },
    hold(found) {
      hold = found
      end()
    },
  }
  const effects = new JobEffects(store, host, attempt.held, nothing)
  const validations = { stored: attempt.validations.stored, add: nothing, save: nothing }
  const ended = Promise.withResolvers<unknown>()
  const run: JobRun<Data, Result> = new JobRun(
    decodeJob(format, context.name, { job }, () => steps.methods ?? methods),
    { ...settings, steps: () => steps, effects: () => effects, validations: () => validations },
    ended.resolve,
  )
  const { signal } = outer.context
  const abort = (): void => run.abort('failed', signal.reason)
  signal.addEventListener('abort', abort)
  run.start(worker.runner)
  await ended.promise
  signal.removeEventListener('abort', abort)
  outer.leftovers.push(...run.leftovers)
  signal.throwIfAborted()
  return { hold, hasCaughtUp }
}

async function nothing(): Promise<void> {}
