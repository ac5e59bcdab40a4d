// Reports the groups of one coordinator shard for monitoring.

import type { GroupReport } from '../../metrics/report.ts'
import type { Groups } from './core/groups.ts'

export function groupReports({ groups, offsets }: Groups): GroupReport[] {
  const groupIds = new Set([...groups.keys(), ...offsets.groupIds()])
  return [...groupIds].map(groupId => {
    const committed: GroupReport['offsets'][number][] = []
    offsets.visit('committed', groupId, (topic, partition, { offset }) => {
      committed.push({ topic, partition, offset })
      return true
    })
    return { groupId, members: groups.get(groupId)?.members.size ?? 0, offsets: committed }
  })
}
