// Runs the trials of a handler, and finds the first point at which an interruption changes it.

import { ConfigError } from '@klamm/base/env'
import type { JobHandler } from '@klamm/client'
import { InconclusiveError } from '../inconclusive-error.ts'
import { variableFinder } from './captured-variables.ts'
import type { CheckedHandler, CheckHandlerOptions } from './check-handler.ts'
import { openQueues } from './check-queues.ts'
import { replayOptionsOf } from './defined-jobs.ts'
import { FirstTrial } from './first-trial.ts'
import { LaterTrial, type Variation } from './later-trial.ts'
import { shiftingGlobals } from './shifted-globals.ts'
import { type Check, type TrialEnd, withBigInts } from './trial.ts'

export async function compareTrials(
  handler: JobHandler,
  options: CheckHandlerOptions,
): Promise<CheckedHandler> {
  const check = { ...(await openQueues(replayOptionsOf(options))), handler, options }
  const first = new FirstTrial(check)
  const end = await first.run()
  const steps = first.names
  if (end.is === 'stopped') throw new ConfigError(`checkHandler: ${end.why}`)
  if (end.is === 'returned' && options.cancelAfter !== undefined) {
    const problem = `cancelAfter must be one of the steps ${JSON.stringify(steps)}`
    throw new ConfigError(`checkHandler: ${problem}, got '${options.cancelAfter}'`)
  }
  await requireSame(check, first, textOf(end))
  if (end.is === 'threw') throw end.error
  if (end.is === 'cancelled') return { result: undefined, steps, undone: end.undone }
  checkTested(first, end)
  return { result: end.result, steps, ...end.effects }
}

function checkTested(first: FirstTrial, end: Extract<TrialEnd, { is: 'returned' }>): void {
  const [signal] = first.misnamedSignals
  if (signal !== undefined) {
    const why = `the handler never waited for the signal '${signal}', and another wait got no value`
    throw new InconclusiveError(`${why}. Correct that name, or remove it to test the timeout`)
  }
  if (
    first.names.length === 0 &&
    end.result === undefined &&
    Object.keys(end.effects).length === 0
  ) {
    const why = 'the handler took no step and returned nothing, so there was nothing to compare'
    throw new InconclusiveError(`${why}. Give it data with which it reaches its steps`)
  }
}

async function requireSame(check: Check, first: FirstTrial, before: string): Promise<void> {
  const findVariable = await variableFinder()
  using shifted = shiftingGlobals()
  const compare = async (point: Variation['point'], random: number): Promise<void> => {
    const trial = new LaterTrial(check, { first, shifted, findVariable, random, point })
    const end = await trial.run()
    const [ofSteps, now] = [trial.differenceAt(end), textOf(end)]
    if (ofSteps === undefined && now === before) return
    // A job for each point takes quadratic time, so it only serves to name the cause.
    if (point === 'each' && !trial.isStuck)
      for (let earlier = 1; earlier < trial.point; earlier++) await compare(earlier, random)
    const name = first.ends[trial.point - 1]?.request.name
    const when = name === undefined ? 'before its first step has ended' : `after the step '${name}'`
    const how = ofSteps ?? `it ${now.slice(0, 500)}, but at first it ${before.slice(0, 500)}`
    throw new Error(
      `the handler differs if it is interrupted ${when}: ${how}. Put whatever is random, depends ` +
        'on the time or reads other state into step.run, and use only what the step returns',
    )
  }
  for (const point of first.ends.length === 0 ? [0] : ([0, 'each'] as const)) {
    for (const random of [0, 1 - Number.EPSILON]) await compare(point, random)
  }
}

function textOf(end: TrialEnd): string {
  if (end.is === 'stopped') return end.why
  if (end.is === 'cancelled') return 'was cancelled'
  if (end.is === 'returned') {
    const json = (value: unknown): string => JSON.stringify(value, withBigInts)
    const effects = Object.keys(end.effects).length > 0 && ` with ${json(end.effects)}`
    return `returned ${json(end.result)}${effects || ''}`
  }
  return `threw ${end.error instanceof Error ? end.error.message : JSON.stringify(end.error)}`
}
