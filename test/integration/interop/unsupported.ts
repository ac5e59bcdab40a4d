// Distinguishes features that a cluster does not support from real failures.

/** Thrown by a behaviour that itself detects a missing feature. */
export class Unsupported extends Error {}

/** The error code or name that each client reports when the brokers do not support an API. */
const signs: ReadonlySet<unknown> = new Set([
  'ERR_UNSUPPORTED_VERSION',
  'KafkaJSServerDoesNotSupportApiKey',
  'PLT_KFK_UNSUPPORTED_API',
])

/**
 * Runs the check. Resolves with undefined if it passes, or with a message if the cluster lacks a
 * feature. Rejects on any other failure.
 */
export async function whatIsMissing(check: () => Promise<void>): Promise<string | undefined> {
  try {
    await check()
    return undefined
  } catch (error) {
    const sign = findSign(error)
    if (sign === undefined) throw error
    return sign.message
  }
}

function findSign(error: unknown): Error | undefined {
  if (!(error instanceof Error)) return undefined
  if (error instanceof Unsupported || signs.has(error.name)) return error
  if ('code' in error && signs.has(error.code)) return error
  const inner = error instanceof AggregateError ? error.errors : [error.cause]
  return inner.map(findSign).find(found => found !== undefined)
}
