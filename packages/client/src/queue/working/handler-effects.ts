// The `state` and `enqueue` of a handler. Job threads import this file, so it imports only types
// from the client.

import type { Serde } from '../../serde/serde.ts'
import { linkOf } from '../definitions/definitions.ts'
import { runningStep, stepError } from '../steps/step-function.ts'
import type { QueueReference } from '../types/flow-types.ts'
import type { EnqueueOptions } from '../types/state-types.ts'
import type { JobContext } from '../types/types.ts'

/** Collects what one run of a handler does when its job completes. It validates the arguments. */
export interface EffectHost {
  /** `serde` replaces that of the queue. */
  read(serde?: Serde<unknown>): unknown
  set(value: unknown, options: { readonly ttl?: number | undefined } | undefined): void
  delete(): void
  enqueue(queue: QueueReference, name: string, data: unknown, options?: EnqueueOptions): void
}

/** A call that a handler in a thread has made. */
export type EffectCall = readonly [method: Exclude<keyof EffectHost, 'read'>, ...args: unknown[]]

export type HandlerEffects = Pick<JobContext, 'state' | 'enqueue'>

/** `steps` returns the `HandlerSteps` of the run, if it has any. */
export function effectsOver(host: EffectHost, steps: () => object | undefined): HandlerEffects {
  const outsideSteps = (what: string): EffectHost => {
    const owner = steps()
    const step = owner && runningStep(owner)
    if (step === undefined) return host
    const problem = `${what} is called inside the step ${step.name}, which a replay would skip`
    throw stepError(`${problem}; return the value from the step, and call ${what} after it`)
  }
  return {
    state: {
      get value() {
        return host.read()
      },
      set: (value, options) => outsideSteps('state.set').set(value, options),
      delete: () => outsideSteps('state.delete').delete(),
    },
    enqueue: (queue, name, data, options) => {
      const [effects, link] = [outsideSteps('enqueue'), linkOf(queue)]
      if (link === undefined) return effects.enqueue(queue, name, data, options)
      // The job of a definition has its name, so the other arguments come one place earlier.
      const job = link.prepare(name)
      effects.enqueue(job.queue, link.name, job.data, link.optionsFor(data as EnqueueOptions))
    },
  }
}

export function noStateError(): Error {
  return stepError('state needs the queue option state, as in kafka.queue(name, { state: json() })')
}
