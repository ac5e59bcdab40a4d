// The error code of a transaction API, for a request version that may predate PRODUCER_FENCED.

import { type ErrorName, errorCodes } from '@klamm/protocol'

/** Clients from before KIP-588 know fencing as INVALID_PRODUCER_EPOCH. */
export function fencedCode(error: ErrorName, knowsFenced: boolean): number {
  return errorCodes[error === 'PRODUCER_FENCED' && !knowsFenced ? 'INVALID_PRODUCER_EPOCH' : error]
}
