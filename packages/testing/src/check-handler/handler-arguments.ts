// The arguments of a handler that is being checked: the worker's own, with the values of the
// options and a record of the effects.

import type { Job, JobContext, Queue } from '@klamm/client'
import { fromStored, linkOf, runLink } from '@klamm/client/internal'
import type { CheckHandlerOptions } from './check-handler.ts'

/** Has a field only if the handler has used it. */
export interface Effects {
  state?: unknown
  enqueued?: { readonly queue: string; readonly name: string; readonly data: unknown }[]
}

/** The same in every trial, although each has a job of its own. */
export function checkedJob(job: Job, options: CheckHandlerOptions): Job {
  const { name = 'job', key, data, dependencies = {} } = options
  return {
    ...job,
    ...{ id: 'checked', name, key, timestamp: Date.UTC(2030, 0) },
    queueName: linkOf(Reflect.get(options, 'job'))?.target.name ?? 'checked',
    get isLastAttempt() {
      return job.isLastAttempt === true
    },
    data: structuredClone(data),
    dependencies: async () => structuredClone(dependencies),
  }
}

export function notingEffects(context: JobContext, others: Queue, effects: Effects): JobContext {
  const { state, enqueue } = context
  // Middleware is told of the run's end, and an invalid result fails the check.
  const run = {
    undoes: Reflect.get(context, runLink)?.undoes,
    abort: (...args: unknown[]) => Reflect.get(context, runLink).abort(...args),
    set onEnded(onEnded: unknown) {
      Object.assign(Reflect.get(context, runLink), { onEnded })
    },
    withoutResult: (error: Error) => Promise.reject(error),
  }
  return {
    ...context,
    ...{ [runLink]: run },
    state: {
      get value() {
        return state.value
      },
      set(value, options) {
        state.set(value, options)
        effects.state = structuredClone(state.value)
      },
      delete() {
        state.delete()
        effects.state = undefined
      },
    },
    enqueue(target, name, given, options) {
      const link = linkOf(target)
      if (link !== undefined) {
        const stored = link.prepare(name).data
        enqueue<Queue>(others, link.name, stored, {
          ...link.optionsFor(Object(given)),
          key: undefined,
        })
        effects.enqueued ??= []
        effects.enqueued.push({
          queue: link.target.name,
          name: link.name,
          data: fromStored(stored),
        })
        return
      }
      // Whether the application's queue takes keys is unknown.
      enqueue<Queue>(others, name, given, options && { ...options, key: undefined })
      const { data } = JSON.parse(JSON.stringify({ data: given }))
      effects.enqueued ??= []
      effects.enqueued.push({
        queue: typeof target === 'string' ? target : target.name,
        name,
        data,
      })
    },
  }
}
