// The jobs that an event has become, and those that a job has added.

import type { JobDetail, LinkedJob } from '../../../src/api/jobs.ts'
import type { SubscriptionsPage } from '../../../src/api/subscriptions.ts'
import { Card, NameLink } from '../../components/layout.tsx'
import { Notice } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { Plain } from '../../components/text.tsx'
import { apiUrl } from '../../lib/api.ts'
import { dash, firstLine, plural } from '../../lib/format.ts'
import { useApi } from '../../lib/use-api.ts'
import { AcrossQueuesTable } from './across-queues.tsx'
import { codeLine, jobHref, StateBadge } from './job-parts.tsx'

const columns: readonly Column<LinkedJob>[] = [
  { title: 'Queue', look: 'name', cell: ({ queue }) => <NameLink to="queues" name={queue} /> },
  {
    title: 'Job',
    look: 'clip',
    cell: job => (job.id ? <a href={jobHref(job)}>{codeLine(job.id)}</a> : dash),
  },
  { title: 'Name', look: 'clip', cell: ({ name }) => <Plain text={name ?? dash} /> },
  { title: 'State', cell: ({ state }) => (state ? <StateBadge state={state} /> : dash) },
  { title: 'Note', look: 'muted', cell: ({ note }) => note && <Plain text={firstLine(note)} /> },
]

export function EventJobs({ topic, path }: { topic: string; path: string }) {
  const url = apiUrl(`topics/${topic}/subscriptions`, { pageSize: 1 })
  const { data, error } = useApi<SubscriptionsPage>(url, 0)
  if (!error && !data?.all.count) return null
  const label = 'Jobs of this event'
  return (
    <Card title={label}>
      <AcrossQueuesTable path={path} query={{}} label={label} columns={columns} empty={null} />
    </Card>
  )
}

export function AddedJobs({ added: { items, problem }, event }: JobDetail) {
  if (items.length === 0 && problem === undefined && event === undefined) return null
  const keyOf = (job: LinkedJob): string => `${items.indexOf(job)}`
  return (
    <Card title="Added jobs">
      {items.length > 0 && (
        <Table label="Added jobs" columns={columns} rows={items} rowKey={keyOf} />
      )}
      <p class="card-body muted small">
        {plural(items.length, 'job')} from enqueue() and step.invoke(). Calls of add() and publish()
        are not recorded.
      </p>
      {problem !== undefined && (
        <Notice tone="warn">
          The jobs that it has enqueued could not be read: <Plain text={problem} />
        </Notice>
      )}
    </Card>
  )
}
