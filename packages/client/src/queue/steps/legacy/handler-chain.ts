// What the async stack trace says about the code that calls a member of `job` or of `step`. An
// asynchronous context does not tell the handler's own code from a callback. Job threads import
// this file.

import { awaitJobHandler } from '../await-handler.ts'

const maxFrames = 64
const limiterFile = /node_modules[/\\](?:p-limit|p-queue|async-mutex)[/\\]/

/** False is no proof: V8 follows `await` and `Promise.all`, but not every use of a promise. */
export function isAwaitedByHandler(): boolean {
  const isCaller = (site: NodeJS.CallSite): boolean =>
    site.getFunctionName() === awaitJobHandler.name
  return askStack(sites => sites.some(isCaller)) === true
}

/** Where the application makes the current call. */
export interface CallPath {
  /**
   * How many functions lead from the handler to the call: 1 for the handler itself. Infinite if the
   * trace breaks off, as it does in a callback, and 0 if it is unknown.
   */
  readonly depth: number
  /** One of them belongs to a well-known limiter. */
  readonly hasLimiter: boolean
}

const unknownPath: CallPath = { depth: 0, hasLimiter: false }

export function callPath(): CallPath {
  const path = askStack((sites): CallPath => {
    const files = sites
      .flatMap(site => site.getFileName() ?? [])
      .filter(file => !file.startsWith('node:'))
    // The first frame is in this file. The built package has all its code in one folder.
    const folder = files[0]?.replace(/(queue\/steps\/legacy\/)?[^/\\]*$/, '') ?? ''
    const isOwn = (file: string): boolean => file.startsWith(folder)
    const first = files.findIndex(file => !isOwn(file))
    if (first < 0) return unknownPath
    const end = files.findIndex((file, i) => i > first && isOwn(file))
    const callers = files.slice(first, end < 0 ? undefined : end)
    return {
      depth: end < 0 ? Number.POSITIVE_INFINITY : callers.length,
      hasLimiter: callers.some(file => limiterFile.test(file)),
    }
  })
  return typeof path === 'object' && path !== null ? (path as CallPath) : unknownPath
}

/** Returns a string or undefined if the question could not be asked. */
function askStack(question: (sites: readonly NodeJS.CallSite[]) => unknown): unknown {
  const { prepareStackTrace, stackTraceLimit } = Error
  // Unlike an assignment, this does not throw if the built-in objects are frozen.
  Reflect.set(Error, 'prepareStackTrace', (_: Error, sites: NodeJS.CallSite[]) => question(sites))
  Reflect.set(Error, 'stackTraceLimit', maxFrames)
  try {
    return new Error('trace').stack
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace)
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  }
}
