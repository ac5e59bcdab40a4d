// The list of consumer groups and share groups.

import type { GroupSummary, GroupsPage } from '../../../src/api/groups.ts'
import { Checkbox } from '../../components/fields.tsx'
import { NameLink, PageHeader, QueueBadge } from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import type { Column } from '../../components/table.tsx'
import { RowProblem } from '../../components/text.tsx'
import { NothingListed } from '../../components/visibility.tsx'
import { bounded, count } from '../../lib/format.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { GroupStatus } from './status.tsx'

const columns: readonly Column<GroupSummary>[] = [
  {
    title: 'Group',
    sort: 'groupId',
    look: 'name',
    cell: ({ groupId, queue, type, error }) => (
      <>
        <NameLink to="groups" name={groupId} /> {type === 'share' && <QueueBadge queue={queue} />}
        <RowProblem error={error} />
      </>
    ),
  },
  { title: 'State', sort: 'state', cell: group => <GroupStatus group={group} /> },
  { title: 'Type', sort: 'type', look: 'muted', cell: ({ type }) => type },
  { title: 'Members', sort: 'members', look: 'number', cell: ({ members }) => count(members) },
  { title: 'Topics', look: 'number', cell: ({ topics }) => count(topics) },
  {
    title: 'Total lag',
    sort: 'lag',
    look: 'number',
    cell: each => bounded(each.lag, each.isUpperBound),
  },
]

export function GroupsScreen() {
  return (
    <>
      <PageHeader title="Groups" />
      <GroupList />
    </>
  )
}

/** If `topic` is set, lists only the groups that have offsets for that topic. */
export function GroupList({ topic }: { topic?: string }) {
  const queues = useRoute().query.has('queues')
  const groups = usePage<GroupsPage>('groups', { topic, queues: `${queues}` })
  const hidden = groups.data?.hidden ?? 0
  return (
    <PagedList
      from={groups}
      label="Groups"
      searchLabel="Search groups"
      columns={columns}
      rowKey={({ groupId }) => groupId}
      empty={
        <NothingListed
          what="groups"
          title={topic === undefined ? 'No groups yet' : 'No group reads this topic'}
        >
          A group appears when a consumer with a group id commits an offset. Try{' '}
          <code class="plain">klamm consume {topic ?? 'TOPIC'} --group NAME</code>.
        </NothingListed>
      }
    >
      {(queues || hidden > 0) && (
        <Checkbox
          label={`Show the groups of queues${hidden > 0 ? ` (${count(hidden)})` : ''}`}
          checked={queues}
          onChange={checked => setQuery({ queues: checked, page: undefined })}
        />
      )}
    </PagedList>
  )
}
