// Encodes the result of a handler. A result that cannot be stored does not fail its job, because
// the job's work is already done.

import { KafkaError } from '../../errors.ts'
import { asError } from '../errors/thrown.ts'
import type { Payloads } from '../payloads/records.ts'

/** A placeholder for a result that cannot be sent from its thread, or that is invalid. */
export class MissingResult {
  readonly reason: string | Error

  constructor(reason: string | Error) {
    this.reason = reason
  }
}

export function encodeResult<Result>(
  results: Payloads<Result>,
  id: string,
  result: Result,
  onError: (error: unknown) => void,
): { readonly value?: Uint8Array; readonly error?: string } {
  try {
    if (!(result instanceof MissingResult)) return { value: results.encode(result, id) }
    if (typeof result.reason !== 'string') throw result.reason
    const message = `the result of job ${id} cannot be copied from its thread: ${result.reason}`
    throw new KafkaError('ERR_SERIALIZATION', message)
  } catch (error) {
    onError(error)
    return { error: asError(error).message.slice(0, 1_000) }
  }
}

/** The result for the worker's `completed` event. */
export function reportedResult<Result>(result: Result): Result {
  return result instanceof MissingResult ? (undefined as Result) : result
}
