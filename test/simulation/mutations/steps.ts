// Bugs in the replay of durable steps. The simulation of random handlers looks for them.

import { klammQueue } from '../../../packages/broker/src/jobs/rules/klamm-queue.ts'
import { putStep, stepRowsOf } from '../../../packages/broker/src/jobs/state/step-rows.ts'
import { VoidOutput } from '../../../packages/broker/src/jobs/state/void-output.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { OutputFeed } from '../../../packages/client/src/queue/output/output-feed.ts'
import { OutputReplay } from '../../../packages/client/src/queue/output/output-replay.ts'
import { OutputWriter } from '../../../packages/client/src/queue/output/output-writer.ts'
import { StepReplay } from '../../../packages/client/src/queue/steps/core/step-replay.ts'
import { HandlerSteps } from '../../../packages/client/src/queue/steps/handler-steps.ts'
import { JobSteps } from '../../../packages/client/src/queue/steps/job-steps.ts'
import { LimiterSlots } from '../../../packages/client/src/queue/steps/limiter-slots.ts'
import type { Mode } from '../steps/modes.ts'
import { type Interruption, simulateSteps } from '../steps/simulation.ts'
import { checkAnySignals, checkLimiter, checkSignals } from '../steps/surroundings.ts'
import { getter, type Mutation, method, type Undo, violationOf } from './mutation.ts'

function bug(
  name: string,
  what: string,
  apply: () => Undo,
  kinds: Interruption[] = [],
  mode?: Mode,
): Mutation {
  const hunt = (seed: number) => simulateSteps(seed, kinds, mode).then(() => undefined, violationOf)
  return { name: `step-${name}`, what, apply, hunt }
}

/** A retry finds this in place of the end after which each step has begun. */
function retryingWith(after: number | undefined): () => Undo {
  return () =>
    method(klammQueue, 'retry', original => (store, job) => {
      for (const step of stepRowsOf(store, job)) {
        if (step.after !== undefined) putStep(store, job, { ...step, after }, step)
      }
      return original(store, job)
    })
}

function huntWith(check: (seed: number) => Promise<void>): NonNullable<Mutation['hunt']> {
  return seed =>
    check(seed).then(
      () => undefined,
      (error: Error) => violationOf(error.cause),
    )
}

export const stepMutations: readonly Mutation[] = [
  {
    name: 'step-reads-newest-signal',
    what: 'a wait takes the newest unread signal of its event',
    apply: () =>
      method(Rows.prototype, 'first', original => {
        return function (prefix, from) {
          return prefix.endsWith('"message"')
            ? this.under(prefix).at(-1)
            : original.call(this, prefix, from)
        }
      }),
    hunt: huntWith(checkSignals),
  },
  {
    name: 'step-misses-early-event',
    what: 'a wait for several events ignores the unread signals of one',
    apply: () =>
      method(Rows.prototype, 'first', original => {
        return function (prefix, from) {
          return prefix.endsWith('"edit"') ? undefined : original.call(this, prefix, from)
        }
      }),
    hunt: huntWith(checkAnySignals),
  },
  {
    name: 'step-keeps-limiter-slot',
    what: 'a suspended job keeps its slots of a limiter',
    apply: () => method(LimiterSlots.prototype, 'close', () => () => undefined),
    hunt: huntWith(seed => checkLimiter(seed, 'wait')),
  },
  bug('replay-does-not-wait', 'a replay hands an end over before earlier steps have begun', () =>
    getter(StepReplay.prototype, 'missing', () => () => undefined),
  ),
  bug('race-has-another-winner', 'a replay hands ends over in the order of their beginnings', () =>
    method(StepReplay.prototype, 'ended', original => {
      return function (step, call) {
        const until = step.startedAt
        original.call(this, { ...step, order: undefined, endedAt: until, until }, call)
      }
    }),
  ),
  bug('inner-wait-is-refused', 'a wait inside the function of a step is refused', () =>
    method(JobSteps.prototype, 'begin', original => {
      return function (request) {
        const isRefused = request.outer !== undefined && request.kind !== 'run'
        return isRefused ? Promise.reject(new Error('refused')) : original.call(this, request)
      }
    }),
  ),
  bug('failure-is-forgotten', 'a step whose failure was caught runs again in a replay', () =>
    method(JobSteps.prototype, 'open', original => {
      return function (onEnd) {
        const history = original.call(this, onEnd)
        return { ...history, steps: history.steps.filter(step => step.failedAt === undefined) }
      }
    }),
  ),
  bug(
    'starts-after-cancellation',
    'the handler of a cancelled job starts further steps',
    () => method(HandlerSteps.prototype, 'abort', () => () => undefined),
    ['cancel'],
  ),
  bug('retry-keeps-later-steps', 'a retry from a step keeps those after it', retryingWith(0), [
    'retry',
  ]),
  bug(
    'retry-repeats-parallel-steps',
    'a retry from a step forgets those that ran beside it',
    retryingWith(undefined),
    ['retry'],
  ),
  bug(
    'output-is-repeated',
    'a replay writes the values outside steps again',
    () => method(OutputReplay.prototype, 'take', () => value => [value]),
    [],
    'unmarked',
  ),
  bug(
    'output-comes-after-its-step',
    'a step is stored before the values that it has written',
    () => method(OutputWriter.prototype, 'keep', () => () => undefined),
    ['kill'],
  ),
  bug('output-keeps-its-attempt', 'a step that is tried again writes with the same attempt', () =>
    method(OutputWriter.prototype, 'stepEnded', () => () => undefined),
  ),
  bug(
    'output-stays-valid',
    'the values of an interrupted run do not become void',
    () => method(VoidOutput.prototype, 'restart', () => () => undefined),
    ['kill'],
  ),
  bug('output-reader-repeats', 'a reader resumes one value before its cursor', () =>
    method(OutputFeed.prototype, 'read', original => {
      return function ({ read, ...rest }) {
        const after = read.after === 3 ? 2 : read.after
        return original.call(this, { ...rest, read: { ...read, after } })
      }
    }),
  ),
]
