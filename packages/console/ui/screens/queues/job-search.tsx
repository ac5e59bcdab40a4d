// Lists jobs page by page, by state, name, tenant, error and text, with the actions on all of them
// or on those selected. Of a queue on Apache Kafka it lists the dead jobs.

import { useEffect, useState } from 'preact/hooks'
import type { BulkAction } from '../../../src/api/bulk-jobs.ts'
import type { JobPage, ListedJob } from '../../../src/api/jobs.ts'
import type { QueueDetail, StoredJobState } from '../../../src/api/queues.ts'
import { Button } from '../../components/button.tsx'
import { ChangeButton } from '../../components/change-button.tsx'
import { openDialog } from '../../components/dialog.tsx'
import { Checkbox } from '../../components/fields.tsx'
import { Card } from '../../components/layout.tsx'
import { CursorPager, SearchBox } from '../../components/paged-list.tsx'
import { Empty, Loaded } from '../../components/states.tsx'
import { Table } from '../../components/table.tsx'
import { Plain } from '../../components/text.tsx'
import { queueUrl, revision } from '../../lib/api.ts'
import { count, firstLine, plural } from '../../lib/format.ts'
import { type Query, withQuery } from '../../lib/route.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { type Resource, useApi } from '../../lib/use-api.ts'
import { BulkDialog, bulkActions, ExportDialog, type Shown } from './bulk-dialog.tsx'
import { ErrorGroups } from './error-groups.tsx'
import { columnsOf } from './job-columns.tsx'
import { PauseGroupButton } from './job-groups.tsx'
import { DataBlock, ErrorBlock, isFailing, isJobState, jobStates } from './job-parts.tsx'

/** A search may read every job, so it is repeated rarely unless they are few. */
const [manyJobs, searchRefreshMs] = [2_000, 60_000]

const pageSize = 50

export function JobSearch({ queue }: { queue: QueueDetail }) {
  const { query } = useRoute()
  const search = query.get('search')?.trim() || undefined
  const [name, group, error, cursor] = ['name', 'group', 'error', 'cursor'].map(
    field => query.get(field) || undefined,
  )
  const isStore = queue.store !== undefined
  const tab = query.get('tab')
  const state = isJobState(tab) ? tab : undefined
  const order = query.get('order') === 'oldest' || !isStore ? 'oldest' : undefined
  const filter = { search, name, group, error }
  const counts = queue.store?.counts ?? { dead: queue.counts?.dead ?? 0 }
  const isLarge = Object.entries(counts).some(([of, n]) => (state ?? of) === of && n > manyJobs)
  const jobs = useJobs(queue.name, { ...filter, state, order, cursor }, isLarge)
  const groupTitle = queue.settings?.ordered || !isStore ? 'Key' : 'Tenant'
  const example = jobs.isLoading ? undefined : jobs.data?.items[0]?.error
  const chips = [
    ['group', groupTitle, group],
    ['name', 'Name', name],
    ['error', 'Error like', error && firstLine(example ?? error)],
  ] as const
  const facts = [...chips, ['search', 'Search', search] as const].flatMap(([, label, text]) =>
    text === undefined ? [] : [[label, text] as const],
  )
  const shown = { queue: queue.name, state, filter, facts, isBullmq: Boolean(queue.store?.bullmq) }
  return (
    <Card>
      {isStore && <States store={queue.store} current={state} isFiltered={facts.length > 0} />}
      <div class="toolbar">
        <SearchBox label="Search ids, names, errors, data" />
        {chips.map(
          ([field, label, text]) =>
            text !== undefined && (
              <Button
                key={field}
                look="chip"
                icon="close"
                onClick={() => setQuery({ [field]: undefined, cursor: undefined })}
              >
                <Plain text={`${label} ${text}`} maxLength={48} />
              </Button>
            ),
        )}
        {isStore && group !== undefined && !shown.isBullmq && (
          <PauseGroupButton queue={queue.name} id={group} noun={groupTitle.toLowerCase()} />
        )}
        {isStore && (
          <Button
            look="push"
            icon={order ? 'up' : 'down'}
            onClick={() => setQuery({ order: order ? undefined : 'oldest', cursor: undefined })}
          >
            {orderText(state, order !== undefined)}
          </Button>
        )}
      </div>
      {state === 'dead' && error === undefined && <ErrorGroups queue={queue} filter={filter} />}
      <JobList
        key={JSON.stringify([state, filter, order, cursor])}
        {...{ jobs, shown, isStore, groupTitle }}
      />
    </Card>
  )
}

/** Searches on until the page is full. */
function useJobs(queue: string, query: Query, isLarge: boolean): Resource<JobPage> {
  const { search, name, group, error } = query
  const refreshMs = isLarge && (search ?? name ?? group ?? error) ? searchRefreshMs : undefined
  return useApi<JobPage>(queueUrl(queue, '/search', query), refreshMs, {
    next({ items, cursor }) {
      const limit = pageSize - items.length
      if (cursor === null || limit <= 0) return undefined
      return queueUrl(queue, '/search', { ...query, cursor, limit })
    },
    merge: (before, { items, cursor }) => ({ items: [...before.items, ...items], cursor }),
  })
}

interface ListProps {
  jobs: Resource<JobPage>
  shown: Shown
  isStore: boolean
  groupTitle: string
}

function JobList({ jobs, ...props }: ListProps) {
  const { shown } = props
  const route = useRoute()
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set())
  useEffect(() => revision.subscribe(() => setSelected(new Set())), [])
  const select = (refs: readonly string[], isSelected: boolean): void =>
    setSelected(before => {
      const others = [...before].filter(ref => !refs.includes(ref))
      return new Set(isSelected ? [...others, ...refs] : others)
    })
  const list = { ...props, route, selected, select }
  return (
    <Loaded from={jobs}>
      {({ items, cursor: next }) => {
        const isSearching = next !== null && items.length < pageSize
        const summary = `${plural(items.length, 'job')} on this page${isSearching ? ' so far. Still searching…' : ''}`
        return (
          <>
            {items.length === 0 ? (
              <NoJobs shown={shown} isSearching={isSearching} />
            ) : (
              <>
                <Actions {...{ shown, items, selected, select }} isStale={jobs.isLoading} />
                <Table
                  label="Jobs"
                  columns={columnsOf(list, items)}
                  rows={items}
                  rowKey={({ id, ref, addedAt }) => `${id}@${ref ?? addedAt}`}
                  isBusy={jobs.isLoading}
                  detail={job => (
                    <div class="stack">
                      {isFailing(job) && <ErrorBlock {...job} />}
                      <DataBlock title="Payload" data={job.data} problem={job.dataError} />
                    </div>
                  )}
                />
              </>
            )}
            {(items.length > 0 || route.query.has('cursor')) && (
              <CursorPager next={isSearching ? null : next}>{summary}</CursorPager>
            )}
          </>
        )
      }}
    </Loaded>
  )
}

interface ActionsProps {
  shown: Shown
  items: readonly ListedJob[]
  /** The rows are still those of the previous filter. */
  isStale: boolean
  selected: ReadonlySet<string>
  select: (refs: readonly string[], isSelected: boolean) => void
}

function Actions({ shown, items, isStale, selected, select }: ActionsProps) {
  const { state, filter, facts } = shown
  const refs = items.flatMap(({ ref }) => ref ?? [])
  const target =
    selected.size === 0 ? shown : { ...shown, filter: { ...filter, refs: [...selected] } }
  const all = facts.length > 0 ? 'matching' : 'all'
  const which = selected.size === 0 ? all : `${count(selected.size)} selected`
  const actions = (Object.keys(bulkActions) as BulkAction[]).filter(action =>
    state === undefined ? action === 'remove' : bulkActions[action].states.includes(state),
  )
  return (
    <div class="bulk-actions row">
      {refs.length > 0 && (
        <Checkbox
          label="Select page"
          checked={refs.every(ref => selected.has(ref))}
          onChange={isOn => select(isOn ? refs : [...selected], isOn)}
        />
      )}
      <span class="row push">
        {actions.map(action => (
          <ChangeButton
            key={action}
            look={action === 'remove' ? 'compact danger' : 'compact'}
            disabled={isStale}
            dialog={<BulkDialog shown={target} action={action} />}
          >
            {bulkActions[action].verb} {which}
          </ChangeButton>
        ))}
        <Button
          look="compact"
          disabled={isStale}
          onClick={() => openDialog(<ExportDialog shown={target} />)}
        >
          Export {which}
        </Button>
      </span>
    </div>
  )
}

function orderText(state: StoredJobState | undefined, isOldest: boolean): string {
  if (state === 'delayed') return isOldest ? 'Soonest first' : 'Latest first'
  return isOldest ? 'Oldest first' : 'Newest first'
}

interface StatesProps {
  store: QueueDetail['store']
  current: StoredJobState | undefined
  /** The counts are those of the whole queue, so they are left out. */
  isFiltered: boolean
}

function States({ store, current, isFiltered }: StatesProps) {
  const counts = store?.counts
  const states = Object.keys(jobStates)
    .filter(isJobState)
    .filter(state => !store?.bullmq || (state !== 'suspended' && state !== 'cancelled'))
  const route = useRoute()
  const total = counts && Object.values(counts).reduce((sum, each) => sum + each, 0)
  const link = (state: StoredJobState | undefined) => (
    <a
      key={state}
      href={withQuery(route, { tab: state, error: undefined, cursor: undefined, open: undefined })}
      aria-current={state === current ? 'true' : undefined}
    >
      {state === undefined ? 'All' : jobStates[state].label}
      {!isFiltered && <small>{count(state === undefined ? total : counts?.[state])}</small>}
    </a>
  )
  return (
    <nav class="states row" aria-label="States">
      {[undefined, ...states].map(link)}
    </nav>
  )
}

function NoJobs({ shown: { state, facts }, isSearching }: { shown: Shown; isSearching: boolean }) {
  if (isSearching) return <Empty title="No matches so far">Still searching…</Empty>
  if (facts.length > 0) return <Empty title="No matches">The search is case-sensitive.</Empty>
  return (
    <Empty title={`No ${state ?? ''} jobs`}>
      Finished jobs are listed until their history expires.
    </Empty>
  )
}
