// The page of one group: its lag over time, its partitions and its members.

import { useMemo } from 'preact/hooks'
import type { Page } from '../../../src/api/common.ts'
import type { GroupDetail, GroupMember, GroupPartition } from '../../../src/api/groups.ts'
import { Button } from '../../components/button.tsx'
import { ChangeButton } from '../../components/change-button.tsx'
import { Chart } from '../../components/chart.tsx'
import { openDialog } from '../../components/dialog.tsx'
import { ExplainButton, ExplainPanel } from '../../components/explain.tsx'
import {
  Badge,
  NameLink,
  PageHeader,
  QueueBadge,
  Stat,
  Stats,
  Tabs,
  tabOf,
  topicAndPartition,
} from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import { Empty, Loaded, Notice, Warning } from '../../components/states.tsx'
import type { Column } from '../../components/table.tsx'
import { Code, Plain } from '../../components/text.tsx'
import { apiUrl, session } from '../../lib/api.ts'
import { bounded, count, dash } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useRoute } from '../../lib/router.ts'
import { defaultRefreshMs, useApi } from '../../lib/use-api.ts'
import { DeleteGroupDialog, DeleteOffsetsDialog } from './delete.tsx'
import { ResetDialog } from './reset.tsx'
import { describeFinding, GroupStatus } from './status.tsx'

const tabs = { partitions: 'Partitions', members: 'Members' }

export function GroupScreen({ groupId }: { groupId: string }) {
  const tab = tabOf(useRoute(), tabs)
  const detail = useApi<GroupDetail>(apiUrl('group', { groupId }), 2_000)
  const { data } = detail
  return (
    <>
      <PageHeader title={groupId} parent="Groups">
        {data && <ExplainButton kind="group" />}
        {data && <QueueBadge queue={data.queue} />}
        {data && data.queue === undefined && <Actions group={data} />}
      </PageHeader>
      <Loaded from={detail}>
        {group => (
          <>
            <Summary group={group} />
            <ExplainPanel kind="group" name={groupId} />
            <LagChart history={group.history} />
            <Tabs tabs={tabs} />
            {tab === 'partitions' && <Partitions groupId={groupId} />}
            {tab === 'members' && (
              <Members groupId={groupId} label="Members">
                No consumer of this group is running, so its lag does not shrink. Start one.
              </Members>
            )}
            {tab === 'members' && group.assignor !== '' && (
              <p class="muted small">
                Partitions are assigned by the <Plain text={group.assignor} /> assignor.
              </p>
            )}
          </>
        )}
      </Loaded>
    </>
  )
}

function Actions({ group }: { group: GroupDetail }) {
  const route = useRoute()
  const search = tabOf(route, tabs) === 'partitions' ? (route.query.get('search') ?? '') : ''
  const shown = group.topicLags.filter(({ topic }) =>
    topic.toLowerCase().includes(search.toLowerCase()),
  )
  return (
    <>
      <Button onClick={() => openDialog(<ResetDialog group={group} shown={shown} />)}>
        {session.value?.isReadOnly ? 'Preview a reset' : 'Reset offsets'}
      </Button>
      {shown.length > 0 && (
        <ChangeButton look="danger" dialog={<DeleteOffsetsDialog group={group} shown={shown} />}>
          Delete offsets
        </ChangeButton>
      )}
      <ChangeButton look="danger" dialog={<DeleteGroupDialog group={group} shown={shown} />}>
        Delete
      </ChangeButton>
    </>
  )
}

function Summary({ group }: { group: GroupDetail }) {
  const finding = typeof group.verdict === 'object' ? describeFinding(group.verdict) : undefined
  return (
    <>
      {finding && <Notice tone={finding.tone}>{finding.detail}.</Notice>}
      {group.error !== null && <Warning text={group.error} />}
      <Stats>
        <Stat label="Total lag">{bounded(group.lag, group.isUpperBound)}</Stat>
        <Stat label="Members">{count(group.members)}</Stat>
        <Stat label="Topics">{count(group.topics)}</Stat>
        <Stat label="Type">{group.type}</Stat>
        <Stat label="State">
          <GroupStatus group={group} />
        </Stat>
      </Stats>
    </>
  )
}

function LagChart({ history }: { history: GroupDetail['history'] }) {
  const series = useMemo(
    () => ({
      times: history.map(({ timeMs }) => timeMs),
      lines: [{ label: 'records', values: history.map(({ lag }) => lag) }],
    }),
    [history],
  )
  return (
    <Chart
      title="Lag"
      description="Records not yet consumed. Sampled while the console is showing this group."
      format={count}
      isCount
      intervalMs={defaultRefreshMs}
      {...series}
    />
  )
}

const partitionColumns: readonly Column<GroupPartition>[] = [
  ...topicAndPartition,
  {
    title: 'Offset',
    look: 'number',
    cell: ({ topic, partition, offset, note }) => (
      <>
        {note !== undefined && (
          <>
            <Badge tone="warn">{note}</Badge>{' '}
          </>
        )}
        {offset !== null && (
          <a
            href={href(['topics', topic], { from: 'offset', partition, offset })}
            title="Show the messages that the group reads next"
          >
            {count(offset)}
          </a>
        )}
      </>
    ),
  },
  { title: 'End offset', look: 'number', cell: ({ endOffset }) => count(endOffset) },
  {
    title: 'Lag',
    sort: 'lag',
    look: 'number',
    cell: p => bounded(p.lag ?? p.maxLag, p.lag === null),
  },
  {
    title: 'Assigned to',
    look: 'clip',
    cell: ({ clientId }) => (clientId === null ? dash : <Plain text={clientId} maxLength={80} />),
  },
]

function Partitions({ groupId }: { groupId: string }) {
  return (
    <PagedList
      from={usePage<Page<GroupPartition>>('group/partitions', { groupId })}
      label="Partitions"
      searchLabel="Search topics"
      columns={partitionColumns}
      rowKey={({ topic, partition }) => `${topic}:${partition}`}
      empty={
        <Empty title="No offsets yet">
          Partitions appear when they are assigned to a member, or when the group has an offset in
          their topic.
        </Empty>
      }
    />
  )
}

const memberColumns: readonly Column<GroupMember>[] = [
  {
    title: 'Member',
    sort: 'memberId',
    look: 'name',
    cell: ({ memberId, instanceId }) => (
      <>
        <Code text={memberId} maxLength={100} />
        {instanceId !== null && (
          <p class="muted small">
            <Badge tone="neutral">static</Badge> <Plain text={instanceId} maxLength={100} />
          </p>
        )}
      </>
    ),
  },
  { title: 'Client id', sort: 'clientId', look: 'clip', cell: m => <Plain text={m.clientId} /> },
  { title: 'Host', sort: 'host', look: 'clip', cell: ({ host }) => <Plain text={host} /> },
  { title: 'Partitions', sort: 'partitions', look: 'number', cell: m => count(m.partitions) },
  {
    title: 'Assignment',
    look: 'name',
    cell: ({ assignment }) =>
      assignment.map(({ topic, partitions }) => (
        <p key={topic}>
          <NameLink to="topics" name={topic} /> <span class="muted">{partitions.join(', ')}</span>
        </p>
      )),
  },
]

/** `children` is the hint that is shown if the group has no members. */
export function Members(props: { groupId: string; label: string; children: string }) {
  const { groupId, label, children } = props
  return (
    <PagedList
      from={usePage<Page<GroupMember>>('group/members', { groupId })}
      label={label}
      searchLabel={`Search ${label.toLowerCase()}`}
      columns={memberColumns}
      rowKey={({ memberId }) => memberId}
      empty={<Empty title={`No ${label.toLowerCase()}`}>{children}</Empty>}
    />
  )
}
