// Builds monitoring reports for the groups of one __consumer_offsets partition.

import type { GroupReport } from '../../metrics/report.ts'
import type { Groups } from './core/groups.ts'
import { startTrace } from './core/offset-decisions.ts'

export function groupReports(groups: Groups): GroupReport[] {
  return [...groups.groupIds()].map(groupId => {
    const offsets: GroupReport['offsets'][number][] = []
    groups.offsets.visit('committed', groupId, (topic, partition, { offset }) => {
      if (topic !== startTrace) offsets.push({ topic, partition, offset })
      return true
    })
    const group = groups.table.handleOf(groupId)
    const { type, state } = group.listed()
    return { groupId, type, state, members: group.memberCount, offsets }
  })
}
