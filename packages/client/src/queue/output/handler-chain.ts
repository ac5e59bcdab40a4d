// What the async stack trace says about the code that calls a member of `job` or of `step`. An
// asynchronous context does not tell the handler's own code from a callback. Job threads import
// this file.

const maxFrames = 64

/** Like `then`, for the promise of a handler. */
export async function awaitJobHandler<T>(
  handled: T | PromiseLike<T>,
  onReturn: (result: T) => unknown,
  onThrow: (error: unknown) => unknown,
): Promise<void> {
  let result: T
  try {
    result = await handled
  } catch (error) {
    return void onThrow(error)
  }
  onReturn(result)
}

/** False is no proof: V8 follows `await` and `Promise.all`, but not every use of a promise. */
export function isAwaitedByHandler(): boolean {
  const isCaller = (site: NodeJS.CallSite): boolean =>
    site.getFunctionName() === awaitJobHandler.name
  return askStack(sites => sites.some(isCaller)) === true
}

/**
 * How many functions of the application lead from the handler to the calling code: 1 for the
 * handler itself. Infinite if the trace breaks off, as it does in a callback; 0 if it is unknown.
 */
export function callDepth(): number {
  const depth = askStack(sites => {
    const files = sites
      .flatMap(site => site.getFileName() ?? [])
      .filter(file => !file.startsWith('node:'))
    // The first frame is in this file. The built package has all its code in one folder.
    const folder = files[0]?.replace(/(queue\/output\/)?[^/\\]*$/, '') ?? ''
    const isOwn = (file: string): boolean => file.startsWith(folder)
    const first = files.findIndex(file => !isOwn(file))
    const callers = files.slice(first).findIndex(isOwn)
    return first < 0 ? 0 : callers < 0 ? Number.POSITIVE_INFINITY : callers
  })
  return typeof depth === 'number' ? depth : 0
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
