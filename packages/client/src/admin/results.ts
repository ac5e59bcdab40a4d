// Helpers for admin calls: per-item errors, and requests sent to several brokers in parallel.

import { type ErrorName, errorNameOf } from '@klamm/protocol'
import { KafkaError, type KafkaErrorOptions } from '../errors.ts'

/** Converts an item's error code and the broker's message to a KafkaError; undefined on success. */
export function errorOf(
  errorCode: number,
  message: string | null,
  name: string,
  options: KafkaErrorOptions = {},
): KafkaError | undefined {
  if (errorCode === 0) return undefined
  const code: ErrorName = errorNameOf(errorCode)
  const text = message === null || message === '' ? code : `${code}: ${message}`
  return new KafkaError(code, `${name}: ${text}`, options)
}

/** Throws the error of a response, or of a part of one. */
export function throwIfFailed(
  { errorCode, errorMessage = null }: { errorCode: number; errorMessage?: string | null },
  name: string,
  options?: KafkaErrorOptions,
): void {
  const error = errorOf(errorCode, errorMessage, name, options)
  if (error !== undefined) throw error
}

/** Leaves out the items for which `resultOf` finds nothing in the response. */
export function resultsFor<K, T>(
  keys: readonly K[],
  resultOf: (key: K, index: number) => T | undefined,
): Map<K, T> {
  const results = new Map<K, T>()
  for (const [index, key] of keys.entries()) {
    const result = resultOf(key, index)
    if (result !== undefined) results.set(key, result)
  }
  return results
}

/**
 * Whether the error can be reported as the failure of a single item, such as one topic. Programming
 * errors, an abort and the closing of the client instead make the whole admin method reject.
 */
export function isItemError(error: unknown): error is KafkaError {
  return KafkaError.is(error) && error.code !== 'ERR_ABORTED' && error.code !== 'ERR_CLOSED'
}

/**
 * Sends each broker one request with that broker's items, in parallel. A failed request fails only
 * its own items, and calls `onFailure` so that the caller can invalidate cached routing.
 */
export async function requestEach<K, T>(
  shares: ReadonlyMap<number, readonly K[]>,
  ask: (brokerId: number, share: readonly K[]) => Promise<ReadonlyMap<K, T | KafkaError>>,
  onFailure: (share: readonly K[]) => void = () => {},
): Promise<Map<K, T | KafkaError>> {
  const results = new Map<K, T | KafkaError>()
  const tasks = [...shares].map(async ([brokerId, share]) => {
    try {
      for (const [key, value] of await ask(brokerId, share)) results.set(key, value)
    } catch (error) {
      if (!isItemError(error)) throw error
      onFailure(share)
      for (const key of share) results.set(key, error)
    }
  })
  await Promise.all(tasks)
  return results
}

/** Removes duplicates, preserving order. */
export function unique<T>(values: Iterable<T>): T[] {
  return [...new Set(values)]
}
