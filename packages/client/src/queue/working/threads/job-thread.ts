// Runs in a thread of the pool: imports a handler's module and calls the handler for one job at a
// time. This file imports almost nothing from the client, so that threads start quickly.
//
// An uncaught exception or `process.exit` may come from a timer or promise that an earlier job left
// behind. The asynchronous context tells whether it belongs to the running job.

import { AsyncLocalStorage } from 'node:async_hooks'
import { type MessagePort, parentPort, threadId } from 'node:worker_threads'
import { transient } from '@klamm/base'
import { nodeClock } from '@klamm/base/clock'
import type { JobStep } from '@klamm/protocol/jobs'
import {
  handleOnly,
  type KeptValidation,
  type RunLink,
  runLink,
  threadLink,
} from '../../definitions/definitions.ts'
import { fieldsWithObjects } from '../../errors/error-copies.ts'
import { asError, type ErrorFields, errorFields, errorWith } from '../../errors/thrown.ts'
import {
  checkReplayOptions,
  type ReplaySettings,
  replayLink,
} from '../../options/replay-options.ts'
import { HandlerSteps } from '../../steps/handler-steps.ts'
import { stepError } from '../../steps/step-function.ts'
import type { JobMethods, StepHistory, StepHost, WakeToken } from '../../steps/step-host.ts'
import type { Job, JobHandler } from '../../types/types.ts'
import { copyable, restoreBuffers, type WithBuffers, withBuffers } from '../copyable.ts'
import { type EffectCall, effectsOver } from '../handler-effects.ts'
import { RecordedEffects, type ThreadState } from './thread-effects.ts'

export interface ThreadTask {
  /** The file URL of the handler's module. */
  readonly module: string
  readonly job: Omit<Job, keyof JobMethods>
  readonly history: StepHistory
  readonly state: ThreadState | undefined
  readonly validations: readonly KeptValidation[] | undefined
  readonly token: WakeToken
  readonly port: MessagePort
}

/** A message to the pool, because the port of a job that is suspended has been closed. */
export interface WakeMessage {
  readonly wakesJob: WakeToken
  readonly patienceMs: number
}

/** `isBroken`: the thread has had an uncaught exception. It then waits to be terminated. */
export type JobEnd = { readonly isBroken: boolean } & (
  | Returned
  | { readonly type: 'suspended'; readonly names: readonly string[] }
  /** The handler has succeeded, but its result cannot be copied between threads. */
  | { readonly type: 'uncopyable'; readonly error: ErrorFields }
  | { readonly type: 'threw'; readonly error: ErrorFields }
  /** The job cannot finish in this thread, probably through no fault of its own. */
  | { readonly type: 'interrupted'; readonly error: ErrorFields }
)

/** What a handler asks of the worker's own thread. */
export interface ThreadMethods
  extends JobMethods,
    Pick<
      StepHost,
      | 'begin'
      | 'prepare'
      | 'fail'
      | 'read'
      | 'watch'
      | 'rerun'
      | 'halt'
      | 'judge'
      | 'registerUndo'
      | 'endUndo'
      | 'release'
      | 'hold'
      | 'savePatch'
      | 'setUnreached'
      | 'extendTimeout'
    > {
  /** Gets the value as JSON, because a copy between threads would ignore `toJSON`. */
  save(name: string, saved: SavedValue): Promise<void>
  /** The start and the end of a step's function, for its span. */
  enter(name: string): void
  leave(name: string, error: ErrorFields | undefined): void
  /** For `RunLink`. */
  abort(error: ErrorFields): void
  postpone(error: ErrorFields, delayMs: number): void
  keepValidation(validation: KeptValidation): void
  saveValidations(): Promise<void>
}

export interface ThreadCall {
  readonly type: 'call'
  readonly id: number
  readonly method: keyof ThreadMethods
  readonly args: readonly unknown[]
}

export type FromThread =
  | { readonly type: 'assigned'; readonly threadId: number }
  | { readonly type: 'started' }
  | ThreadCall
  /** Precedes the end of a handler that has returned. */
  | { readonly type: 'effects'; readonly calls: readonly EffectCall[] }
  /** An uncaught exception that does not belong to the running job. */
  | { readonly type: 'stray'; readonly error: ErrorFields }
  | JobEnd

export type ToThread =
  | { readonly type: 'stop' }
  | { readonly type: 'progressed' }
  | { readonly type: 'abort'; readonly error: ErrorFields }
  | { readonly type: 'step'; readonly step: JobStep }
  | {
      readonly type: 'answer'
      readonly id: number
      readonly value?: unknown
      readonly error?: ErrorFields
    }

/** A failing interval would otherwise report an error at every tick. */
const maxStrayErrors = 10

/** The job that started the current asynchronous operation, or `module` for the module's import. */
const origins = new AsyncLocalStorage<ThreadTask | 'module'>()
let jobCount = 0

/** `invalid`: why the schema of a definition has rejected the result. */
type Returned = {
  readonly type: 'returned'
  readonly result: unknown
  readonly invalid?: ErrorFields | undefined
}
type HandlerEnd = Returned | Suspension
type Suspension = { readonly type: 'suspended'; readonly names: readonly string[] }
type Answer = Extract<ToThread, { type: 'answer' }>
/** The value of a step: as JSON, or a copy for the serializer of its queue. */
type SavedValue = string | undefined | WithBuffers

type Ask = <T>(method: keyof ThreadMethods, ...args: unknown[]) => Promise<T>

interface Loaded extends Pick<ReplaySettings, 'errors' | 'values'> {
  readonly handler: JobHandler
}

async function handlerIn(module: string): Promise<Loaded> {
  // The bundler would turn a plain `import()` into `require`, which cannot load every ES module.
  const importModule = new Function('url', 'return import(url)') as (url: string) => Promise<{
    default?: { default?: unknown; errors?: Loaded['errors'] }
    errors?: Loaded['errors']
  }>
  const { default: exported, errors = exported?.errors } = await origins.run(
    'module',
    importModule,
    module,
  )
  // `exported.default` is the handler of an ES module that was compiled to CommonJS.
  const handler = [exported, exported?.default].find(each => typeof each === 'function')
  if (handler === undefined) throw new TypeError("the module's default export must be a function")
  return { handler, errors, ...Reflect.get(handler, replayLink) }
}

/** `queue` is set for the worker of a definition, whose schemas another handler would skip. */
export async function load([module, queue, names]: readonly [
  string,
  string?,
  string[]?,
]): Promise<void> {
  const { handler, errors } = await handlerIn(module)
  checkReplayOptions({ errors })
  const events: string[] | undefined = Reflect.get(handler, handleOnly)
  const missing = events && names?.find(name => !events.includes(name))
  if (missing !== undefined) {
    const advice = `add one, or subscribe with the option events: ${JSON.stringify(events)}`
    throw new TypeError(`it has no handler for the event ${missing}; ${advice}`)
  }
  if (queue === undefined || Reflect.get(handler, threadLink) === queue) return
  const expected = `threadHandler(handlers) of the definition of queue ${queue}`
  throw new TypeError(`the module's default export must be the result of ${expected}`)
}

export async function run(task: ThreadTask): Promise<void> {
  const post = (message: FromThread): void => task.port.postMessage(message)
  post({ type: 'assigned', threadId })
  const isFirst = ++jobCount === 1
  let uncaught = 0
  const onUncaught = (thrown: unknown): void => {
    // A module with a listener of its own handles these errors itself.
    if (process.listenerCount('uncaughtException') > 1) return
    uncaught += 1
    const [origin, error] = [origins.getStore(), errorFields(thrown)]
    if (origin === undefined || origin === 'module' || origin === task) {
      post({ type: origin === task || isFirst ? 'threw' : 'interrupted', error, isBroken: true })
    } else if (uncaught <= maxStrayErrors) post({ type: 'stray', error })
  }
  const onExit = (code: number): void => {
    if (isFirst || origins.getStore() === task) return
    const error = errorFields(new Error(`the thread exited with code ${code}`))
    post({ type: 'interrupted', error, isBroken: true })
  }
  process.on('uncaughtException', onUncaught).on('exit', onExit)
  let type: 'threw' | 'uncopyable' = 'threw'
  let loaded: Loaded | undefined
  try {
    loaded = await handlerIn(task.module)
    post({ type: 'started' })
    const effects = new RecordedEffects(task.state)
    const end = await origins.run(task, call, loaded, task, effects)
    const { calls } = effects
    if (end.type === 'returned' && calls.length > 0) post({ type: 'effects', calls })
    type = 'uncopyable'
    post({ ...end, isBroken: uncaught > 0 })
  } catch (error) {
    post({ type, error: fieldsWithObjects(error, loaded?.errors), isBroken: uncaught > 0 })
  }
  if (uncaught > 0) await new Promise(() => {})
  process.off('uncaughtException', onUncaught).off('exit', onExit)
}

function call(
  { handler, errors, values }: Loaded,
  task: ThreadTask,
  effects: RecordedEffects,
): Promise<HandlerEnd> {
  const { job, port } = task
  const abort = new AbortController()
  const { ask, answered, end } = callsOver(port)
  let onEnd: (step: JobStep) => void
  const { promise, resolve, reject } = Promise.withResolvers<HandlerEnd>()
  const host: StepHost = {
    ...hostOver(ask, task, task.history.isUnmarked ? undefined : values),
    errors,
    open(listener) {
      onEnd = listener
      return task.history
    },
    release() {
      void ask('release')
      // That ends the attempt, and this only frees the thread.
      host.suspend([])
    },
    hold(hold) {
      void ask('hold', hold)
      host.suspend([])
    },
    suspend(names) {
      end()
      resolve({ type: 'suspended', names })
    },
  }
  const steps = new HandlerSteps(host, nodeClock, nodeClock.monotonicMs())
  port.on('message', (message: ToThread) => {
    if (message.type === 'step') onEnd(message.step)
    else if (message.type === 'stop') steps.stop()
    else if (message.type === 'progressed') Reflect.set(given, 'isLastAttempt', false)
    else if (message.type === 'abort') {
      const reason = errorWith(message.error)
      steps.abort(reason)
      abort.abort(reason)
    } else answered(message)
  })
  // The worker emits the error of a log line, so a handler need not await it.
  const methods = steps.tracking({
    updateProgress: (progress, place) => ask('updateProgress', progress, place),
    log: (text, place) => ask('log', text, place),
    write: async (value, place) => ask('write', copyable(value), place),
    dependencies: () => ask('dependencies'),
  })
  const [given, link] = [{ ...job, ...methods }, linkOver(ask, task, promise)]
  link.isFinal = transient(error => steps.isFinal(error))
  const context = { signal: abort.signal, step: steps.steps, ...effectsOver(effects, () => steps) }
  const run = async () => handler(given, Object.defineProperty(context, runLink, { value: link }))
  void steps.callHandler(run, abort.signal).then(
    result =>
      steps
        .returned()
        .then(() => resolve({ type: 'returned', result, invalid: link.invalid }), reject),
    (error: unknown) => {
      const end = (): void => reject(error)
      steps.threw(error).then(end, end)
    },
  )
  return promise
}

function linkOver(
  ask: Ask,
  { history, validations }: ThreadTask,
  ended: Promise<HandlerEnd>,
): RunLink & { invalid?: ErrorFields } {
  const link: ReturnType<typeof linkOver> = {
    undoes: history.undo !== undefined,
    validations: validations && {
      stored: validations,
      add: validation => void ask('keepValidation', validation()),
      save: () => ask('saveValidations'),
    },
    onEnded: undefined,
    abort: (_type, error) => void ask('abort', errorFields(error)),
    release: (error, delayMs) => void ask('postpone', errorFields(error), delayMs),
    withoutResult(error) {
      link.invalid = errorFields(error)
    },
  }
  ended.then(
    () => link.onEnded?.(undefined),
    (error: unknown) => link.onEnded?.(asError(error)),
  )
  return link
}

function callsOver(port: MessagePort): { ask: Ask; answered(answer: Answer): void; end(): void } {
  const pending = new Map<number, (answer: Partial<Answer>) => void>()
  let lastId = 0
  let isOver = false
  const ask: Ask = <T>(method: keyof ThreadMethods, ...args: unknown[]) =>
    new Promise<T>((resolve, reject) => {
      // A handler that goes on after its suspension must get to its next step, which wakes the job.
      if (isOver) return resolve(undefined as T)
      port.postMessage({ type: 'call', id: ++lastId, method, args } satisfies FromThread)
      pending.set(lastId, ({ value, error }) =>
        error ? reject(errorWith(error)) : resolve(value as T),
      )
    })
  const answered = (answer: Answer): void => {
    pending.get(answer.id)?.(answer)
    pending.delete(answer.id)
  }
  const end = (): void => {
    isOver = true
  }
  // A call that is never answered may hold a slot of a limiter that the thread's next job needs.
  port.once('close', () => {
    end()
    for (const settle of pending.values()) settle({})
  })
  return { ask, answered, end }
}

function hostOver(
  ask: Ask,
  { job, token, history }: ThreadTask,
  values: Loaded['values'],
): Omit<StepHost, 'open' | 'suspend' | 'release' | 'hold'> {
  return {
    begin: async request =>
      ask('begin', 'data' in request ? { ...request, data: copyable(request.data) } : request),
    prepare: name => ask('prepare', name),
    save: async (name, value) =>
      ask(
        'save',
        name,
        savedOf(values ? values.store(value, name) : value, `${job.id} (step ${name})`, history),
      ),
    fail: (name, failure) => ask('fail', name, failure),
    read: (name, queue) =>
      ask<WithBuffers | undefined>('read', name, queue).then(read => {
        if (queue && !read) throw stepError(`the run has ended before it could read ${name}`)
        return values && !queue ? values.restore(restoreBuffers(read)) : restoreBuffers(read)
      }),
    async trace(name, work) {
      let failure: ErrorFields | undefined
      void ask('enter', name)
      try {
        return await work()
      } catch (error) {
        failure = errorFields(error)
        throw error
      } finally {
        void ask('leave', name, failure)
      }
    },
    registerUndo: name => ask('registerUndo', name),
    endUndo: name => ask('endUndo', name),
    watch: () => void ask('watch'),
    rerun: (patienceMs, overtaking) => ask('rerun', patienceMs, overtaking),
    extendTimeout: ms => void ask('extendTimeout', ms),
    setUnreached: step => void ask('setUnreached', step),
    savePatch: marker => ask('savePatch', marker),
    halt: message => void ask('halt', message),
    judge: verdict => void ask('judge', verdict),
    wake: patienceMs => parentPort?.postMessage({ wakesJob: token, patienceMs } as WakeMessage),
  }
}

function savedOf(value: unknown, id: string, history: StepHistory): SavedValue {
  try {
    if (history.hasSerializer) return structuredClone(withBuffers(copyable(value)))
    const json = JSON.stringify(value)
    if (json !== undefined || value === undefined) return json
    throw new TypeError(`${typeof value} cannot be represented as JSON`)
  } catch (cause) {
    const message = `the step value of job ${id} cannot be serialized: ${errorFields(cause).message}`
    throw stepError(message, 'ERR_SERIALIZATION')
  }
}
