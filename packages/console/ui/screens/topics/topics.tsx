// The list of topics.

import type { Topic, TopicsPage } from '../../../src/api/topics.ts'
import { ChangeButton } from '../../components/change-button.tsx'
import { Checkbox } from '../../components/fields.tsx'
import { Badge, NameLink, PageHeader, QueueBadge } from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import type { Column } from '../../components/table.tsx'
import { NothingListed } from '../../components/visibility.tsx'
import { bounded, bytes, count } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { CreateTopicDialog } from './topic-dialogs.tsx'

const columns: readonly Column<Topic>[] = [
  {
    title: 'Name',
    sort: 'name',
    look: 'name',
    cell: ({ name, isInternal, queue }) => (
      <>
        <NameLink to="topics" name={name} /> {isInternal && <Badge tone="neutral">internal</Badge>}
        <QueueBadge queue={queue} />
      </>
    ),
  },
  { title: 'Status', sort: 'underReplicated', cell: topic => <TopicStatus topic={topic} /> },
  { title: 'Partitions', sort: 'partitions', look: 'number', cell: t => count(t.partitions) },
  {
    title: 'Replication factor',
    sort: 'replicationFactor',
    look: 'number',
    cell: topic => topic.replicationFactor,
  },
  { title: 'Records', look: 'number', cell: topic => bounded(topic.records, topic.isUpperBound) },
  { title: 'Size', sort: 'size', look: 'number', cell: topic => bytes(topic.sizeBytes) },
]

export function TopicsScreen() {
  const { query } = useRoute()
  const [internal, queue] = [query.has('internal'), query.get('queue') ?? undefined]
  const topics = usePage<TopicsPage>('topics', { internal, queue, queues: `${internal}` })
  const hidden = topics.data?.hidden ?? 0
  return (
    <>
      <PageHeader title="Topics">
        <ChangeButton look="primary" icon="plus" dialog={<CreateTopicDialog />}>
          Create topic
        </ChangeButton>
      </PageHeader>
      <PagedList
        from={topics}
        label="Topics"
        searchLabel="Search topics"
        columns={columns}
        rowKey={topic => topic.name}
        empty={
          <NothingListed what="topics" title="No topics yet">
            Create one with the button above.
          </NothingListed>
        }
      >
        {queue === undefined ? (
          <Checkbox
            label={`Show internal topics and those of queues${hidden > 0 ? ` (${count(hidden)})` : ''}`}
            checked={internal}
            onChange={checked => setQuery({ internal: checked, page: undefined })}
          />
        ) : (
          <p class="row">
            Only those of <QueueBadge queue={queue} /> <a href={href(['topics'])}>All topics</a>
          </p>
        )}
      </PagedList>
    </>
  )
}

export function TopicStatus({ topic: { offline, underReplicated } }: { topic: Topic }) {
  if (offline > 0) return <Badge tone="bad">{count(offline)} offline</Badge>
  if (underReplicated === 0) return <Badge tone="good">in sync</Badge>
  return <Badge tone="warn">{count(underReplicated)} under-replicated</Badge>
}
