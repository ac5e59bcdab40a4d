// The health of a cluster as a client sees it, for an instance that runs no broker.

import { readHealthFacts } from '@klamm/inspect/health/read-health'
import { healthOf, warningsOf } from '@klamm/inspect/health/rule'
import type { ClusterHealth } from './health.ts'

export async function readClusterHealth(
  ...args: Parameters<typeof readHealthFacts>
): Promise<ClusterHealth> {
  const facts = await readHealthFacts(...args)
  const { status, reasons } = healthOf(facts)
  const unchecked = facts.unchecked.map(what => `could not check ${what}`)
  const warnings = warningsOf(facts)
  return {
    status: status === 'healthy' && unchecked.length > 0 ? 'degraded' : status,
    reasons: [...reasons.map(({ message }) => message), ...unchecked],
    ...(warnings.length > 0 && { warnings }),
    ...(facts.backup && { backupVerifiedMs: facts.backup.verifiedMs ?? null }),
  }
}
