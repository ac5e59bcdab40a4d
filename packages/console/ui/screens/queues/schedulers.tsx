// The schedulers of one queue or of all, and the dialog that pauses, runs or removes one.

import type { AllSchedulers, QueueKind } from '../../../src/api/across-queues.ts'
import type { SchedulerList, SchedulerRequest, SchedulerResponse } from '../../../src/api/queues.ts'
import { RowButton } from '../../components/change-button.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { Badge, Card, NameLink } from '../../components/layout.tsx'
import { NoMatches, SearchCard } from '../../components/paged-list.tsx'
import { Empty, Loaded } from '../../components/states.tsx'
import { actionsColumn, type Column, Table } from '../../components/table.tsx'
import { Plain, Strong } from '../../components/text.tsx'
import { change, queueUrl } from '../../lib/api.ts'
import { dateTime, duration } from '../../lib/format.ts'
import { useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'
import { AcrossQueuesTable } from './across-queues.tsx'
import { maxListed } from './jobs.tsx'

type Row = AllSchedulers['items'][number]

const zoneNames = new Intl.DateTimeFormat('en-US', { timeZoneName: 'short' })

/** The browser's, which need not be the scheduler's. */
function localZone(ms: number): string {
  if (Number.isNaN(new Date(ms).getTime())) return ''
  return zoneNames.formatToParts(ms).find(({ type }) => type === 'timeZoneName')?.value ?? ''
}

const columnsOf = (showsQueue: boolean): readonly Column<Row>[] => [
  {
    title: showsQueue ? 'Id and queue' : 'Id',
    look: 'name',
    cell: ({ queue, id, declared, undeclared }) => (
      <>
        <Plain text={id} />{' '}
        {undeclared ? (
          <Badge tone="warn">no longer declared</Badge>
        ) : (
          declared && <Badge tone="info">code</Badge>
        )}
        {showsQueue && (
          <p class="small">
            <NameLink to="queues" name={queue} />
          </p>
        )}
      </>
    ),
  },
  { title: 'Job name', look: 'clip tight', cell: ({ name }) => <Plain text={name} /> },
  {
    title: 'Repeats',
    look: 'mono nowrap',
    cell: ({ pattern, every }) => (every ? `every ${duration(every)}` : <Plain text={pattern} />),
  },
  {
    title: 'Time zone',
    look: 'clip small',
    cell: ({ tz, kind }) => <Plain text={tz ?? (kind === 'bullmq' ? "The workers'" : 'UTC')} />,
  },
  {
    title: 'Next run',
    look: 'nowrap',
    cell: ({ next, paused, removed }) =>
      paused || removed ? (
        <Badge tone="warn">{removed ? 'removed' : 'paused'}</Badge>
      ) : (
        `${dateTime(next)} ${localZone(next)}`
      ),
  },
  actionsColumn(row => <Actions row={row} />),
]

function NoSchedulers() {
  return (
    <Empty title="No schedulers">
      Add a job that repeats with <code>schedulers</code> in a definition, or with{' '}
      <code>upsertJobScheduler()</code>.
    </Empty>
  )
}

export function Schedulers({ queue, kind }: { queue: string; kind: QueueKind }) {
  const url = queueUrl(queue, '/schedulers', { limit: maxListed, removed: true })
  return (
    <Card>
      <Loaded from={useApi<SchedulerList>(url)}>
        {({ items, hasMore }) => {
          if (items.length === 0) return <NoSchedulers />
          const rows = items.map(each => ({ ...each, queue, kind }))
          return (
            <>
              <Table
                label="Schedulers"
                columns={columnsOf(false)}
                rows={rows}
                rowKey={({ id }) => id}
              />
              {hasMore && <p class="pager small muted">The first {maxListed} are shown.</p>}
            </>
          )
        }}
      </Loaded>
    </Card>
  )
}

export function SchedulersOfAll() {
  const search = useRoute().query.get('search') ?? undefined
  return (
    <SearchCard label="Search schedulers">
      <AcrossQueuesTable
        path="schedulers"
        query={{ search }}
        label="Schedulers"
        columns={columnsOf(true)}
        empty={search ? <NoMatches /> : <NoSchedulers />}
      />
    </SearchCard>
  )
}

const verbs = {
  Run: ['run', 'It adds one job now. Its next run stays as it is.'],
  Pause: ['pause', 'It adds no job until it is resumed, also after a deploy.'],
  Resume: ['resume', 'It adds jobs again from its next run on. Missed runs are skipped.'],
  Restore: ['resume', 'It adds jobs again, as the code declares.'],
  Remove: ['remove', 'It adds no more jobs. Those that it has added stay.'],
} as const

type Verb = keyof typeof verbs

function verbsOf({ kind, paused, removed }: Row): readonly Verb[] {
  if (kind !== 'store') return ['Remove']
  return removed ? ['Restore'] : ['Run', paused ? 'Resume' : 'Pause', 'Remove']
}

function Actions({ row }: { row: Row }) {
  return (
    <>
      {verbsOf(row).map(verb => (
        <RowButton
          key={verb}
          verb={verb}
          of={visible(row.id, 80)}
          isDanger={verb === 'Remove'}
          dialog={<SchedulerDialog row={row} verb={verb} />}
        />
      ))}
    </>
  )
}

function SchedulerDialog({ row: { queue, id, declared }, verb }: { row: Row; verb: Verb }) {
  const [action, effect] = verbs[verb]
  const submit = async (): Promise<string> => {
    const body: SchedulerRequest = { id, action }
    const { jobId } = await change<SchedulerResponse>('POST', queueUrl(queue, '/scheduler'), body)
    return jobId === undefined ? `${verb}d the scheduler` : `Added the job ${visible(jobId, 120)}`
  }
  const afterRemoval = declared
    ? 'The code declares it, but it stays removed until you restore it here.'
    : 'A program that calls upsertJobScheduler() creates it again.'
  return (
    <Dialog
      title={`${verb} this scheduler?`}
      action={verb}
      isDestructive={verb === 'Remove'}
      onSubmit={submit}
    >
      <p>
        <Strong text={id} /> in queue <Plain text={queue} />
      </p>
      <p>
        {effect} {verb === 'Remove' && afterRemoval}
      </p>
    </Dialog>
  )
}
