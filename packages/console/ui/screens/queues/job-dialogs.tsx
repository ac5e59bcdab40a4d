// The dialogs that change one job, or pause a queue.

import { useState } from 'preact/hooks'
import type { JobDetail, JobRequest, PauseRequest } from '../../../src/api/jobs.ts'
import type { CancelRequest, QueueDetail } from '../../../src/api/queues.ts'
import { Dialog } from '../../components/dialog.tsx'
import { Checkbox, Input, TextArea } from '../../components/fields.tsx'
import { Notice } from '../../components/states.tsx'
import { Plain, Strong } from '../../components/text.tsx'
import { change, queueUrl, request } from '../../lib/api.ts'
import { exact, localTimeNear, textOf } from '../../lib/form-values.ts'
import { count, dateTime } from '../../lib/format.ts'
import { isJson } from '../../lib/payload-text.ts'
import { href } from '../../lib/route.ts'
import { navigate } from '../../lib/router.ts'
import { OrderNotice } from './subscription.tsx'

interface Named {
  readonly id: string
  readonly name: string
}

interface JobProps<Job = Named> {
  queue: string
  job: Job
}

function changeJob(queue: string, body: JobRequest): Promise<unknown> {
  return change('POST', queueUrl(queue, '/job'), body)
}

export function CancelDialog(
  props: JobProps & { isStore?: boolean; isBullmq?: boolean; hasChildren?: boolean },
) {
  const { queue, job, isStore, isBullmq, hasChildren } = props
  const [children, setChildren] = useState(false)
  const cancel = async (): Promise<string> => {
    if (isStore) {
      await changeJob(queue, { id: job.id, action: 'cancel', children })
      return 'Cancelled the job'
    }
    await change('POST', queueUrl(queue, '/cancel'), { ids: [job.id] } satisfies CancelRequest)
    return 'Requested the cancellation. The job is listed until a worker drops it.'
  }
  return (
    <Dialog
      title="Cancel this job?"
      action="Cancel job"
      dismiss="Keep job"
      isDestructive
      onSubmit={cancel}
    >
      <p>
        <JobName job={job} />{' '}
        {isBullmq
          ? 'fails at once. If it has already started, its processor is not stopped.'
          : 'will not run. If it has already started, the worker is asked to stop.'}
      </p>
      {hasChildren && (
        <Checkbox
          label="Also cancel the jobs that it has invoked, and theirs"
          checked={children}
          onChange={setChildren}
        />
      )}
    </Dialog>
  )
}

const jobActions = {
  retry: { verb: 'Retry', done: 'Retried', text: 'runs again, with all its attempts.' },
  promote: { verb: 'Promote', done: 'Promoted', text: 'becomes due now.' },
  remove: { verb: 'Remove', done: 'Removed', text: 'is deleted, with its log and its result.' },
}

export function ActionDialog({
  queue,
  job,
  action,
}: JobProps & { action: keyof typeof jobActions }) {
  const { verb, done, text } = jobActions[action]
  const act = async (): Promise<string> => {
    const body: JobRequest = { id: job.id, action }
    if (action === 'remove') {
      // Leave the job's page before it is reloaded.
      await request('POST', queueUrl(queue, '/job'), { body })
      navigate(href(['queues', queue]))
    } else await changeJob(queue, body)
    return `${done} the job`
  }
  return (
    <Dialog
      title={`${verb} this job?`}
      action={verb}
      isDestructive={action === 'remove'}
      onSubmit={act}
    >
      <p>
        <JobName job={job} /> {text}
      </p>
      {action === 'retry' && <OrderNotice queue={queue} />}
    </Dialog>
  )
}

/** For a job with steps. */
export function RetryDialog({ queue, job }: JobProps<JobDetail>) {
  const [force, setForce] = useState(false)
  const isUndo = job.undo?.state === (job.held ? 'running' : 'failed')
  const retry = async (form: FormData): Promise<string> => {
    const from = `${form.get('from') ?? ''}` || undefined
    await changeJob(queue, { id: job.id, action: 'retry', from, force })
    return isUndo ? 'Retried the undo' : 'Retried the job'
  }
  const forced = isUndo
    ? 'Skip the undo that has failed'
    : 'Go on even if a step has followed the failure'
  return (
    <Dialog title={isUndo ? 'Retry the undo?' : 'Retry this job?'} action="Retry" onSubmit={retry}>
      <p>
        <JobName job={job} /> {isUndo ? 'goes on undoing its steps.' : jobActions.retry.text}
      </p>
      {!isUndo && <OrderNotice queue={queue} />}
      {!isUndo && !job.held && (
        <Input
          name="from"
          label="From step"
          hint="Optional. This step and the later ones run again."
        />
      )}
      {(job.state === 'dead' || isUndo) && (
        <Checkbox label={forced} checked={force} onChange={setForce} />
      )}
    </Dialog>
  )
}

export function UpdateDialog({ queue, job }: JobProps<JobDetail>) {
  const { id, data, state, options } = job
  const isEditable = data !== null && !data.isTruncated && data.encoding === 'utf8'
  const before = {
    // A text area has only line feeds.
    data: isEditable ? data.text.replace(/\r\n?/g, '\n') : '',
    priority: `${job.priority}`,
    attempts: `${options.attempts ?? ''}`,
    timeout: exact(options.timeout),
    runAt: state === 'delayed' ? dateTime(job.time).replace(' ', 'T') : '',
  }
  const update = async (form: FormData): Promise<string> => {
    const text = (name: keyof typeof before): string => `${form.get(name) ?? before[name]}`
    const changed = (name: keyof typeof before, parse: (text: string) => number = Number) =>
      text(name) === '' || parse(text(name)) === parse(before[name] || 'NaN')
        ? undefined
        : parse(text(name))
    const payload = text('data') === before.data ? undefined : text('data')
    if (payload !== undefined && isJson(before.data) && !isJson(payload)) {
      throw new Error('The payload was JSON, and the new one is not valid JSON.')
    }
    const changes = {
      data: payload,
      priority: changed('priority'),
      attempts: changed('attempts'),
      timeout: text('timeout') === before.timeout ? undefined : text('timeout'),
      runAt: changed('runAt', text => localTimeNear(text, job.time)),
    }
    if (Object.values(changes).every(value => value === undefined)) return 'Nothing was changed'
    await changeJob(queue, { id, action: 'update', ...changes })
    return 'Updated the job'
  }
  // An update can replace an option, but not remove it.
  const field = (name: keyof typeof before) =>
    ({ name, defaultValue: before[name], required: before[name] !== '' }) as const
  const number = (name: keyof typeof before) => ({ type: 'number', ...field(name) }) as const
  return (
    <Dialog title="Update job" action="Update" isWide onSubmit={update}>
      {isEditable ? (
        <TextArea label="Payload" name="data" rows={6} defaultValue={before.data} />
      ) : (
        <p class="muted">The payload is not text, or too long to edit here.</p>
      )}
      <Input label="Priority" hint="A lower number runs first." {...number('priority')} />
      {job.bullmq === undefined && (
        <>
          <Input label="Attempts" placeholder="As the queue" min={1} {...number('attempts')} />
          <Input
            label="Timeout"
            placeholder="As the worker"
            hint="Such as 30s or 5m."
            {...field('timeout')}
          />
        </>
      )}
      {(state === 'waiting' || state === 'delayed') && (
        <Input label="Due at" type="datetime-local" step={1} {...field('runAt')} />
      )}
    </Dialog>
  )
}

export function SignalDialog({ queue, job }: JobProps<JobDetail>) {
  const awaited = job.steps.find(({ kind, endedAt }) => kind === 'event' && endedAt === undefined)
  const [isBare, setBare] = useState(false)
  const signal = async (form: FormData): Promise<string> => {
    const [name, value] = [textOf(form, 'name'), textOf(form, 'value').trim() || undefined]
    // Only the workers know the signal's schema, and a job takes each signal once.
    if (value === undefined && !isBare) throw new Error('Enter a value, or send it without one.')
    await changeJob(queue, { id: job.id, action: 'signal', name, value })
    return 'Sent the signal'
  }
  return (
    <Dialog title="Send a signal" action="Send" onSubmit={signal}>
      <Input
        label="Name"
        name="name"
        hint="As in step.waitForEvent(name)."
        required
        defaultValue={awaited?.event ?? awaited?.events?.[0] ?? awaited?.name ?? ''}
      />
      <TextArea
        label="Value"
        name="value"
        rows={4}
        hint="JSON. If the signal has a schema that rejects it, the job is held."
        disabled={isBare}
      />
      <Checkbox label="Send it without a value" checked={isBare} onChange={setBare} />
    </Dialog>
  )
}

export function PauseDialog({ queue, isPaused }: { queue: QueueDetail; isPaused: boolean }) {
  const { name, counts } = queue
  const verb = isPaused ? 'Pause' : 'Resume'
  const submit = async (): Promise<string> => {
    await change('POST', queueUrl(name, '/pause'), { isPaused } satisfies PauseRequest)
    return `${verb}d the queue`
  }
  return (
    <Dialog title={`${verb} the whole queue?`} action={verb} onSubmit={submit}>
      <Notice tone="warn">
        This applies to the jobs of every tenant and name, whatever the list shows.
      </Notice>
      <PauseEffect isPaused={isPaused} waiting={counts?.waiting} active={counts?.active} />
    </Dialog>
  )
}

export function PauseEffect(
  props: { isPaused: boolean } & Record<'waiting' | 'active', number | undefined>,
) {
  const { isPaused, waiting, active } = props
  return (
    <p>
      <strong>
        {count(waiting)} waiting, {count(active)} running.
      </strong>{' '}
      {isPaused
        ? 'No job starts until the pause ends. Running jobs continue.'
        : 'The workers start jobs again.'}
    </p>
  )
}

function JobName({ job: { id, name } }: { job: Named }) {
  return (
    <>
      <Strong text={name} maxLength={80} /> (<Plain text={id} maxLength={80} />)
    </>
  )
}
