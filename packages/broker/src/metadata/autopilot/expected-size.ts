// How many data brokers the cluster should have, so that health can report one that has shrunk
// although no broker was told to leave.

import { shortfallText } from '@klamm/protocol/autopilot-status'
import type { AutopilotConfig } from '../../config/autopilot-config.ts'
import type { Members } from './members.ts'
import type { Decision, Roles } from './stored.ts'

/** It grows with the data brokers up to the configured number, and falls only when one leaves. */
export function expectedSize(
  before: Roles | undefined,
  data: readonly number[],
  members: Members,
  { expectedBrokers, dataBrokers }: AutopilotConfig,
): number {
  // Only an operator unregisters a data broker.
  const hasLeft = (id: number) =>
    !data.includes(id) && (!members.has(id) || members.get(id)?.intent === 'leave')
  const remaining = (before?.expected ?? 0) - (before?.data.filter(hasLeft).length ?? 0)
  return Math.min(expectedBrokers, dataBrokers, Math.max(data.length, remaining))
}

export function shortfallOf(expected: number, data: readonly number[]): Decision[] {
  if (data.length >= expected) return []
  const action = `only ${data.length} of ${expected} ${shortfallText}`
  const remedy = 'start instances in their place, or lower `expect`'
  return [{ action, reason: `the others have gone without leaving; ${remedy}` }]
}
