// Makes one job handler of a definition's handlers and middleware.

import { transient } from '@klamm/base'
import { invalid } from '../errors.ts'
import { formatValue, mustBe } from '../option-checks.ts'
import { unknownJobDelayMs } from '../queue/common/limits.ts'
import {
  type JobLink,
  jobLink,
  linkOf,
  type RunLink,
  runLink,
} from '../queue/definitions/definitions.ts'
import { hasCode, UnrecoverableError } from '../queue/errors/errors.ts'
import { asError } from '../queue/errors/thrown.ts'
import type { SignalReader } from '../queue/steps/signal-readers.ts'
import type { Steps } from '../queue/types/flow-types.ts'
import type { Job, JobContext, JobHandler } from '../queue/types/types.ts'
import type { JobKind } from './job-kind.ts'
import { readInRun } from './replayed-values.ts'
import { exactTextOf } from './serdes.ts'
import { fromStored, storedText } from './stored-values.ts'
import type {
  CallableMiddleware,
  DefinedContext,
  JobMiddleware,
  RunOutcome,
  WorkerMiddleware,
} from './types.ts'
import { restoredFrom, type Values } from './values.ts'

/** Returns `middleware`, with the type of the context that it passes to `next`. */
export function defineMiddleware<Added = unknown, Needed = unknown>(
  middleware: WorkerMiddleware<Added, Needed>,
): JobMiddleware<Added, Needed>
/** The same as `Parameters` reads it: a test can call the middleware with any `Job`. */
export function defineMiddleware<Added = unknown, Needed = unknown>(
  middleware: CallableMiddleware<Added, Needed>,
): JobMiddleware<Added, Needed>
export function defineMiddleware(middleware: unknown): unknown {
  return middleware
}

type AnyFunction = (...args: never[]) => unknown

/** Throws ERR_INVALID_ARGUMENT unless `handlers` is a function, or has one for each job. */
export function functionsOf(
  queue: string,
  kinds: ReadonlyMap<string, JobKind>,
  handlers: unknown,
): Map<JobKind, AnyFunction> {
  if (Object(handlers) !== handlers) {
    const rule = 'an object with a function for each job, or one function'
    throw mustBe(`the handlers of queue ${queue}`, rule, handlers)
  }
  const functionOf = (kind: JobKind): AnyFunction =>
    checkedHandler(
      kind,
      typeof handlers === 'function' ? handlers : Reflect.get(Object(handlers), kind.name),
    )
  return new Map([...kinds.values()].map(kind => [kind, functionOf(kind)]))
}

function checkedHandler(kind: JobKind, handler: unknown): AnyFunction {
  if (typeof handler === 'function') return handler as AnyFunction
  const subject = `the handler of job ${kind.name} in queue ${kind.target.name}`
  throw mustBe(subject, 'a function', handler)
}

export function handlerOfAll(
  queue: string,
  kinds: ReadonlyMap<string, JobKind>,
  handlers: unknown,
  use: unknown,
): JobHandler {
  const byName = new Map(
    [...functionsOf(queue, kinds, handlers)].map(([kind, each]) => [
      kind.name,
      handlerOf(kind, each, use, handlers),
    ]),
  )
  const dispatch: JobHandler = (job, context) => {
    const handler = byName.get(job.name)
    if (handler !== undefined) return handler(job, context)
    const problem = `this worker of queue ${queue} has no handler for ${formatValue(job.name)}`
    const error = invalid(`${problem}; job ${job.id} waits for a worker that has one`)
    runOf(context)?.release(error, unknownJobDelayMs)
    throw error
  }
  return withSource(dispatch, [...byName.values()])
}

export function handlerOf(
  kind: JobKind,
  handler: unknown,
  use: unknown = [],
  self?: unknown,
): JobHandler {
  const bound = checkedHandler(kind, handler).bind(self) as JobHandler
  if (!Array.isArray(use) || use.some(each => typeof each !== 'function')) {
    throw mustBe('use', 'an array of middleware functions', use)
  }
  const run: JobHandler = async (job, base) => {
    try {
      await readData(kind, job, runOf(base))
    } catch (error) {
      // A schema that has thrown, as for a failed query, may pass in the next attempt.
      const isInvalid = hasCode(error, 'ERR_SERIALIZATION')
      const failure = isInvalid ? schemaMismatch(error.message) : asError(error)
      // An undo ignores what the handler throws, and would blame its code for the missing steps.
      if (runOf(base)?.undoes) runOf(base)?.abort('failed', failure)
      throw failure
    }
    Object.assign(job, { dependencies: withRestoredResults(job.dependencies) })
    const context = contextOf(kind, base)
    const result = await (use.length === 0
      ? bound(job, context)
      : throughMiddleware(use, bound, job, context, runOf(base)))
    if (kind.result === undefined) return storable(result)
    try {
      return restoredFrom(await kind.result.store(result))
    } catch (error) {
      if (!hasCode(error, 'ERR_SERIALIZATION')) return result
      // The job's work is done, so only those who ask for its result get the error.
      const link = runOf(base)
      if (link === undefined) throw error
      return link.withoutResult(error)
    }
  }
  return withSource(run, [handler, ...use])
}

/** Replaces the job's data with the output of its schema. */
export async function readData(kind: JobKind, job: Job, run: RunLink | undefined): Promise<void> {
  if (kind.beforeRun !== undefined) await kind.beforeRun(job)
  const text = exactTextOf(job.data)
  if (text) Object.assign(job, { data: await kind.data.withExactNumbers(job.data, text) })
  Object.assign(job, { data: await readInRun(kind.data, job.data, run) })
}

/** A schema rejects a stored value. Another attempt would not help, but another build may. */
function schemaMismatch(message: string): UnrecoverableError {
  return Object.assign(new UnrecoverableError(message), { isFromSchema: true })
}

/** The worker may not have the definitions of the other jobs, so their schemas are not applied. */
function withRestoredResults(dependencies: Job['dependencies']): Job['dependencies'] {
  return async () => {
    const all = await dependencies()
    for (const each of Object.values(all)) Object.assign(each, { result: fromStored(each.result) })
    return all
  }
}

/** A result that is not declared is often incidental, such as the response of a mail library. */
function storable(result: unknown): unknown {
  try {
    storedText(result)
    return result
  } catch (error) {
    if (hasCode(error, 'MESSAGE_TOO_LARGE')) return result
    try {
      return JSON.parse(JSON.stringify(result))
    } catch {
      // The worker reports it, with the field.
      return result
    }
  }
}

/** A replay looks for the names of steps in the handler's source. */
export function withSource(handler: JobHandler, parts: readonly unknown[]): JobHandler {
  return Object.assign(handler, { toString: () => parts.join('\n') })
}

export function runOf(context: JobContext): RunLink | undefined {
  return (context as { readonly [runLink]?: RunLink })[runLink]
}

/** The members of a context are created on first use, so they are not copied. */
function contextOf(kind: JobKind, base: JobContext): JobContext & Pick<Steps, 'onRunEnd'> {
  let step: Steps | undefined
  return {
    get signal() {
      return base.signal
    },
    get state() {
      return base.state
    },
    get enqueue() {
      return base.enqueue
    },
    onRunEnd(cleanup) {
      base.step.onRunEnd(cleanup)
    },
    get step() {
      step ??= {
        ...base.step,
        waitForEvent: waitForSignal(kind, base),
        waitForAnyEvent: waitForAnySignal(kind, base),
        invoke: invokeIn(base),
      }
      return step
    },
  }
}

/** Reads the result of a definition's job with the validations of this run. */
function invokeIn(context: JobContext): Steps['invoke'] {
  return (name, queue, data, options) => {
    const link = linkOf(queue)
    const inRun: JobLink | undefined = link && {
      name: link.name,
      target: link.target,
      prepare: data => link.prepare(data),
      checkData: data => link.checkData(data),
      optionsFor: given => link.optionsFor(given),
      readResult: stored => link.readResult(stored, runOf(context), name),
    }
    const target: typeof queue = inRun ? { ...Object(queue), [jobLink]: inRun } : queue
    return context.step.invoke(name, target, data, options)
  }
}

function waitForSignal(kind: JobKind, context: JobContext): Steps['waitForEvent'] {
  return handled(async (...[name, options]: Parameters<Steps['waitForEvent']>) => {
    const values = kind.signal(options?.event ?? name)
    const read = (stored: unknown) => readSignal(values, stored, context, name)
    return await readInOrder(context.step.waitForEvent, [name, options], read)
  })
}

function waitForAnySignal(kind: JobKind, context: JobContext): Steps['waitForAnyEvent'] {
  return handled(async (name: string, events: readonly string[], options?: object) => {
    if (Array.isArray(events)) for (const event of events) kind.signal(event)
    return await readInOrder(
      context.step.waitForAnyEvent,
      [name, events, options],
      async stored => {
        const { event, value } = stored as { event: string; value: unknown }
        return { event, value: await readSignal(kind.signal(event), value, context, name) }
      },
    )
  })
}

/** Calls `read` once: before the run delivers the signal, or else after it. */
async function readInOrder(
  wait: Steps['waitForEvent' | 'waitForAnyEvent'],
  args: readonly unknown[],
  read: (stored: unknown) => Promise<unknown>,
): Promise<unknown> {
  let reading: Promise<unknown> | undefined
  const readOnce = (stored: unknown): Promise<unknown> => {
    reading ??= stored === undefined ? Promise.resolve() : read(stored)
    return reading
  }
  // The handler gets the error from the second call.
  const reader: SignalReader = stored => readOnce(stored).catch(() => {})
  return await readOnce(await Reflect.apply(wait, undefined, [...args, reader]))
}

export async function readSignal(
  values: Values,
  stored: unknown,
  context: JobContext | undefined,
  name: string,
): Promise<unknown> {
  try {
    const value = await readInRun(values, stored, context && runOf(context), name)
    return value === undefined ? true : value
  } catch (error) {
    if (!hasCode(error, 'ERR_SERIALIZATION')) throw error
    const advice = 'make the schema accept the stored signal and retry the job, or add a new job'
    const failure = schemaMismatch(`${error.message}; ${advice}`)
    if (stored !== true) throw failure
    const withoutValue = async (): Promise<unknown> => (await values.read(undefined)) ?? true
    return await withoutValue().catch(() => Promise.reject(failure))
  }
}

/** A replay may reject a wait before the handler has come to await it. */
function handled<Args extends unknown[]>(
  wait: (...args: Args) => Promise<unknown>,
): (...args: Args) => Promise<never> {
  return (...args) => {
    const promise = wait(...args)
    promise.catch(() => {})
    return promise as Promise<never>
  }
}

async function throughMiddleware(
  use: readonly JobMiddleware[],
  handler: JobHandler,
  job: Job,
  first: JobContext,
  run: RunLink | undefined,
): Promise<unknown> {
  // The promise of a handler that is suspended, or that ignores an abort, never settles.
  const ended = new Promise<RunOutcome>((resolve, reject) => {
    if (run === undefined) return
    run.onEnded = transient(error =>
      error
        ? reject(error)
        : resolve({ status: run.undoes ? 'undoing' : 'suspended', result: undefined }),
    )
  })
  let [hasEnded, handled]: [boolean, Promise<RunOutcome> | undefined] = [false, undefined]
  const noteEnd = (): void => {
    hasEnded = true
  }
  ended.then(noteEnd, noteEnd)
  const replayed = Promise.withResolvers<RunOutcome>()
  const handle = async (context: JobContext): Promise<RunOutcome> => {
    try {
      return { status: 'completed', result: await handler(job, context) }
    } catch (error) {
      if (run?.isFinal?.(error)) Reflect.set(job, 'isLastAttempt', true)
      throw error
    }
  }
  const call = async (i: number, context: JobContext): Promise<RunOutcome> => {
    const middleware = use[i]
    if (middleware === undefined) {
      handled = handle(context)
      if (!run?.undoes) return await Promise.race([handled, ended])
      // The handler is only replayed, and the undos run after it.
      replayed.resolve(handled)
      return await ended
    }
    let inner: Promise<RunOutcome> | undefined
    const outcome = await middleware(job, context as JobContext & DefinedContext, added => {
      if (inner !== undefined) throw invalid('a middleware must call next only once')
      inner = call(i + 1, added === undefined ? context : extended(context, added))
      // It is awaited below, unless the middleware decides the outcome itself.
      inner.catch(() => {})
      return inner as Promise<never>
    })
    // A middleware that forgets to return or to await must not complete the job.
    if (outcome?.status === 'completed') return outcome
    if (inner !== undefined) return await inner
    throw invalid("a middleware must call next, or return { status: 'completed', result }")
  }
  // After a suspension, only the handler itself may show that it was not waiting after all.
  const outcome = call(0, first).finally(() => (hasEnded ? handled : undefined))
  return (await Promise.race([outcome, replayed.promise])).result
}

function extended(context: JobContext, added: object): JobContext {
  const members = {
    ...Object.getOwnPropertyDescriptors(context),
    ...Object.getOwnPropertyDescriptors(added),
  }
  return Object.defineProperties({}, members) as JobContext
}
