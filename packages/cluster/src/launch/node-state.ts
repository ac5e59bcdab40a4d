// Asks one broker for the data behind its metrics and health. Times out if the broker hangs.

import { type Clock, waitAtMost } from '@klamm/base/env'
import type { NodeState } from '@klamm/node/metrics/health'
import type { NodeHandle } from './launcher.ts'

/** Prometheus allows 10 s per scrape; a live broker responds within a few ms. */
export const reportTimeoutMs = 2_000

/** `node` is undefined when the broker is not running. */
export async function requestNodeState(
  brokerId: number,
  node: Pick<NodeHandle, 'report'> | undefined,
  clock: Clock,
): Promise<NodeState> {
  if (node === undefined) return { brokerId, report: undefined }
  // If the broker exits during the request, its report is undefined, as after a timeout.
  const report = node.report().catch(() => undefined)
  return { brokerId, report: await waitAtMost(report, clock, reportTimeoutMs) }
}
