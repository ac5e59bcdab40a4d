// `checkHandler`: runs a job's handler once in memory, and then again from each of its steps.

import { ConfigError } from '@klamm/base/env'
import type { Job, JobHandler } from '@klamm/client'
import { checkNames } from '@klamm/client/internal'
import { FirstRun } from './first-run.ts'
import type { HandlerEnd } from './handler-run.ts'
import { LaterRun } from './later-run.ts'
import { shiftingGlobals } from './shifted-globals.ts'

/** Options of `checkHandler`. */
export interface CheckHandlerOptions<Data = unknown, State = unknown> {
  /** The job's data. */
  readonly data?: Data | undefined
  /** The job's name. Default: `job`. */
  readonly name?: string | undefined
  /** The job's key, and the state that it has before the job. */
  readonly key?: string | undefined
  readonly state?: State | undefined
  /** The values for `step.waitForEvent`, by name. A wait for any other signal times out. */
  readonly signals?: Readonly<Record<string, unknown>> | undefined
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
  /** Present if the handler has set or deleted the state of its key. */
  readonly state?: unknown
  /** Present if the handler has called `enqueue`. */
  readonly enqueued?:
    | readonly { readonly queue: string; readonly name: string; readonly data: unknown }[]
    | undefined
}

const optionNames = ['data', 'name', 'key', 'state', 'signals', 'invoked', 'dependencies']

/**
 * Checks that a handler takes the same steps and has the same result wherever it is interrupted. It
 * needs no cluster, and sleeps take no time. Rejects with an error that names the first point at
 * which the handler differs, or else with the handler's own error, if it throws one.
 */
export async function checkHandler<Data, Result, State = unknown>(
  handler: JobHandler<Data, Result, unknown, State>,
  options: CheckHandlerOptions<Data, State> = {},
): Promise<CheckedHandler<Result>> {
  if (typeof handler !== 'function') {
    throw new ConfigError(`checkHandler needs a function, such as a module's default export`)
  }
  checkNames('checkHandler', options, optionNames)
  const first = new FirstRun(handler as JobHandler, options)
  const expected = await first.run()
  if (expected.is === 'stopped') throw new ConfigError(`checkHandler: ${expected.why}`)
  const steps = first.ends.map(({ name }) => name)
  using shifted = shiftingGlobals()
  for (let count = 0; count <= steps.length; count++) {
    for (const random of [0, 1 - Number.EPSILON]) {
      const later = new LaterRun(handler as JobHandler, options, first, count, shifted.outside)
      const end = await shifted.inside(random, () => later.run())
      const difference = later.differenceAt(end) ?? differenceOf(expected, end)
      if (difference === undefined) continue
      const point =
        count === 0 ? 'before its first step has ended' : `after the step '${steps[count - 1]}'`
      throw new Error(
        `the handler differs if it is interrupted ${point}: ${difference}. Put whatever is ` +
          'random, depends on the time or reads other state into step.run, and use only what ' +
          'the step returns',
      )
    }
  }
  if (expected.is === 'threw') throw expected.error
  return { result: expected.result as Result, steps, ...expected.effects }
}

function differenceOf(expected: HandlerEnd, actual: HandlerEnd): string | undefined {
  const [before, now] = [textOf(expected), textOf(actual)]
  return before === now
    ? undefined
    : `it ${now.slice(0, 500)}, but at first it ${before.slice(0, 500)}`
}

function textOf(end: HandlerEnd): string {
  if (end.is === 'stopped') return end.why
  if (end.is === 'returned') {
    const hasEffects = Object.keys(end.effects).length > 0
    return `returned ${end.json}${hasEffects ? ` with ${JSON.stringify(end.effects)}` : ''}`
  }
  return `threw ${end.error instanceof Error ? end.error.message : JSON.stringify(end.error)}`
}
