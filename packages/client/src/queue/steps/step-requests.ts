// Validates what a handler passes to its `step` object, and gives a wait its form in a request.

import type { Clock } from '@klamm/base/env'
import { maxScheduleTimeMs } from '@klamm/protocol'
import { jobLimits, type StepWait } from '@klamm/protocol/jobs'
import { fromFakeDate } from '../../default-env.ts'
import { invalid } from '../../errors.ts'
import { checkOneOf, formatValue } from '../../option-checks.ts'
import { retryAfterMs } from '../errors/retry-after.ts'
import type { ErrorFields } from '../errors/thrown.ts'
import {
  checkCall,
  checkDuration,
  checkJobOptions,
  checkLabel,
  checkNames,
  jobOptionNames,
} from '../options/options.ts'
import type { StepRequest } from './step-host.ts'

/** Throws ERR_INVALID_ARGUMENT. */
export function checkStep(request: StepRequest): void {
  checkLabel('the name of a step', request.name)
  if (request.kind === 'run') {
    if (request.options === undefined) return
    checkCall('step.run', request.options)
    checkJobOptions(request.options)
    const { undo, undoOnError } = request.options
    if (undo !== undefined) throw invalid(`undo must be a function, got ${formatValue(undo)}`)
    checkOneOf('undoOnError', undoOnError, [true, false])
    // `withoutUndo` has left only the key.
    if (undoOnError && !('undo' in request.options)) {
      throw invalid('the option undoOnError of step.run requires undo')
    }
    if (request.options.backoff !== undefined && request.options.attempts === undefined) {
      throw invalid('the backoff of step.run requires attempts')
    }
  } else if (request.kind === 'event') {
    if ('events' in request) checkEvents(request.events, request.options ?? {})
    else checkCall('step.waitForEvent', request.options ?? {})
    if (request.options?.event !== undefined) checkLabel('event', request.options.event)
    if (request.options?.timeout !== undefined) checkWait('timeout', request.options.timeout)
  } else if (request.kind === 'invoke') {
    const { options = {} } = request
    checkNames('step.invoke', options, ['name', ...jobOptionNames])
    checkJobOptions(options)
    checkLabel('the name of a job', options.name ?? request.name)
  } else if ('ms' in request) checkWait('the duration of step.sleep', request.ms)
  else {
    const { time } = request
    const atMs = typeof time === 'object' ? time?.getTime?.() : time
    if (typeof atMs === 'number' && Number.isFinite(atMs) && atMs <= maxScheduleTimeMs) return
    const rule = 'a Date or ms since the epoch, before the year 10000'
    throw invalid(`the time of step.sleepUntil must be ${rule}, got ${formatValue(time)}`)
  }
}

function checkEvents(events: unknown, options: object): void {
  if (!Array.isArray(events) || events.length === 0 || events.length > jobLimits.waitEvents) {
    const rule = `an array of 1 to ${jobLimits.waitEvents} names`
    throw invalid(`the events of step.waitForAnyEvent must be ${rule}, got ${formatValue(events)}`)
  }
  for (const event of events) checkLabel('an event', event)
  checkCall('step.waitForAnyEvent', options)
}

/** A negative duration is the time left until a date that has passed. */
function checkWait(name: string, ms: unknown): void {
  if (!(typeof ms === 'number' && ms < 0 && Number.isFinite(ms))) checkDuration(name, ms)
}

export function timedWaitOf(
  request: Extract<StepRequest, { kind: 'sleep' | 'event' }>,
  nowMs: number,
): StepWait {
  const { name } = request
  const whole = (ms: number): number => Math.max(0, Math.ceil(ms))
  if (request.kind === 'event') {
    const { timeout: ms, event } = request.options ?? {}
    const { events, replaces } = request
    return { kind: 'event', name, ms: ms && whole(ms), event, events, replaces }
  }
  if ('ms' in request) return { kind: 'sleep', name, ms: whole(request.ms) }
  const until = whole(fromFakeDate(Number(request.time), nowMs))
  return { kind: 'sleep', name, ms: 0, until }
}

/** The delay of a `RetryAfterError`, from now. */
export function askedDelayMs(error: ErrorFields, clock: Clock): number | undefined {
  return retryAfterMs(error, atMs => fromFakeDate(atMs, clock.wallMs()) - clock.wallMs())
}
