// Lists the jobs of a job store page by page, by state, group and text.

import type { JobPage, ListedJob } from '../../../src/api/jobs.ts'
import type { QueueDetail, StoredJobState } from '../../../src/api/queues.ts'
import { Button, ChangeButton } from '../../components/button.tsx'
import { openDialog } from '../../components/dialog.tsx'
import { Badge, Card } from '../../components/layout.tsx'
import { CursorPager, SearchBox } from '../../components/paged-list.tsx'
import { Empty, Loaded } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { Plain } from '../../components/text.tsx'
import { queueUrl } from '../../lib/api.ts'
import { count, dash, dateTime, firstLine, plural } from '../../lib/format.ts'
import { withQuery } from '../../lib/route.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'
import { ActionDialog, CancelDialog, jobActions, RedriveDialog } from './job-dialogs.tsx'
import {
  codeLine,
  DataBlock,
  ErrorBlock,
  isJobState,
  jobHref,
  jobStates,
  StateBadge,
} from './job-parts.tsx'

/** A search reads many jobs, so it is repeated less often than a plain list. */
const searchRefreshMs = 60_000

export function JobSearch({ queue }: { queue: QueueDetail }) {
  const { query } = useRoute()
  const { search, group, cursor } = Object.fromEntries(query)
  const tab = query.get('tab')
  const state = isJobState(tab) ? tab : undefined
  const order = query.get('order') === 'oldest' ? 'oldest' : undefined
  const url = queueUrl(queue.name, '/search', { state, search, group, order, cursor })
  const jobs = useApi<JobPage>(url, search || group ? searchRefreshMs : undefined)
  const groupTitle = queue.settings?.ordered ? 'Key' : 'Group'
  return (
    <Card>
      <States store={queue.store} current={state} />
      <div class="toolbar">
        <SearchBox label="Search ids, names, errors, data" />
        {group !== undefined && (
          <Button icon="close" onClick={() => setQuery({ group: undefined, cursor: undefined })}>
            {groupTitle} <Plain text={group} maxLength={40} />
          </Button>
        )}
        <Button
          look="push"
          icon={order ? 'up' : 'down'}
          onClick={() => setQuery({ order: order ? undefined : 'oldest', cursor: undefined })}
        >
          {orderText(state, order !== undefined)}
        </Button>
        {state === 'dead' && (
          <ChangeButton onClick={() => openDialog(<RedriveDialog queue={queue.name} />)}>
            Redrive all
          </ChangeButton>
        )}
      </div>
      <Loaded from={jobs}>
        {({ items, cursor: next }) => (
          <>
            {items.length === 0 ? (
              <NoJobs state={state} isFiltered={Boolean(search || group)} hasMore={next !== null} />
            ) : (
              <Table
                label="Jobs"
                columns={columnsOf(queue, state, items, groupTitle)}
                rows={items}
                rowKey={({ id, addedAt }) => `${id}@${addedAt}`}
                isBusy={jobs.isLoading}
                detail={job => (
                  <div class="stack">
                    <ErrorBlock {...job} />
                    <DataBlock title="Payload" data={job.data} problem={job.dataError} />
                  </div>
                )}
              />
            )}
            {(items.length > 0 || next !== null || cursor !== undefined) && (
              <CursorPager next={next}>{`${plural(items.length, 'job')} on this page`}</CursorPager>
            )}
          </>
        )}
      </Loaded>
    </Card>
  )
}

function orderText(state: StoredJobState | undefined, isOldest: boolean): string {
  if (state === 'delayed') return isOldest ? 'Soonest first' : 'Latest first'
  return isOldest ? 'Oldest first' : 'Newest first'
}

interface StatesProps {
  store: QueueDetail['store']
  current: StoredJobState | undefined
}

function States({ store, current }: StatesProps) {
  const counts = store?.counts
  const states = Object.keys(jobStates)
    .filter(isJobState)
    .filter(state => !store?.bullmq || (state !== 'suspended' && state !== 'cancelled'))
  const route = useRoute()
  const total = counts && Object.values(counts).reduce((sum, each) => sum + each, 0)
  const link = (state: StoredJobState | undefined) => (
    <a
      key={state}
      href={withQuery(route, { tab: state, cursor: undefined, open: undefined })}
      aria-current={state === current ? 'true' : undefined}
    >
      {state === undefined ? 'All' : jobStates[state].label}
      <small>{count(state === undefined ? total : counts?.[state])}</small>
    </a>
  )
  return (
    <nav class="states row" aria-label="States">
      {[undefined, ...states].map(link)}
    </nav>
  )
}

function NoJobs(props: { state: string | undefined; isFiltered: boolean; hasMore: boolean }) {
  const { state = '', isFiltered, hasMore } = props
  if (hasMore) return <Empty title="No matches so far">The next page searches further.</Empty>
  if (isFiltered) return <Empty title="No matches">The search is case-sensitive.</Empty>
  return (
    <Empty title={`No ${state} jobs`}>Finished jobs are listed until their history expires.</Empty>
  )
}

function columnsOf(
  { name: queue, store }: QueueDetail,
  state: StoredJobState | undefined,
  jobs: readonly ListedJob[],
  groupTitle: string,
): readonly Column<ListedJob>[] {
  const text = (value: string | null) => (value === null ? dash : <Plain text={value} />)
  const has = (field: 'group' | 'error') => jobs.some(job => job[field] !== null)
  const columns: (Column<ListedJob> | false)[] = [
    {
      title: 'Id',
      // BullMQ's flows and schedulers have long ids, which would push the buttons out of sight.
      look: store?.bullmq ? 'clip tight' : 'clip',
      cell: ({ id }) => <a href={jobHref({ queue, id })}>{codeLine(id)}</a>,
    },
    {
      title: 'Name',
      look: 'clip',
      cell: ({ name, priority }) => (
        <>
          <Plain text={name} maxLength={80} />{' '}
          {priority !== 0 && <Badge tone="neutral">priority {priority}</Badge>}
        </>
      ),
    },
    state === undefined && { title: 'State', cell: job => <StateBadge state={job.state} /> },
    has('group') && { title: groupTitle, look: 'clip', cell: job => text(job.group) },
    state === 'active' && { title: 'Worker', look: 'clip', cell: job => text(job.worker) },
    {
      title: state === undefined ? 'Added at' : jobStates[state].time,
      look: 'nowrap muted small',
      cell: job => dateTime(state === undefined ? job.addedAt : job.time),
    },
    { title: 'Attempts', look: 'number', cell: ({ attemptsMade }) => count(attemptsMade) },
    state !== undefined && has('error')
      ? {
          title: 'Error',
          look: 'fill tight',
          cell: ({ error }) => codeLine(error && firstLine(error)),
        }
      : { title: 'Payload', look: 'fill tight', cell: ({ data }) => codeLine(data?.text) },
    {
      title: 'Actions',
      look: 'actions',
      cell: job => <MainAction queue={queue} job={job} isBullmq={Boolean(store?.bullmq)} />,
    },
  ]
  return columns.filter(column => column !== false)
}

export function isFinished({ state }: ListedJob): boolean {
  return state === 'completed' || state === 'dead' || state === 'cancelled'
}

function MainAction(props: { queue: string; job: ListedJob; isBullmq: boolean }) {
  const { queue, job } = props
  const [verb, dialog] = isFinished(job)
    ? [jobActions.retry.verb, <ActionDialog key="retry" queue={queue} job={job} action="retry" />]
    : ['Cancel', <CancelDialog key="cancel" {...props} isStore />]
  const label = `${verb} ${visible(job.id)}`
  return (
    <ChangeButton look="compact" label={label} onClick={() => openDialog(dialog)}>
      {verb}
    </ChangeButton>
  )
}
