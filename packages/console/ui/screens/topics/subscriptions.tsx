// The subscriptions of a topic: their totals and their list.

import type { SubscriptionState, SubscriptionsPage } from '../../../src/api/subscriptions.ts'
import { Badge, Stat, Stats } from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import { Empty } from '../../components/states.tsx'
import type { Column } from '../../components/table.tsx'
import { Plain, RowProblem, TextLink } from '../../components/text.tsx'
import { apiUrl } from '../../lib/api.ts'
import { count, dash } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useApi } from '../../lib/use-api.ts'

const columns: readonly Column<SubscriptionState>[] = [
  {
    title: 'Subscription',
    sort: 'name',
    look: 'name',
    cell: ({ name, queue, error }) => (
      <>
        <TextLink href={href(['queues', queue])} text={name} />
        <RowProblem error={error ?? null} />
      </>
    ),
  },
  {
    title: 'Events',
    look: 'clip muted',
    cell: ({ events, error }) =>
      error ? (
        dash
      ) : (
        <span title={events?.join(', ')}>
          <Plain text={events?.join(', ') ?? 'all'} />
        </span>
      ),
  },
  {
    title: 'Problems',
    cell: ({ missed = 0, passedOver, isFull, workers }) => (
      <span class="chips">
        {missed > 0 && <Badge tone="bad">missed {count(missed)}</Badge>}
        {passedOver && <Badge tone="warn">passed over {count(passedOver.count)}</Badge>}
        {isFull && <Badge tone="warn">full</Badge>}
        {workers === 0 && <Badge tone="warn">no workers</Badge>}
      </span>
    ),
  },
  { title: 'Workers', sort: 'workers', look: 'number', cell: ({ workers }) => count(workers) },
  { title: 'Lag', sort: 'lag', look: 'number', cell: ({ lag }) => count(lag) },
  {
    title: 'Dead letters',
    sort: 'dead',
    look: 'number',
    cell: ({ queue, deadLetters }) =>
      deadLetters ? (
        <a href={href(['queues', queue], { tab: 'dead' })} title="Show the dead letters">
          <Badge tone="bad">{count(deadLetters)}</Badge>
        </a>
      ) : (
        count(deadLetters)
      ),
  },
]

export function SubscriptionsTab({ topic }: { topic: string }) {
  return (
    <PagedList
      from={usePage<SubscriptionsPage>(`topics/${topic}/subscriptions`)}
      label="Subscriptions"
      searchLabel="Search subscriptions"
      columns={columns}
      rowKey={({ name }) => name}
      empty={
        <Empty title="No subscriptions to show">
          A service creates one with <code>defineTopic(…).subscribe(…)</code>.
        </Empty>
      }
    />
  )
}

export function SubscriptionStats({ topic }: { topic: string }) {
  const { data, error } = useApi<SubscriptionsPage>(
    apiUrl(`topics/${topic}/subscriptions`, { pageSize: 1 }),
  )
  if (!data?.all.count) return null
  const link = (sort: string, value: number | null) => (
    <a href={href(['topics', topic], { tab: 'subscriptions', sort })}>
      {error ? dash : count(value)}
    </a>
  )
  return (
    <Stats>
      <Stat label="Subscriptions">{link('name', data.all.count)}</Stat>
      <Stat label="Largest lag">{link('-lag', data.all.maxLag)}</Stat>
      <Stat label="Dead letters">{link('-dead', data.all.deadLetters)}</Stat>
    </Stats>
  )
}
