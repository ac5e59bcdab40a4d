// The page of one topic: its messages, partitions, subscriptions, consumer groups and configs.

import type { Partition, PartitionsPage, TopicDetail } from '../../../src/api/topics.ts'
import { ChangeButton } from '../../components/change-button.tsx'
import { ExplainButton, ExplainPanel } from '../../components/explain.tsx'
import {
  Badge,
  PageHeader,
  QueueBadge,
  Stat,
  Stats,
  Tabs,
  tabOf,
} from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import { Loaded, Notice } from '../../components/states.tsx'
import { actionsColumn, type Column } from '../../components/table.tsx'
import { Sentence } from '../../components/text.tsx'
import { apiUrl } from '../../lib/api.ts'
import { bounded, bytes, count, sentence } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { ConfigsTab } from '../configs.tsx'
import { GroupList } from '../groups/groups.tsx'
import { MessagesTab } from '../messages/messages.tsx'
import { ProduceDialog } from '../messages/produce.tsx'
import { MoveButton } from '../operations/reassign.tsx'
import { DeleteRecordsDialog } from './delete-records.tsx'
import { shownOf } from './shown.ts'
import { SubscriptionStats, SubscriptionsTab } from './subscriptions.tsx'
import { AddPartitionsDialog, DeleteTopicDialog } from './topic-dialogs.tsx'
import { TopicStatus } from './topics.tsx'

const tabs = {
  messages: 'Messages',
  partitions: 'Partitions',
  subscriptions: 'Subscriptions',
  groups: 'Groups',
  configs: 'Configs',
}

export function TopicScreen({ topic: name }: { topic: string }) {
  const tab = tabOf(useRoute(), tabs)
  const detail = useApi<TopicDetail>(apiUrl(`topics/${name}`))
  return (
    <>
      <PageHeader title={name} parent="Topics">
        {detail.data && <Actions topic={detail.data} />}
      </PageHeader>
      <Loaded from={detail}>
        {topic => (
          <>
            {topic.refusals.delete !== undefined && (
              <Notice tone="info" icon="lock" action={<QueueBadge queue={topic.queue} />}>
                <Sentence text={sentence(topic.refusals.delete)} />
              </Notice>
            )}
            <Stats>
              <Stat label="Records">
                {bounded(topic.records, topic.isUpperBound)}
                {topic.abortedRecords > 0 && (
                  <span class="muted small"> and {count(topic.abortedRecords)} aborted</span>
                )}
              </Stat>
              <Stat label="Size">{bytes(topic.sizeBytes)}</Stat>
              <Stat label="Partitions">{count(topic.partitions)}</Stat>
              <Stat label="Replication factor">{topic.replicationFactor}</Stat>
              <Stat label="Status">
                <TopicStatus topic={topic} />
              </Stat>
            </Stats>
            <SubscriptionStats topic={name} />
            <ExplainPanel kind="topic" name={name} />
            <Tabs tabs={tabs} />
            {tab === 'messages' && <MessagesTab topic={topic} />}
            {tab === 'partitions' && <PartitionsTab topic={topic} />}
            {tab === 'subscriptions' && <SubscriptionsTab topic={name} />}
            {tab === 'groups' && <GroupList topic={name} />}
            {tab === 'configs' && <ConfigsTab path={`topics/${name}`} ownSource="topic" />}
          </>
        )}
      </Loaded>
    </>
  )
}

function Actions({ topic }: { topic: TopicDetail }) {
  const shown = shownOf(useRoute(), topic.partitions)
  return (
    <>
      <ExplainButton kind="topic" />
      {topic.refusals.trim === undefined && (
        <ChangeButton
          look="danger"
          dialog={<DeleteRecordsDialog topic={topic.name} shown={shown} />}
        >
          Delete records
        </ChangeButton>
      )}
      {topic.refusals.delete === undefined && (
        <ChangeButton look="danger" dialog={<DeleteTopicDialog topic={topic} shown={shown} />}>
          Delete
        </ChangeButton>
      )}
      {topic.refusals.produce === undefined && (
        <ChangeButton look="primary" dialog={<ProduceDialog topic={topic} />}>
          Produce
        </ChangeButton>
      )}
    </>
  )
}

function partitionColumns(topic: string): readonly Column<Partition>[] {
  return [
    {
      title: 'Partition',
      sort: 'partition',
      cell: ({ partition }) => (
        <a href={href(['topics', topic], { partition })} title="Show this partition's messages">
          {partition}
        </a>
      ),
    },
    {
      title: 'Leader',
      sort: 'leader',
      cell: ({ leader }) =>
        leader === null ? (
          <Badge tone="bad">offline</Badge>
        ) : (
          <a href={href(['brokers', `${leader}`])} title={`Broker ${leader}`}>
            {leader}
          </a>
        ),
    },
    { title: 'Replicas', look: 'nowrap', cell: ({ replicas }) => replicas.join(', ') },
    {
      title: 'In-sync replicas',
      sort: 'inSync',
      cell: ({ replicas, isr }) => (
        <span class="chips">
          {replicas.filter(id => isr.includes(id)).join(', ')}
          {replicas
            .filter(id => !isr.includes(id))
            .map(id => (
              <Badge key={id} tone="warn">
                without broker {id}
              </Badge>
            ))}
        </span>
      ),
    },
    { title: 'Start offset', look: 'number', cell: p => count(p.startOffset) },
    { title: 'End offset', look: 'number', cell: p => count(p.endOffset) },
    { title: 'Size', look: 'number', cell: p => bytes(p.sizeBytes) },
    actionsColumn(p => <MoveButton topic={topic} {...p} />),
  ]
}

function PartitionsTab({ topic }: { topic: TopicDetail }) {
  return (
    <PagedList
      from={usePage<PartitionsPage>(`topics/${topic.name}/partitions`)}
      label="Partitions"
      searchLabel="Search by partition number"
      columns={partitionColumns(topic.name)}
      rowKey={({ partition }) => `${partition}`}
      empty={null}
    >
      {topic.refusals.partitions === undefined && (
        <ChangeButton look="push" icon="plus" dialog={<AddPartitionsDialog topic={topic} />}>
          Add partitions
        </ChangeButton>
      )}
    </PagedList>
  )
}
