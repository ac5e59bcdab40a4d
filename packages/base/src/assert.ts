// Runtime assertions. They are always enabled: it is safer for a broker to stop than to continue in
// an unexpected state.

/** A violated invariant, which is a bug in this program. There is no recovery: the node stops. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError'
}

/**
 * Throws unless `condition` holds. `invariant` is the error message; `detail` is called only on
 * failure.
 */
export function assert(
  condition: boolean,
  invariant: string,
  detail?: () => string,
): asserts condition {
  if (condition) return
  throw new InvariantError(detail === undefined ? invariant : `${invariant}: ${detail()}`)
}

/** Asserts that the value is neither null nor undefined, and returns it. */
export function present<T>(value: T | null | undefined, invariant: string): T {
  if (value === null || value === undefined) throw new InvariantError(invariant)
  return value
}

/** Exhaustiveness check for a switch over a union: fails to compile if a member is not handled. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable: ${JSON.stringify(value)}`)
}

type ErrorClass = new (...args: never[]) => Error

/** Returns undefined if `work` throws an error of this class. Any other error is passed on. */
export function unlessThrown<T>(type: ErrorClass, work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (error instanceof type) return undefined
    throw error
  }
}
