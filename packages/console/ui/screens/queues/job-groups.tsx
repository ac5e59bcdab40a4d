// The tenants (groups) of a job store with their limits or, in an ordered queue, its keys.

import type { JobGroup, JobGroupPage, JobGroupRequest } from '../../../src/api/jobs.ts'
import type { QueueSettings } from '../../../src/api/queues.ts'
import { ChangeButton, RowButton } from '../../components/change-button.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { Input, Select } from '../../components/fields.tsx'
import { Badge } from '../../components/layout.tsx'
import { CursorList, SearchCard } from '../../components/paged-list.tsx'
import { Empty } from '../../components/states.tsx'
import { actionsColumn, type Column } from '../../components/table.tsx'
import { Plain, Strong, TextLink } from '../../components/text.tsx'
import { change, queueUrl, request } from '../../lib/api.ts'
import { exact, textOf } from '../../lib/form-values.ts'
import { count, dash } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'
import { PauseEffect } from './job-dialogs.tsx'
import { concurrencyText, rateText } from './settings.tsx'

const heldTexts = {
  pause: 'paused',
  concurrency: 'at its concurrency',
  rate: 'at its rate limit',
  order: 'behind an earlier job',
  version: 'needs a newer worker',
}

export function JobGroups({ queue, settings }: { queue: string; settings: QueueSettings | null }) {
  const { search: id, cursor } = Object.fromEntries(useRoute().query)
  const groups = useApi<JobGroupPage>(queueUrl(queue, '/groups', { id, cursor }))
  const noun = settings?.ordered ? 'key' : 'tenant'
  const tools = (
    <ChangeButton look="push" dialog={<GroupDialog queue={queue} />}>
      Set limits of a {noun}
    </ChangeButton>
  )
  return (
    <SearchCard label={`Find a ${noun} by its exact id`} tools={tools}>
      <CursorList
        from={groups}
        label={settings?.ordered ? 'Keys' : 'Tenants'}
        noun={noun}
        columns={columnsOf(queue, settings)}
        rowKey={group => group.id}
        empty={
          <Empty title={`No ${noun}s`}>
            A {noun} is listed while it has waiting or running jobs, or limits of its own.
          </Empty>
        }
      />
    </SearchCard>
  )
}

function columnsOf(queue: string, settings: QueueSettings | null): readonly Column<JobGroup>[] {
  const limit = <T,>(own: T | undefined, ofQueue: T | undefined, text: (value?: T) => string) =>
    own === undefined ? <span class="muted">{settings ? text(ofQueue) : dash}</span> : text(own)
  return [
    {
      title: 'Id',
      look: 'name',
      cell: ({ id }) =>
        id === '' ? (
          <i class="muted">jobs without one</i>
        ) : (
          <TextLink href={href(['queues', queue], { group: id })} text={id} maxLength={120} />
        ),
    },
    {
      title: 'Status',
      cell({ paused, heldBy }) {
        const reason = paused ? 'pause' : heldBy
        return reason && <Badge tone={paused ? 'warn' : 'info'}>{heldTexts[reason]}</Badge>
      },
    },
    { title: 'Waiting', look: 'number', cell: ({ waiting }) => count(waiting) },
    { title: 'Active', look: 'number', cell: ({ active }) => count(active) },
    {
      title: 'Concurrency',
      look: 'number',
      cell: ({ id, concurrency }) => {
        if (id === '') return dash
        return settings?.ordered
          ? 1
          : limit(concurrency, settings?.groups?.concurrency, concurrencyText)
      },
    },
    {
      title: 'Rate limit',
      look: 'nowrap',
      cell: ({ id, limiter }) =>
        id === '' ? dash : limit(limiter, settings?.groups?.limiter, rateText),
    },
    actionsColumn(
      group =>
        group.id !== '' && (
          <RowButton
            verb="Edit"
            of={visible(group.id)}
            dialog={<GroupDialog queue={queue} group={group} />}
          />
        ),
    ),
  ]
}

/** Pauses or resumes the tenant or key whose jobs a list shows. */
export function PauseGroupButton({ queue, id, noun }: Record<'queue' | 'id' | 'noun', string>) {
  const { data, isLoading } = useApi<JobGroupPage>(queueUrl(queue, '/groups', { id }))
  const { paused = false, waiting = 0, active = 0 } = data?.items[0] ?? {}
  const verb = paused ? 'Resume' : 'Pause'
  const submit = async (): Promise<string> => {
    await change('POST', queueUrl(queue, '/groups'), {
      id,
      paused: !paused,
    } satisfies JobGroupRequest)
    return `${verb}d the ${noun}`
  }
  const dialog = (
    <Dialog title={`${verb} this ${noun}?`} action={verb} onSubmit={submit}>
      <p>
        This applies to all jobs of the {noun} <Strong text={id} maxLength={80} />, and to no
        others.
      </p>
      <PauseEffect isPaused={!paused} waiting={waiting} active={active} />
    </Dialog>
  )
  return (
    <ChangeButton
      icon={paused ? 'play' : 'pause'}
      disabled={data === undefined || isLoading}
      dialog={dialog}
    >
      {verb} {noun}
    </ChangeButton>
  )
}

const statuses = { running: 'Its jobs may start', paused: 'Paused' }

function fieldsOf({ concurrency, limiter }: Partial<JobGroup> = {}) {
  return {
    concurrency: concurrency === undefined ? '' : `${concurrency || 0}`,
    max: limiter === undefined ? '' : `${limiter ? limiter.max : 0}`,
    duration: exact(limiter ? limiter.duration : 1_000),
  }
}

/** Without `group`, what the tenant has is unknown, and each field starts as unchanged. */
function GroupDialog({ queue, group }: { queue: string; group?: JobGroup }) {
  const before = fieldsOf(group)
  const save = async (form: FormData): Promise<string> => {
    const id = group?.id ?? textOf(form, 'id')
    const isSame = (name: keyof typeof before): boolean => textOf(form, name) === before[name]
    // A rate is written whole, and someone else may have changed its other field by now.
    const page = group && (await request<JobGroupPage>('GET', queueUrl(queue, '/groups', { id })))
    const now = fieldsOf(page?.items[0])
    const text = (name: keyof typeof before) => (isSame(name) ? now[name] : textOf(form, name))
    const limit = (name: keyof typeof before): number | false | null =>
      text(name) === '' ? null : Number(text(name)) || false
    const [status, max] = [textOf(form, 'status'), limit('max')]
    if (max === null && isSame('max') && !isSame('duration')) {
      throw new Error('A period needs a number of jobs.')
    }
    const rate: JobGroupRequest['limiter'] =
      typeof max === 'number' ? { max, duration: text('duration') } : max
    const changes: Omit<JobGroupRequest, 'id'> = {
      ...(status !== '' && { paused: status === 'paused' }),
      ...(!isSame('concurrency') && { concurrency: limit('concurrency') }),
      ...(!(isSame('max') && isSame('duration')) && { limiter: rate }),
    }
    if (Object.keys(changes).length === 0) return 'Nothing was changed'
    await change('POST', queueUrl(queue, '/groups'), { id, ...changes })
    return 'Saved the changes'
  }
  const field = (name: keyof typeof before) =>
    ({ type: 'number', name, defaultValue: before[name] }) as const
  const placeholder = group ? 'As the queue' : 'Unchanged'
  const limit = { min: 0, placeholder, hint: '0 means no limit.' }
  return (
    <Dialog
      title={group ? <Plain text={group.id} maxLength={80} /> : 'Set limits'}
      action="Save"
      onSubmit={save}
    >
      {group === undefined && <Input label="Id" name="id" required />}
      <Select label="Status" name="status" options={{ '': 'Unchanged', ...statuses }} />
      <Input label="Concurrency" {...limit} {...field('concurrency')} />
      <Input label="Jobs per period" {...limit} {...field('max')} />
      <Input label="Period" hint="Such as 1s or 5m." required {...field('duration')} type="text" />
    </Dialog>
  )
}
