// Runs in a thread of the pool: imports a handler's module and calls the handler for one job at a
// time. This file imports almost nothing from the client, so that threads start quickly.
//
// An uncaught exception or `process.exit` may come from a timer or promise that an earlier job left
// behind. The asynchronous context tells whether it belongs to the running job.

import { AsyncLocalStorage } from 'node:async_hooks'
import { type MessagePort, threadId } from 'node:worker_threads'
import { type ErrorFields, errorFields, errorWith } from '../thrown.ts'
import type { Job, JobHandler } from '../types.ts'
import { type StepHost, stepsOn } from './handler-steps.ts'

export interface ThreadTask {
  /** The file URL of the handler's module. */
  readonly module: string
  readonly job: Omit<Job, 'updateProgress' | 'log' | 'dependencies'>
  readonly port: MessagePort
}

/** `isBroken`: the thread has had an uncaught exception. It then waits to be terminated. */
export type JobEnd = { readonly isBroken: boolean } & (
  | { readonly type: 'returned'; readonly result: unknown }
  | { readonly type: 'suspended' }
  /** The handler has succeeded, but its result cannot be copied between threads. */
  | { readonly type: 'uncopyable'; readonly error: ErrorFields }
  | { readonly type: 'threw'; readonly error: ErrorFields }
  /** The job cannot finish in this thread, probably through no fault of its own. */
  | { readonly type: 'interrupted'; readonly error: ErrorFields }
)

/** What a handler asks of the worker's own thread. */
export interface ThreadMethods
  extends Pick<Job, 'updateProgress' | 'log' | 'dependencies'>,
    Pick<StepHost, 'begin' | 'save'> {
  /** Does nothing. Its answer arrives after the thread's pending promise callbacks. */
  yield(): void
  /** The start and the end of a step's function, for its span. */
  enter(name: string): void
  leave(name: string, error: ErrorFields | undefined): void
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
  /** An uncaught exception that does not belong to the running job. */
  | { readonly type: 'stray'; readonly error: ErrorFields }
  | JobEnd

export type ToThread =
  | { readonly type: 'abort'; readonly error: ErrorFields }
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
const suspended = Symbol('suspended')

async function handlerIn(module: string): Promise<JobHandler> {
  // The bundler would turn a plain `import()` into `require`, which cannot load every ES module.
  const importModule = new Function('url', 'return import(url)') as (url: string) => Promise<{
    default?: { default?: unknown }
  }>
  const exported = (await origins.run('module', importModule, module)).default
  // `exported.default` is the handler of an ES module that was compiled to CommonJS.
  const handler = [exported, exported?.default].find(each => typeof each === 'function')
  if (handler === undefined) throw new TypeError("the module's default export must be a function")
  return handler as JobHandler
}

export async function load(module: string): Promise<void> {
  await handlerIn(module)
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
  try {
    const handler = await handlerIn(task.module)
    post({ type: 'started' })
    const result = await origins.run(task, call, handler, task)
    type = 'uncopyable'
    const isBroken = uncaught > 0
    post(
      result === suspended
        ? { type: 'suspended', isBroken }
        : { type: 'returned', result, isBroken },
    )
  } catch (error) {
    post({ type, error: errorFields(error), isBroken: uncaught > 0 })
  }
  if (uncaught > 0) await new Promise(() => {})
  process.off('uncaughtException', onUncaught).off('exit', onExit)
}

function call(handler: JobHandler, { job, port }: ThreadTask): Promise<unknown> {
  const abort = new AbortController()
  const answers = new Map<number, (value: unknown, error: ErrorFields | undefined) => void>()
  let lastId = 0
  port.on('message', (message: ToThread) => {
    if (message.type === 'abort') return abort.abort(errorWith(message.error))
    answers.get(message.id)?.(message.value, message.error)
    answers.delete(message.id)
  })
  const ask = <T>(method: keyof ThreadMethods, ...args: unknown[]): Promise<T> =>
    new Promise((resolve, reject) => {
      port.postMessage({ type: 'call', id: ++lastId, method, args } satisfies FromThread)
      answers.set(lastId, (value, error) =>
        error ? reject(errorWith(error)) : resolve(value as T),
      )
    })
  const methods: Pick<Job, 'updateProgress' | 'log' | 'dependencies'> = {
    updateProgress: progress => ask('updateProgress', progress),
    log(text) {
      const logged = ask<void>('log', text)
      // The worker emits the error, so a handler need not await its log lines.
      logged.catch(() => {})
      return logged
    },
    dependencies: () => ask('dependencies'),
  }
  return new Promise((resolve, reject) => {
    const host: StepHost = {
      begin: request => ask('begin', request),
      save: (name, value) => ask('save', name, value),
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
      suspend: () => resolve(suspended),
    }
    const context = {
      signal: abort.signal,
      step: stepsOn(host, run => void ask('yield').then(run)),
    }
    Promise.resolve(handler({ ...job, ...methods }, context)).then(resolve, reject)
  })
}
