// Lists the waiting jobs of a queue on Apache Kafka.

import type { Job, JobList } from '../../../src/api/queues.ts'
import { Button } from '../../components/button.tsx'
import { RowButton } from '../../components/change-button.tsx'
import { Card, Facts } from '../../components/layout.tsx'
import { Empty, Loaded } from '../../components/states.tsx'
import { actionsColumn, type Column, Table } from '../../components/table.tsx'
import { Plain } from '../../components/text.tsx'
import { queueUrl } from '../../lib/api.ts'
import { dateTime, plural } from '../../lib/format.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'
import { CancelDialog } from './job-dialogs.tsx'
import { codeLine, DataBlock } from './job-parts.tsx'

/** The maximum number of jobs that the server returns in one listing. */
export const maxListed = 500
const defaultListed = 50

function columnsOf(queue: string): readonly Column<Job>[] {
  return [
    { title: 'Name', look: 'clip', cell: ({ name }) => <Plain text={name} maxLength={80} /> },
    { title: 'Id', look: 'clip muted', cell: ({ id }) => codeLine(id) },
    { title: 'Added', look: 'nowrap muted small', cell: ({ time }) => dateTime(time) },
    { title: 'Payload', look: 'fill', cell: ({ data }) => codeLine(data?.text) },
    actionsColumn(job => (
      <RowButton
        verb="Cancel"
        of={visible(job.id)}
        dialog={<CancelDialog queue={queue} job={job} />}
      />
    )),
  ]
}

export function Jobs({ queue }: { queue: string }) {
  const limit = useRoute().query.has('more') ? maxListed : defaultListed
  const jobs = useApi<JobList>(queueUrl(queue, '/jobs', { state: 'waiting', limit }))
  return (
    <Card>
      <Loaded from={jobs}>
        {({ items, hasMore }) =>
          items.length === 0 ? (
            <Empty title="No waiting jobs">
              Workers have finished every job. New jobs appear here.
            </Empty>
          ) : (
            <>
              <div class="card-header">
                <p class="muted">Listed in execution order. Includes jobs that are running.</p>
              </div>
              <Table
                label="Jobs"
                columns={columnsOf(queue)}
                rows={items}
                rowKey={({ id, time }) => `${id}@${time}`}
                detail={job => <JobDetail job={job} />}
              />
              <div class="pager row small muted">
                {hasMore ? `The first ${plural(items.length, 'job')}` : plural(items.length, 'job')}
                {hasMore && limit < maxListed && (
                  <Button look="compact push" onClick={() => setQuery({ more: true })}>
                    Show up to {maxListed}
                  </Button>
                )}
              </div>
            </>
          )
        }
      </Loaded>
    </Card>
  )
}

function JobDetail({ job }: { job: Job }) {
  const { id, name } = job
  const facts = [
    ['Id', id],
    ['Name', name],
  ] as const
  return (
    <div class="stack">
      <DataBlock title="Payload" data={job.data} problem={job.dataError} />
      <Facts
        facts={facts.map(([label, text]) => [
          label,
          <Plain key={label} text={text} maxLength={2_000} />,
        ])}
      />
    </div>
  )
}
