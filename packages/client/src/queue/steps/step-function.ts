// Calls the function of `step.run`, with its timeout and abort signal, and tells whether code runs
// inside such a function. Job threads import this file, so it imports almost nothing.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { Clock } from '@klamm/base/env'
import { warnOnce } from '../../warn-once.ts'
import { observe } from '../common/observed.ts'
import type { StepContext, StepOptions } from '../types/flow-types.ts'

export interface StepSettings {
  /** Stands for the run of the handler. */
  readonly owner: object
  /** The same, without keeping the run in memory. */
  readonly runKey?: symbol
  readonly name: string
  readonly attempt: number
  readonly isRetry: boolean
  readonly options: StepOptions | undefined
  readonly clock: Clock
}

/** One call of a step's function. */
export interface Running {
  readonly name: string
  /** The function has failed before, or one that it is called by. */
  readonly isRetry: boolean
  readonly runKey: symbol | undefined
  /** Undefined once the function has ended, although its timers and sockets keep this object. */
  owner: object | undefined
  /** The former `owner`, while the function goes on after its timeout. */
  abandonedBy?: object | undefined
  /** The promises of its inner steps that no code has looked at. */
  unobserved?: Set<Promise<unknown>> | undefined
}

/** As in `limits.ts`, which a job thread does not load. */
const longGraceMs = 30_000

const running = new AsyncLocalStorage<Running>()
/** By owner: resolves when its functions that have timed out have ended, or had their time. */
const abandoned = new WeakMap<object, Promise<unknown>>()

/** Await it before a retry, which would otherwise run beside a function that has timed out. */
export function whenAbandonedEnd(owner: object): Promise<unknown> | undefined {
  return abandoned.get(owner)
}

/** The step of `owner` whose function has led to the current code, while it runs. */
export function runningStep(owner: object): Running | undefined {
  const step = running.getStore()
  return step?.owner === owner ? step : undefined
}

/** Like `runningStep`, but also after the step has ended. */
export function originStep(runKey: symbol): Running | undefined {
  const step = running.getStore()
  return step?.runKey === runKey ? step : undefined
}

/** Whether the current code belongs to a function of `owner` that goes on after its timeout. */
export function isAbandoned(owner: object): boolean {
  return running.getStore()?.abandonedBy === owner
}

/** Unless code awaits this inner step, the outer one ends with it, and fails with it. */
export function awaitWith(outer: Running, inner: Promise<unknown>): void {
  outer.unobserved = (outer.unobserved ?? new Set()).add(inner)
  observe(inner, { onObserved: () => outer.unobserved?.delete(inner), ends: outer.unobserved })
}

export function warnOfInnerWait(method: string, outer: string): void {
  warnOnce(
    'KLAMM_STEP_WAIT',
    `step.${method} is called inside the function of the step ${outer}, where a job that waits ` +
      `keeps its slot and can time out; call step.${method} outside step.run`,
  )
}

/** An error like a KafkaError, whose class a job thread does not load. */
export function stepError(message: string, code = 'ERR_INVALID_ARGUMENT'): Error {
  return Object.assign(new Error(message), { code })
}

export async function callStep(
  work: (context: StepContext) => unknown,
  { owner, runKey, name, attempt, isRetry, options, clock }: StepSettings,
  controller: AbortController,
): Promise<unknown> {
  const step: Running = { name, isRetry, owner, runKey }
  const timeoutMs = options?.timeout
  let timer: ReturnType<Clock['setTimer']> | undefined
  let onEnd: (() => void) | undefined
  try {
    return await new Promise((resolve, reject) => {
      if (timeoutMs !== undefined) {
        timer = clock.setTimer(timeoutMs, () => {
          const message = `the step ${name} took longer than its timeout of ${timeoutMs} ms`
          const error = stepError(message, 'ERR_JOB_TIMEOUT')
          step.abandonedBy = owner
          const { promise, resolve } = Promise.withResolvers<void>()
          const limit = (clock.background ?? clock).setTimer(longGraceMs, resolve)
          onEnd = resolve
          abandoned.set(
            owner,
            Promise.all([abandoned.get(owner), promise.then(() => limit.cancel())]),
          )
          reject(error)
          controller.abort(error)
        })
      }
      const context = { signal: controller.signal, attempt }
      const end = (value: unknown): void => {
        if (!step.unobserved?.size) resolve(value)
        else Promise.all([...step.unobserved]).then(() => resolve(value), reject)
      }
      Promise.resolve(running.run(step, work, context))
        .then(end, reject)
        .then(() => {
          step.abandonedBy = undefined
          onEnd?.()
        })
    })
  } finally {
    step.owner = undefined
    timer?.cancel()
  }
}
