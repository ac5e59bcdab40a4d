// `checkHandler`: runs a job's handler in a worker, once undisturbed and then with interruptions.

import { ConfigError } from '@klamm/base/env'
import type { Job, JobHandler, ReplayOptions } from '@klamm/client'
import { checkNames, checkReplayOptions, replayOptionNames } from '@klamm/client/internal'
import type {
  AddedBy,
  AnyDefinedJob,
  HandlerOf,
  InputOf,
  JobMiddleware,
  SignalsOf,
} from '@klamm/client/queue'
import { compareTrials } from './compare-trials.ts'
import { storedOptions } from './defined-jobs.ts'

/** Options of `checkHandler`. */
export interface CheckHandlerOptions<Data = unknown, State = unknown> extends ReplayOptions {
  /** The job's data. */
  readonly data?: Data | undefined
  /** The job's name. Default: `job`. */
  readonly name?: string | undefined
  /** The job's key, and the state that it has before the job. */
  readonly key?: string | undefined
  readonly state?: State | undefined
  /** The values for `step.waitForEvent`, by name. A wait for any other signal times out. */
  readonly signals?: Readonly<Record<string, unknown>> | undefined
  /** The values of repeated signals, by the option `event` of the waits that take them in order. */
  readonly events?: Readonly<Record<string, readonly unknown[]>> | undefined
  /** Cancels the job when this step has ended, so that its undos run. It then has no `result`. */
  readonly cancelAfter?: string | undefined
  /** The results for `step.invoke`, by the name of the step. An Error stands for a dead letter. */
  readonly invoked?: Readonly<Record<string, unknown>> | undefined
  /** What `job.dependencies()` returns. */
  readonly dependencies?: Awaited<ReturnType<Job['dependencies']>> | undefined
}

/** The result of `checkHandler`. */
export interface CheckedHandler<Result = unknown> {
  readonly result: Result
  /** The names of the steps, in the order in which they ended. */
  readonly steps: readonly string[]
  /** Present with `cancelAfter`: the steps that were undone, in that order. */
  readonly undone?: readonly string[] | undefined
  /** Present if the handler has set or deleted the state of its key. */
  readonly state?: unknown
  /** Present if the handler has called `enqueue`. */
  readonly enqueued?:
    | readonly { readonly queue: string; readonly name: string; readonly data: unknown }[]
    | undefined
}

const optionNames = [
  'job',
  'use',
  'data',
  'name',
  'key',
  'state',
  'signals',
  'events',
  'cancelAfter',
  'invoked',
  'dependencies',
  ...replayOptionNames,
]

/** Checks the handler of a definition's job, with its schemas and with the middleware in `use`. */
export function checkHandler<
  Given extends {
    readonly job: AnyDefinedJob
    readonly use?: readonly [] | readonly JobMiddleware<unknown, never>[]
  },
>(
  handler: HandlerOf<Given['job'], AddedBy<Given['use']>>,
  options: Given &
    Omit<
      CheckHandlerOptions<InputOf<Given['job']>>,
      'name' | 'signals' | 'replay' | 'removedSteps'
    > & {
      readonly signals?: Partial<SignalsOf<Given['job']>> | undefined
    },
): Promise<CheckedHandler<Awaited<ReturnType<HandlerOf<Given['job']>>>>>
/**
 * Checks that a handler takes the same steps and has the same result wherever it is interrupted. It
 * needs no cluster, and sleeps take no time. Rejects with an error that names the first point at
 * which the handler differs, or else with the handler's own error, if it throws one. Rejects with
 * InconclusiveError if there was nothing to compare, or if a signal seems to have the wrong name.
 */
export function checkHandler<Data, Result, State = unknown>(
  handler: JobHandler<Data, Result, unknown, State>,
  options?: CheckHandlerOptions<Data, State>,
): Promise<CheckedHandler<Result>>
export async function checkHandler(
  handler: unknown,
  options: CheckHandlerOptions = {},
): Promise<CheckedHandler> {
  if (typeof handler !== 'function') {
    throw new ConfigError(`checkHandler needs a function, such as a module's default export`)
  }
  checkNames('checkHandler', options, optionNames)
  checkEvents(options.events)
  checkReplayOptions(options)
  return (await compareTrials(
    handler as JobHandler,
    await storedOptions(options),
  )) as CheckedHandler
}

function checkEvents(events: CheckHandlerOptions['events']): void {
  for (const [name, values] of Object.entries(events ?? {})) {
    if (Array.isArray(values)) continue
    throw new ConfigError(`checkHandler: events.${name} must be an array, got ${typeof values}`)
  }
}
