// How a generated handler uses each member of `job` and of the context, and what it must see there
// in every run. The table's type makes a new member a compile error until it has a use.

import type { Clock } from '@klamm/base/env'
import { type Job, type JobContext, type Steps, UnrecoverableError } from '@klamm/client'
import type {
  StepContext,
  StepOptions,
} from '../../../packages/client/src/queue/types/flow-types.ts'
import type { limiter } from './limiter.ts'
import type { Mode } from './modes.ts'
import type { Part, Workflow } from './workflow.ts'

type WaitOptions = NonNullable<Parameters<Steps['waitForEvent']>[1]>

export type Member =
  | `job.${keyof Job}`
  | Exclude<keyof JobContext, 'step' | 'state'>
  | `state.${keyof NonNullable<JobContext['state']>}`
  | `step.${keyof Steps}`
  | `run.${keyof StepOptions | keyof StepContext}`
  | `wait.${keyof WaitOptions}`
  | 'limiter'
  | 'errorClass'
  | 'compensation'

/** What the jobs of one worker's process share. */
export interface Shared {
  readonly clock: Clock
  readonly mode: Mode
  readonly limit: ReturnType<typeof limiter>
  readonly Declined: new (message: string) => Error
}

export interface Scene extends Shared {
  readonly workflow: Workflow
  readonly part: Part
  /** Copies, as in a handler that destructures its arguments. */
  readonly job: Job
  readonly context: JobContext
  readonly step: Steps
  /** What this run has collected so far. */
  readonly own: { state: unknown; readonly messages: unknown[] }
  /** The name of a step of this part. */
  named(what: string): string
  /** `step.run`, with a check that it does not repeat finished work. */
  run(
    what: string,
    work?: (context: StepContext) => unknown,
    options?: StepOptions,
  ): Promise<unknown>
  /** Records a violation, unless this run is over. */
  sees(invariant: string, actual: unknown, expected: unknown): void
}

type Use = (scene: Scene) => unknown

/** Equal values come from the handler, from a step and from a socket. */
export const words = ['do', 'not', 'ship']

/** Branches on the field, so that a change also shows as a second step. */
function field(name: keyof Job): Use {
  return ({ job, workflow, sees, run }) => {
    sees('STEP-8', JSON.stringify(job[name]), JSON.stringify(workflow.fields[name]))
    return run(`for ${JSON.stringify(job[name])}`)
  }
}

function changeState(change: (scene: Scene) => unknown): Use {
  return scene => {
    if (scene.job.key === undefined) return
    scene.sees('STATE-1', scene.context.state.value, scene.own.state)
    scene.own.state = change(scene)
  }
}

function retried(options: StepOptions): Use {
  return async ({ run, sees }) => {
    const work = ({ attempt }: StepContext) => (attempt < 3 ? Promise.reject(new Error()) : attempt)
    sees('STEP-1', await run('flaky', work, { attempts: 3, ...options }), 3)
  }
}

function timedOut(work: (context: StepContext) => Promise<unknown>): Use {
  return async ({ run, sees }) => {
    const code = await run('slow', work, { timeout: 40 }).catch(error => error.code)
    sees('STEP-1', code, 'ERR_JOB_TIMEOUT')
  }
}

export const uses: Record<Member, Use> = {
  'job.id': field('id'),
  'job.name': field('name'),
  'job.key': field('key'),
  'job.group': field('group'),
  'job.priority': field('priority'),
  'job.opts': field('opts'),
  'job.headers': field('headers'),
  'job.version': field('version'),
  'job.queueName': async ({ job, run, sees }) => {
    sees('STEP-8', job.queueName, await run('queue', () => `${job.queueName}`))
  },
  'job.isLastAttempt': async ({ job, run, sees }) => {
    let isNew = false
    await run('progress', () => {
      isNew = true
    })
    if (isNew) sees('STEP-8', job.isLastAttempt, false)
  },
  'job.timestamp': scene => {
    scene.workflow.fields.timestamp ??= scene.job.timestamp
    return field('timestamp')(scene)
  },
  'job.data': ({ job, part, sees }) => {
    sees('STEP-8', Object.hasOwn(job.data as object, part.name), false)
    Reflect.set(job.data as object, part.name, 'changed')
  },
  'job.attemptsMade': async ({ job, part, workflow, step, named, run, sees }) => {
    if (part.failsNow('handler')) throw new Error('once')
    // The history grows with everything that may start another attempt.
    const now = [job.attemptsMade, workflow.history.length]
    const before = (await run('count', () => now)) as number[]
    await step.sleep(named('nap'), 100)
    if (before[1] === workflow.history.length) sees('STEP-8', now, before)
  },
  'job.dependencies': async ({ job, workflow, sees }) =>
    sees('STEP-8', (await job.dependencies()).first?.result, workflow.index),
  'job.log': ({ job, part }) => job.log(part.name),
  'job.updateProgress': async ({ job, part, workflow, run }) => {
    await job.updateProgress(workflow.parts.indexOf(part) - 0.5)
    // In a replay, progress would be too low only until the next call.
    workflow.onProgress()
    await run('half')
    await job.updateProgress(workflow.parts.indexOf(part))
  },
  'job.write': async ({ job, part, clock, run }) => {
    const say = () => Promise.all(words.map(word => job.write(word)))
    // A simulated timer, like a socket that was opened earlier, lacks the context of the step.
    const fromSocket = () => new Promise(done => clock.setTimer(5, () => done(say())))
    const inStep = part.variant % 4 === 1 ? say : fromSocket
    await (part.variant % 4 === 0 ? say() : run('say', inStep))
  },
  signal: ({ context, clock, run }) => run('long', () => clock.sleep(800, context.signal)),
  enqueue: ({ context, part, workflow }) => context.enqueue('ends', `${workflow.index}`, part.name),
  'state.value': changeState(({ own }) => own.state),
  'state.set': changeState(({ context, part }) => {
    context.state.set(part.name)
    return part.name
  }),
  'state.delete': changeState(({ context }) => context.state.delete()),
  'step.run': ({ part, run }) =>
    run('fatal', () => part.failsNow('fatal') && Promise.reject(new UnrecoverableError('a bug'))),
  'step.sleep': ({ step, named }) => step.sleep(named('nap'), 1_000),
  'step.sleepUntil': ({ step, named, clock }) =>
    step.sleepUntil(named('nap'), clock.wallMs() + 1_000),
  'step.waitForEvent': async ({ step, named, sees }) => {
    const waits = ['approve', 'withdraw'].map(what => step.waitForEvent(named(what)))
    sees('STEP-6', await Promise.race(waits), 'withdraw')
  },
  'step.waitForAnyEvent': async ({ step, named, own }) => {
    for (const word of words)
      own.messages.push((await step.waitForAnyEvent(named(word), ['stop', 'message']))?.value)
  },
  'step.invoke': async ({ step, named, workflow, part, sees }) => {
    const data = [workflow.index, workflow.parts.indexOf(part)]
    const result = await step.invoke(named('child'), 'children', data).catch(error => {
      if (error.message.includes('no ink')) sees('STEP-8', error.cause?.code, 'NO_INK')
      throw error
    })
    sees('STEP-1', result, part.name)
  },
  'step.withLimit': ({ step, limit, named }) =>
    Promise.all(words.map(word => step.withLimit(limit, () => step.sleep(named(word), 200)))),
  'step.onRunEnd': async ({ step, named, workflow }) => {
    let calls = 0
    step.onRunEnd(() => workflow.same('EXACT-3', 'the count of calls of onRunEnd', ++calls, 1))
    await step.sleep(named('nap'), 100)
    workflow.same('EXACT-3', 'the count of early calls of onRunEnd', calls, 0)
  },
  'step.patched': async ({ step, named, run, sees }) => {
    const isNew = step.patched(named('patch'))
    sees('EXACT-8', isNew, await run('branch', () => isNew))
  },
  'run.attempts': retried({}),
  'run.attempt': retried({ backoff: false }),
  'run.backoff': retried({ backoff: { type: 'fixed', delay: 150 } }),
  'run.timeout': timedOut(() => new Promise(() => {})),
  'run.signal': timedOut(({ signal }) => new Promise(end => signal.addEventListener('abort', end))),
  'run.undo': ({ workflow, part, run }) => {
    const undo = (): void => {
      const last = workflow.partsOf('run.undo').findLast(each => each.isHeld || each === part)
      workflow.same('STEP-20', 'the next undo', part.name, last?.name)
      const Failure = part.variant % 3 === 0 ? UnrecoverableError : Error
      if (part.failsNow('undo')) throw new Failure('the undo has failed')
      part.isHeld = false
    }
    return run('hold', () => Reflect.set(part, 'isHeld', true), { undo })
  },
  'run.undoOnError': ({ part, run }) => {
    const work = (): void => {
      part.isHeld = true
      if (part.failsNow('answer')) throw new UnrecoverableError('the answer was lost')
    }
    return run('hold', work, { undo: () => Reflect.set(part, 'isHeld', false), undoOnError: true })
  },
  'wait.timeout': async ({ step, named, sees }) =>
    sees('STEP-1', await step.waitForEvent(named('never'), { timeout: 300 }), undefined),
  'wait.event': async ({ step, named, own }) => {
    for (const word of words)
      own.messages.push(await step.waitForEvent(named(word), { event: 'message' }))
  },
  limiter: ({ limit, part, run, step }) => {
    const work = () => part.failsNow('one') && Promise.reject(new Error('once'))
    return Promise.all([1, 2, 3, 4, 5, 6].map(i => step.withLimit(limit, () => run(`${i}`, work))))
  },
  errorClass: async ({ Declined, run, sees }) => {
    const error = await run('card', () => Promise.reject(new Declined('no'))).catch(error => error)
    sees('STEP-8', error instanceof Declined, true)
  },
  compensation: async ({ Declined, part, run, sees }) => {
    await run('reserve', () => Reflect.set(part, 'isHeld', true))
    try {
      const charge = () => part.failsNow('charge') && Promise.reject(new Declined('no'))
      await run('charge', charge, { attempts: 1 })
    } catch (error) {
      if (!(error instanceof Declined)) throw error
      await run('release')
      part.isHeld = false
      throw error
    }
    sees('STEP-21', part.isHeld, true)
  },
}
