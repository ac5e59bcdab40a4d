// The list of job queues, and the tabs that cover all of them.

import type { Page } from '../../../src/api/common.ts'
import type { QueueSummary } from '../../../src/api/queues.ts'
import { Badge, NameLink, PageHeader, Tabs, tabOf } from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import type { Column } from '../../components/table.tsx'
import { RowProblem } from '../../components/text.tsx'
import { NothingListed } from '../../components/visibility.tsx'
import { age, compact, count } from '../../lib/format.ts'
import { href, withQuery } from '../../lib/route.ts'
import { useRoute } from '../../lib/router.ts'
import { FindJob } from './find-job.tsx'
import { SchedulersOfAll } from './schedulers.tsx'
import { OverdueBadge, StuckBadge } from './stuck.tsx'

function jobColumn(
  title: string,
  tab: 'waiting' | 'delayed' | 'suspended' | 'blocked' | 'dead',
): Column<QueueSummary> {
  const cell = ({ name, counts }: QueueSummary) => {
    if (!counts?.[tab]) return count(counts?.[tab])
    return (
      <a class={tab === 'dead' ? 'toned bad' : undefined} href={href(['queues', name], { tab })}>
        {count(counts[tab])}
      </a>
    )
  }
  const look = tab === 'waiting' || tab === 'dead' ? 'number' : `number wide-only ${tab}-jobs`
  return { title, sort: tab, look, cell }
}

function rateColumn(title: string, event: 'completed' | 'failed'): Column<QueueSummary> {
  const cell = ({ name, throughput }: QueueSummary) => {
    const rate = throughput?.[event]
    if (!rate) return count(rate)
    return (
      <a
        class={event === 'failed' ? 'toned bad' : undefined}
        href={href(['queues', name], { tab: 'charts' })}
        title="The average of the last 5 minutes"
      >
        {compact(Number(rate.toFixed(rate < 10 ? 1 : 0)))}
      </a>
    )
  }
  return { title, sort: event, look: 'number wide-only', cell }
}

export const queueColumns: readonly Column<QueueSummary>[] = [
  {
    title: 'Name',
    sort: 'name',
    look: 'name',
    cell: ({ name, error, isPaused, isBullmq, stuck, overdue, failures }) => (
      <>
        <NameLink to="queues" name={name} /> {isBullmq && <Badge tone="info">BullMQ</Badge>}{' '}
        {isPaused && stuck?.reason !== 'paused' && <Badge tone="warn">paused</Badge>}{' '}
        {failures === 'dying' && <Badge tone="bad">jobs dying</Badge>}
        {failures === 'failing' && <Badge tone="warn">retrying</Badge>} <StuckBadge stuck={stuck} />{' '}
        <OverdueBadge overdue={overdue} />
        <RowProblem error={error} />
      </>
    ),
  },
  jobColumn('Waiting', 'waiting'),
  { title: 'Active', sort: 'active', look: 'number', cell: ({ counts }) => count(counts?.active) },
  jobColumn('Delayed', 'delayed'),
  jobColumn('Suspended', 'suspended'),
  jobColumn('Blocked', 'blocked'),
  jobColumn('Dead', 'dead'),
  rateColumn('Done/min', 'completed'),
  rateColumn('Failed/min', 'failed'),
  {
    title: 'Longest wait',
    look: 'number wide-only',
    cell: ({ counts }) => age(counts?.oldestWaitingAt),
  },
  {
    title: 'Workers',
    look: 'number wide-only',
    cell: ({ workers }) => count(workers),
  },
]

const tabs = { list: 'All queues', schedulers: 'All schedulers', job: 'Find a job' }

export function QueuesScreen() {
  const tab = tabOf(useRoute(), tabs)
  return (
    <>
      <PageHeader title="Queues" />
      <Tabs tabs={tabs} />
      {tab === 'list' && <QueueList />}
      {tab === 'schedulers' && <SchedulersOfAll />}
      {tab === 'job' && <FindJob />}
    </>
  )
}

function QueueList() {
  const route = useRoute()
  return (
    <PagedList
      from={usePage<Page<QueueSummary>>('queues', { sort: 'attention', activity: true })}
      defaultSort="attention"
      label="Queues"
      searchLabel="Search queues"
      columns={queueColumns}
      rowKey={({ name }) => name}
      empty={
        <NothingListed what="queues" title="No queues yet">
          A queue appears when a program calls <code>await kafka.queue('mail')</code>.
        </NothingListed>
      }
    >
      {route.query.has('sort') ? (
        <a class="small push" href={withQuery(route, { sort: undefined, page: undefined })}>
          Show failing queues first
        </a>
      ) : (
        <span class="small muted push">Failing and stuck queues come first</span>
      )}
    </PagedList>
  )
}

export function lacksWorkers({ workers, counts }: QueueSummary): boolean {
  return workers === 0 && counts !== null && counts.waiting > 0
}
