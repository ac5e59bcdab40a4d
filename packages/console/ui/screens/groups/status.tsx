// The verdict on a group, in the same words on the overview, in the list and on the group's page.

import type { GroupFinding } from '../../../src/api/attention.ts'
import type { GroupSummary } from '../../../src/api/groups.ts'
import { Badge } from '../../components/layout.tsx'
import { bounded, duration, plural } from '../../lib/format.ts'

export function describeFinding(finding: Omit<GroupFinding, 'groupId'>) {
  const { kind, partitions, lag, isUpperBound, forMs } = finding
  const where = `Lag ${bounded(lag, isUpperBound)} in ${plural(partitions, 'partition')}`
  const [tone, label, detail] = (
    {
      stuck: ['bad', 'stuck', `${where}, with no progress for at least ${duration(forMs)}`],
      uncommitted: ['warn', 'no commits', `${where} without a committed offset`],
      stopped: ['warn', 'no consumers', `${where}, and no consumer is running`],
    } as const
  )[kind]
  return { tone, label, detail }
}

/** Kafka's state describes only the members, so it is green only if the group is seen to work. */
export function GroupStatus({ group }: { group: GroupSummary }) {
  const { state, verdict, queue, type } = group
  if (queue !== undefined && type !== 'share') return <Badge tone="neutral">subscription</Badge>
  if (typeof verdict === 'object') {
    const { tone, label } = describeFinding(verdict)
    return <Badge tone={tone}>{label}</Badge>
  }
  if (state === 'Stable' && verdict === 'watching')
    return <Badge tone="neutral">checking lag</Badge>
  if (state === 'Stable') return <Badge tone={verdict === 'ok' ? 'good' : 'neutral'}>{state}</Badge>
  return (
    <Badge tone={state === 'Empty' ? 'neutral' : state === 'Dead' ? 'bad' : 'warn'}>{state}</Badge>
  )
}
