// The durable steps of a job, each with a bar that shows when it ran or waited.

import type { JobDetail, Step } from '../../../src/api/jobs.ts'
import { Card, type Tone } from '../../components/layout.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { Plain } from '../../components/text.tsx'
import { dash, dateTime, duration, timestamp } from '../../lib/format.ts'
import { codeLine, DataBlock, ErrorBlock, isFinished, jobHref } from './job-parts.tsx'

const kinds = { run: 'run', sleep: 'sleep', event: 'waitForEvent', invoke: 'invoke' }

export function StepTimeline({ job }: { job: JobDetail }) {
  const { steps } = job
  const nowMs = isFinished(job) ? job.time : Date.now()
  const endOf = (step: Step): number => Math.max(step.startedAt, step.endedAt ?? nowMs)
  const startMs = Math.min(...steps.map(({ startedAt }) => startedAt))
  const spanMs = Math.max(1, Math.max(...steps.map(endOf)) - startMs)
  const share = (ms: number): string => `${(100 * ms) / spanMs}%`
  const columns: readonly Column<Step>[] = [
    { title: 'Name', look: 'clip', cell: ({ name }) => <Plain text={name} /> },
    { title: 'Kind', look: 'mono muted', cell: ({ kind }) => kinds[kind] },
    {
      title: 'Timeline',
      look: 'timeline',
      cell: step => (
        <span class={`span ${toneOf(step)}`} title={`Started at ${timestamp(step.startedAt)}`}>
          <i
            style={{
              left: share(step.startedAt - startMs),
              width: share(endOf(step) - step.startedAt),
            }}
          />
        </span>
      ),
    },
    { title: 'Duration', look: 'number', cell: step => duration(endOf(step) - step.startedAt) },
    { title: 'Attempts', look: 'number', cell: attemptsText },
    { title: 'Outcome', look: 'fill', cell: step => <Outcome step={step} job={job} /> },
  ]
  return (
    <Card title="Steps" aside={<span class="muted small">From {timestamp(startMs)}</span>}>
      <Table
        label="Steps"
        columns={columns}
        rows={steps}
        rowKey={step => `step ${steps.indexOf(step)} ${step.name}`}
        detail={step => (
          <div class="stack">
            <p class="muted">Started at {timestamp(step.startedAt)}</p>
            <ErrorBlock error={step.error ?? null} stack={step.stack} />
            {step.errors?.map(({ at, error }, i) => (
              <p key={i} class="muted">
                Failed at {timestamp(at)}: <Plain text={error} />
              </p>
            ))}
            <DataBlock title="Value" data={step.value} />
          </div>
        )}
      />
    </Card>
  )
}

function attemptsText({ kind, attempts, errors }: Step): string {
  return kind === 'run' ? `${attempts}${errors?.length === 10 ? '+' : ''}` : dash
}

function toneOf({ error, endedAt, kind }: Step): Tone {
  if (error !== undefined) return 'bad'
  if (endedAt === undefined) return 'warn'
  return kind === 'run' ? 'info' : 'neutral'
}

function Outcome({ step, job }: { step: Step; job: JobDetail }) {
  const { child, endedAt, until, error, value, kind, retryAt } = step
  const end = until ?? retryAt
  const waiting = `${step.isPutOff ? 'Put off' : 'Waiting'}${end ? ` until ${dateTime(end)}` : ''}`
  const unfinished = isFinished(job) ? 'Not finished' : waiting
  // A date would leave no room for the error.
  const next =
    retryAt === undefined || isFinished(job)
      ? ''
      : `, retry in ${duration(Math.max(0, retryAt - Date.now()))}`
  const failing = (
    <>
      Failed{next}: {codeLine(error ?? null)}
    </>
  )
  const isLate = until !== undefined && (endedAt ?? 0) >= until
  const ended =
    kind === 'event' && value === null && isLate ? 'Timed out' : codeLine(value?.text || null)
  return (
    <>
      {child !== undefined && (
        <>
          <a href={jobHref(child)}>
            Job in <Plain text={child.queue} maxLength={40} />
          </a>
          {': '}
        </>
      )}
      {error !== undefined ? failing : endedAt === undefined ? unfinished : ended}
    </>
  )
}
