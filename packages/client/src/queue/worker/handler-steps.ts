// The `step` object of a handler. It runs in the handler's thread, where it can tell when the
// handler has nothing left to do but wait. Job threads import this file, so it imports only types.

import type { QueueReference, Steps } from '../flow-types.ts'

/** The arguments are the user's, and not validated yet. */
export type StepRequest = { readonly name: string } & (
  | { readonly kind: 'run' }
  | { readonly kind: 'sleep'; readonly ms: number }
  | { readonly kind: 'event'; readonly options: Parameters<Steps['waitForEvent']>[1] }
  | {
      readonly kind: 'invoke'
      readonly queue: QueueReference
      readonly data: unknown
      readonly options: Parameters<Steps['invoke']>[3]
    }
)

export interface EndedStep {
  readonly endedAt: number
  readonly value?: unknown
}

export interface StepHost {
  /** Resolves with undefined unless the step has ended. */
  begin(request: StepRequest): Promise<EndedStep | undefined>
  /** Stores the result of a step, and resolves with it as later attempts get it. */
  save(name: string, value: unknown): Promise<unknown>
  trace<T>(name: string, work: () => Promise<T>): Promise<T>
  /** Ends the attempt until one of the waits that `begin` has seen is over. */
  suspend(): void
}

/** `defer` calls its argument after the pending promise callbacks. */
export function stepsOn(host: StepHost, defer: (run: () => void) => unknown): Steps {
  const names = new Set<string>()
  let busy = 0
  let hasWait = false
  const suspendIfIdle = (): void => {
    if (busy === 0) host.suspend()
  }
  const inOrder = replayOrder(defer)
  const step = async <T>(request: StepRequest, work?: () => unknown): Promise<T> => {
    const { name } = request
    if (names.has(name)) throw new Error(`the step name ${name} is used twice in one job`)
    names.add(name)
    busy += 1
    try {
      const begun = host.begin(request)
      const ended = await (request.kind === 'run' ? begun : inOrder(begun))
      if (ended !== undefined) return ended.value as T
      if (request.kind === 'run') {
        return (await host.trace(name, async () => host.save(name, await work?.()))) as T
      }
      hasWait = true
    } catch (error) {
      // The handler may try the step again.
      names.delete(name)
      throw error
    } finally {
      busy -= 1
      if (busy === 0 && hasWait) defer(suspendIfIdle)
    }
    // An exception would end the attempt too, but the handler could catch it.
    return await new Promise<T>(() => {})
  }
  return {
    run(name, work) {
      if (typeof work === 'function') return step({ kind: 'run', name }, work)
      return Promise.reject(new TypeError('step.run needs a name and a function'))
    },
    sleep: (name, ms) => step({ kind: 'sleep', name, ms }),
    waitForEvent: (name, options) => step({ kind: 'event', name, options }),
    invoke: (name, queue, data, options) => step({ kind: 'invoke', name, queue, data, options }),
  }
}

/**
 * Passes on the waits that begin together in the order in which they ended, so that a race has the
 * same winner each time the handler starts again.
 */
function replayOrder(
  defer: (run: () => void) => unknown,
): (begun: Promise<EndedStep | undefined>) => Promise<EndedStep | undefined> {
  let beginning = 0
  const ended: { readonly at: number; readonly resume: () => void }[] = []
  const flush = (): void => {
    if (beginning > 0) return
    for (const { resume } of ended.splice(0).sort((a, b) => a.at - b.at)) resume()
  }
  return async begun => {
    beginning += 1
    const step = await begun.finally(() => {
      if (--beginning === 0) defer(flush)
    })
    if (step !== undefined)
      await new Promise<void>(resume => ended.push({ at: step.endedAt, resume }))
    return step
  }
}
