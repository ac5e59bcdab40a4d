// Runs in a thread of the pool: imports a handler's module and calls the handler for one job at a
// time. This file imports nothing else, so that threads start quickly.

import type { MessagePort } from 'node:worker_threads'
import type { Job, JobHandler } from '../types.ts'

/**
 * An error's fields as a plain object, which can be sent between threads without losing the error's
 * name.
 */
export interface ErrorFields {
  readonly name: string
  readonly message: string
  readonly stack?: string | undefined
  readonly code?: string | undefined
}

export interface ThreadTask {
  /** The file URL of the handler's module. */
  readonly module: string
  readonly job: Omit<Job, 'updateProgress'>
  readonly port: MessagePort
}

export type FromThread =
  | { readonly type: 'started' }
  | { readonly type: 'progress'; readonly progress: unknown }
  | { readonly type: 'returned'; readonly result: unknown }
  /** The handler has succeeded, but its result cannot be copied between threads. */
  | { readonly type: 'uncopyable'; readonly error: ErrorFields }
  | { readonly type: 'threw'; readonly error: ErrorFields }

export type ToThread =
  | { readonly type: 'abort'; readonly error: ErrorFields }
  /** Replies to the oldest progress update that has not been replied to yet. */
  | { readonly type: 'stored'; readonly error?: ErrorFields }

export function errorFields(thrown: unknown): ErrorFields {
  if (!(thrown instanceof Error)) return { name: 'Error', message: String(thrown) }
  const { name, message, stack, code } = thrown as Error & { code?: unknown }
  return { name, message, stack, code: typeof code === 'string' ? code : undefined }
}

export function errorWith({ code, ...fields }: ErrorFields): Error {
  return Object.assign(new Error(), fields, code === undefined ? {} : { code })
}

async function handlerIn(module: string): Promise<JobHandler> {
  // The bundler would turn a plain `import()` into `require`, which cannot load every ES module.
  const importModule = new Function('url', 'return import(url)') as (url: string) => Promise<{
    default?: { default?: unknown }
  }>
  const exported = (await importModule(module)).default
  // `exported.default` is the handler of an ES module that was compiled to CommonJS.
  const handler = [exported, exported?.default].find(each => typeof each === 'function')
  if (handler === undefined) throw new TypeError("the module's default export must be a function")
  return handler as JobHandler
}

export async function load(module: string): Promise<void> {
  await handlerIn(module)
}

export async function run({ module, job, port }: ThreadTask): Promise<void> {
  const post = (message: FromThread): void => port.postMessage(message)
  const abort = new AbortController()
  const replies: ((error: ErrorFields | undefined) => void)[] = []
  port.on('message', ({ type, error }: ToThread) => {
    if (type === 'abort') abort.abort(errorWith(error))
    else replies.shift()?.(error)
  })
  const updateProgress = (progress: unknown): Promise<void> =>
    new Promise((resolve, reject) => {
      post({ type: 'progress', progress })
      replies.push(error => (error === undefined ? resolve() : reject(errorWith(error))))
    })
  let type: 'threw' | 'uncopyable' = 'threw'
  try {
    const handler = await handlerIn(module)
    post({ type: 'started' })
    const result = await handler({ ...job, updateProgress }, { signal: abort.signal })
    type = 'uncopyable'
    post({ type: 'returned', result })
  } catch (error) {
    post({ type, error: errorFields(error) })
  }
}
