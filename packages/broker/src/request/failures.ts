// Classifies request failures by their effect on the connection and the broker.

import { InvariantError } from '@klamm/base'
import { DecodeError, type ErrorName, KafkaError } from '@klamm/protocol'
import { CloseConnection, type Handler } from './handler.ts'

export type Failure =
  | { readonly kind: 'answer'; readonly errorName: KafkaError['errorName'] }
  | { readonly kind: 'closeConnection' }
  | { readonly kind: 'crash'; readonly bug: unknown }

/** What to do about a request that failed. */
export function classify(error: unknown, signal: AbortSignal): Failure {
  if (error instanceof KafkaError) return { kind: 'answer', errorName: error.errorName }
  if (error instanceof InvariantError) return { kind: 'crash', bug: error }
  const isHarmless = error instanceof DecodeError || error instanceof CloseConnection
  // After an abort, any other error is assumed to be caused by it.
  if (isHarmless || signal.aborted) return { kind: 'closeConnection' }
  return { kind: 'crash', bug: error }
}

/** Maps an unknown outcome of a repeatable controller request to NOT_CONTROLLER, to get a retry. */
export function toldName(
  { runsOn, isRepeatable }: Handler<never>,
  errorName: ErrorName,
): ErrorName {
  const isUnknown = runsOn === 'controller' && errorName === 'REQUEST_TIMED_OUT'
  return isUnknown && isRepeatable ? 'NOT_CONTROLLER' : errorName
}
