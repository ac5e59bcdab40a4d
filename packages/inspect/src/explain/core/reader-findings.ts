// Carries the findings about the groups that read a topic over to the diagnosis of the topic.

import type { Explanation, Finding, FindingCode } from './explanation.ts'
import { produced, sum } from './measures.ts'
import type { Observations } from './observations.ts'
import { growthOf } from './store-measures.ts'

/** The findings that are about a group. The others are about the topic, which has its own. */
const groupCodes: readonly FindingCode[] = [
  'offset_out_of_range',
  'rebalance_loop',
  'no_members',
  'paused',
  'rebalancing',
  'failing_record',
  'stalled',
  'no_committed_offset',
  'falling_behind',
]

export interface DiagnosedReader {
  readonly observed: Observations
  readonly explanation: Explanation
}

/**
 * Returns the first finding of each group. It is a problem of the topic only if every group has a
 * problem, since a topic that others read is not stuck.
 */
export function readerFindings(readers: readonly DiagnosedReader[]): Finding[] {
  const found = readers.map(findingOf)
  const isUnread = found.every(finding => finding?.severity === 'problem')
  return found.flatMap(finding => {
    if (finding === undefined) return []
    return isUnread || finding.severity !== 'problem'
      ? finding
      : { ...finding, severity: 'warning' }
  })
}

function findingOf({ observed, explanation }: DiagnosedReader): Finding | undefined {
  const finding = [explanation.diagnosis, ...explanation.others].find(
    // A group without members and without lag has left nothing unread.
    ({ code, severity }) =>
      groupCodes.includes(code) && (code !== 'no_members' || severity === 'problem'),
  )
  // If nothing is produced either, the application may have been stopped on purpose.
  const { store, partitions } = observed
  const arrived = store === undefined ? sum(partitions, produced) : growthOf(store, 'added')
  const isIdle = finding?.code === 'no_members' && arrived === 0
  return isIdle ? { ...finding, severity: 'warning' } : finding
}
