// Replaces the error PRODUCER_FENCED with INVALID_PRODUCER_EPOCH for older clients.

import { type ErrorName, errorCodes } from '@klamm/protocol'

/** Clients that predate KIP-588 expect INVALID_PRODUCER_EPOCH when they are fenced. */
export function fencedCode(error: ErrorName, knowsFenced: boolean): number {
  return errorCodes[error === 'PRODUCER_FENCED' && !knowsFenced ? 'INVALID_PRODUCER_EPOCH' : error]
}
