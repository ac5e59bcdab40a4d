// Stalls a producer's links for slightly longer than its delivery timeout. Its oldest batches time
// out, the later ones are retried on a new connection, and the requests on the old connection reach
// the broker at about the same time as the retries.

import type { Random } from '@klamm/base'
import type { ClientFault } from '../../../packages/testing/src/simulation/faults.ts'

/** Above the clients' request timeout, so that a stall makes them reconnect. */
export const stalledDeliveryTimeoutMs = 3_500

/**
 * The mean pause between sends, short enough that several batches of a partition are in flight when
 * a stall starts.
 */
export const stalledPauseMs = 150

const maxExcessMs = 1_000
const maxPauseMs = 1_500

export function stalledLinks(
  random: Random,
  producers: readonly string[],
  brokerIds: readonly number[],
  endMs: number,
): ClientFault[] {
  const faults: ClientFault[] = []
  for (const client of producers) {
    for (let atMs = 500 + random.below(maxPauseMs); atMs < endMs;) {
      const durationMs = stalledDeliveryTimeoutMs + random.below(maxExcessMs)
      for (const broker of brokerIds)
        faults.push({ atMs, kind: 'clog', client, broker, durationMs })
      atMs += durationMs + 500 + random.below(maxPauseMs)
    }
  }
  return faults
}
