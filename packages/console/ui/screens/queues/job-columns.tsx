// The columns of a list of jobs.

import type { ListedJob } from '../../../src/api/jobs.ts'
import { RowButton } from '../../components/change-button.tsx'
import { Badge } from '../../components/layout.tsx'
import { actionsColumn, type Column } from '../../components/table.tsx'
import { Plain, TextLink } from '../../components/text.tsx'
import { count, dash, dateTime, firstLine } from '../../lib/format.ts'
import { type Route, withQuery } from '../../lib/route.ts'
import { visible } from '../../lib/visible.ts'
import { BulkDialog, bulkActions, type Shown } from './bulk-dialog.tsx'
import { ActionDialog, CancelDialog } from './job-dialogs.tsx'
import {
  attemptsOf,
  codeLine,
  isFailing,
  isFinished,
  jobHref,
  jobStates,
  StateBadge,
  Waits,
} from './job-parts.tsx'

interface ListLook {
  readonly shown: Shown
  readonly route: Route
  /** Only the jobs of a store have a page of their own. */
  readonly isStore: boolean
  readonly groupTitle: string
  readonly selected: ReadonlySet<string>
  readonly select: (refs: readonly string[], isSelected: boolean) => void
}

export function columnsOf(
  list: ListLook,
  jobs: readonly ListedJob[],
): readonly Column<ListedJob>[] {
  const { shown, route, groupTitle } = list
  const { state } = shown
  const filterLink = (field: 'name' | 'group', text: string | null) =>
    text ? (
      <TextLink
        href={withQuery(route, { [field]: text, cursor: undefined, open: undefined })}
        text={text}
        maxLength={80}
      />
    ) : (
      dash
    )
  const columns: (Column<ListedJob> | false)[] = [
    // BullMQ's flows and schedulers have long ids, which would push the buttons out of sight.
    {
      title: 'Id',
      look: shown.isBullmq ? 'clip tight' : 'clip',
      cell: job => <Id list={list} job={job} />,
    },
    state === 'suspended' && {
      title: 'Waits for',
      look: 'waits',
      cell: job => <Waits job={job} />,
    },
    {
      title: 'Name',
      look: 'clip',
      cell: ({ name, priority, isPutOff }) => (
        <>
          {filterLink('name', name)} {isPutOff && <Badge tone="info">put off</Badge>}{' '}
          {priority !== 0 && <Badge tone="neutral">priority {priority}</Badge>}
        </>
      ),
    },
    state === undefined && { title: 'State', cell: job => <StateBadge state={job.state} /> },
    jobs.some(({ group }) => group !== null) && {
      title: groupTitle,
      look: 'clip',
      cell: job => filterLink('group', job.group),
    },
    state === 'active' && {
      title: 'Worker',
      look: 'clip',
      cell: ({ worker }) => <Plain text={worker ?? dash} />,
    },
    {
      title: state === undefined ? 'Added at' : jobStates[state].time,
      look: 'nowrap muted small',
      cell: job => dateTime(state === undefined ? job.addedAt : job.time),
    },
    state !== 'suspended' && {
      title: 'Attempts',
      look: 'number',
      cell: job => count(attemptsOf(job, shown.isBullmq)),
    },
    state !== 'suspended' && lastColumn(state, jobs),
    actionsColumn(job => <MainAction shown={shown} job={job} />),
  ]
  return columns.filter(column => column !== false)
}

function lastColumn(state: Shown['state'], jobs: readonly ListedJob[]): Column<ListedJob> {
  const look = 'fill tight'
  if (state === undefined || !jobs.some(isFailing)) {
    return { title: 'Payload', look, cell: ({ data }) => codeLine(data?.text) }
  }
  return {
    title: 'Error',
    look,
    cell: job => codeLine(isFailing(job) ? firstLine(job.error ?? '') : null),
  }
}

function Id({ list, job: { id, ref } }: { list: ListLook; job: ListedJob }) {
  const { shown, isStore, selected, select } = list
  return (
    <>
      {ref !== undefined && (
        <input
          type="checkbox"
          aria-label={`Select ${visible(id)}`}
          checked={selected.has(ref)}
          onChange={event => select([ref], event.currentTarget.checked)}
        />
      )}
      {isStore ? (
        <a href={jobHref({ queue: shown.queue, id })} aria-label={visible(id)}>
          {codeLine(withShortTopic(id, shown.queue))}
        </a>
      ) : (
        codeLine(id)
      )}
    </>
  )
}

/** An event's id ends with its partition and offset, which a long topic would push out of sight. */
function withShortTopic(id: string, queue: string): string {
  const topic = /^([^:]{11,}):/.exec(queue)?.[1]
  return topic !== undefined && id.startsWith(`${topic}-`) ? `…${id.slice(topic.length)}` : id
}

function MainAction({ shown, job }: { shown: Shown; job: ListedJob }) {
  const { queue, isBullmq } = shown
  const { id, name, state, ref } = job
  const action = isFinished(job) ? 'retry' : 'cancel'
  const dialog = () => {
    if (ref !== undefined) {
      const facts = [
        ['Id', id],
        ['Name', name],
      ] as const
      const one = { ...shown, state, filter: { refs: [ref] }, facts }
      return <BulkDialog shown={one} action={action} />
    }
    if (action === 'retry') return <ActionDialog queue={queue} job={job} action={action} />
    return <CancelDialog queue={queue} job={job} isStore isBullmq={isBullmq} />
  }
  const { verb } = bulkActions[action]
  return <RowButton verb={verb} of={visible(id)} dialog={dialog()} />
}
