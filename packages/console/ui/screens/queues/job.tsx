// The page of one job of a job store: its state, data, attempts, steps, flow, output and log.

import type { ComponentChildren, VNode } from 'preact'
import type { Attempt, JobDetail } from '../../../src/api/jobs.ts'
import { ChangeButton } from '../../components/change-button.tsx'
import { Card, Facts, PageHeader } from '../../components/layout.tsx'
import { Loaded } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { CodeBlock, Plain, TextLink } from '../../components/text.tsx'
import { queueUrl } from '../../lib/api.ts'
import { count, duration, firstLine, timestamp } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useApi } from '../../lib/use-api.ts'
import { FlowGraph } from './flow-graph.tsx'
import {
  ActionDialog,
  CancelDialog,
  RetryDialog,
  SignalDialog,
  UpdateDialog,
} from './job-dialogs.tsx'
import {
  attemptsOf,
  codeLine,
  DataBlock,
  ErrorBlock,
  isFailing,
  isFinished,
  jobHref,
  jobStates,
  StateBadge,
  Waits,
} from './job-parts.tsx'
import { AddedJobs } from './linked-jobs.tsx'
import { backoffText } from './settings.tsx'
import { StepTimeline } from './step-timeline.tsx'
import { EventLink } from './subscription.tsx'

export function JobScreen({ queue, id }: { queue: string; id: string }) {
  const detail = useApi<JobDetail>(queueUrl(queue, '/job', { id }))
  return (
    <>
      <PageHeader title={id} parent="Queues" within={queue}>
        {detail.data && <Actions queue={queue} job={detail.data} />}
      </PageHeader>
      <Loaded from={detail}>
        {job => (
          <>
            <div class="columns">
              <Card>
                <div class="card-body">
                  <Facts facts={factsOf(queue, job)} />
                </div>
              </Card>
              <Card isPadded>
                <DataBlock title="Payload" data={job.data} problem={job.dataError} />
                <DataBlock title="Headers" data={job.headers} />
                <DataBlock title="Progress" data={job.progress} />
                <DataBlock title="Result" data={job.result} />
                <DataBlock title="BullMQ options" data={job.bullmq?.options ?? null} />
              </Card>
            </div>
            {isFailing(job) && (
              <Card>
                <div class="card-body">
                  <ErrorBlock {...job} />
                </div>
              </Card>
            )}
            {(job.flow !== null || job.bullmq?.isInFlow) && <FlowGraph queue={queue} id={id} />}
            <AddedJobs {...job} />
            {job.steps.length > 0 && <StepTimeline job={job} />}
            {job.attempts.length > 0 && <Attempts attempts={job.attempts} />}
            {job.output.parts.length > 0 && <Output {...job.output} />}
            {job.log.length > 0 && <Log log={job.log} />}
          </>
        )}
      </Loaded>
    </>
  )
}

function Actions(props: { queue: string; job: JobDetail }) {
  const { job } = props
  const isBullmq = job.bullmq !== undefined
  const hasSteps = job.steps.length > 0 || job.undo !== undefined
  const hasChildren = job.steps.some(({ kind }) => kind === 'invoke')
  const button = (label: string, dialog: VNode, look = '') => (
    <ChangeButton look={look} dialog={dialog}>
      {label}
    </ChangeButton>
  )
  return (
    <>
      {(isFinished(job) || job.held) &&
        button(
          'Retry',
          hasSteps ? <RetryDialog {...props} /> : <ActionDialog {...props} action="retry" />,
        )}
      {job.state === 'delayed' && button('Promote', <ActionDialog {...props} action="promote" />)}
      {!isFinished(job) && !isBullmq && button('Signal', <SignalDialog {...props} />)}
      {button('Update', <UpdateDialog {...props} />)}
      {!isFinished(job) &&
        button(
          'Cancel job',
          <CancelDialog {...props} isStore isBullmq={isBullmq} hasChildren={hasChildren} />,
          'danger',
        )}
      {job.state !== 'active' &&
        button('Remove', <ActionDialog {...props} action="remove" />, 'danger')}
    </>
  )
}

function factsOf(queue: string, job: JobDetail): (readonly [string, ComponentChildren])[] {
  const { state, group, worker, parent, options, startedAt, failureOf } = job
  const time = jobStates[state].time
  const tooNew = job.heldBy === 'version' ? ', which is above that of all workers' : ''
  const facts: Record<string, ComponentChildren> = {
    State: <StateBadge state={state} />,
    Undo: job.undo !== undefined && <Undo {...job.undo} />,
    'Waits for': state === 'suspended' && <Waits job={job} />,
    'Put off because': job.isPutOff === true && 'its handler has thrown a DelayedError',
    'Held because': job.unhandled
      ? 'no worker has a handler for its name. Deploy one that has, or remove the job.'
      : job.heldBy === 'quorum' &&
        'it may have killed an instance. It waits for one that the cluster can lose.',
    'Held in replay': job.held !== undefined && (
      <Plain text={`${job.held.cause}. ${job.held.remedy}`} maxLength={2_000} />
    ),
    Name: <Plain text={job.name} />,
    'Calls onFailure for': failureOf !== undefined && (
      <TextLink href={jobHref({ queue, id: failureOf })} text={failureOf} />
    ),
    Offset: job.event !== undefined && <EventLink {...job.event} />,
    'Tenant or key': group !== null && (
      <TextLink href={href(['queues', queue], { group })} text={group} />
    ),
    Version: job.version !== undefined && `${job.version}${job.minWorkerVersion ? '' : tooNew}`,
    'Lowest worker version':
      job.minWorkerVersion !== undefined && `${job.minWorkerVersion}${tooNew}`,
    Worker: worker !== null && <Plain text={worker} />,
    'Added at': timestamp(job.addedAt),
    'Started at': startedAt !== null && timestamp(startedAt),
    [time]: timestamp(job.time),
    Attempts: count(attemptsOf(job, !!job.bullmq)),
    'Attempts allowed': options.attempts !== undefined && count(options.attempts),
    Priority: count(job.priority),
    'Back-off': options.backoff !== undefined && backoffText(options.backoff),
    Timeout: options.timeout !== undefined && duration(options.timeout),
    [job.bullmq ? 'Parent' : 'Invoked by']: parent !== null && (
      <a href={jobHref(parent)}>
        <Plain text={parent.id} /> in <Plain text={parent.queue} />
      </a>
    ),
  }
  return Object.entries(facts).filter(([, value]) => value !== false)
}

const undoTexts: Readonly<Record<string, string>> = {
  pending: 'not undone yet',
  done: 'undone',
  failed: 'could not be undone',
  skipped: 'skipped',
}

function Undo({ state, cause, steps = [] }: NonNullable<JobDetail['undo']>) {
  return (
    <>
      <strong>{state}</strong>; it began because the job{' '}
      {cause === 'failed' ? 'failed' : 'was cancelled'}
      <ul class="plain-list">
        {steps.map(step => (
          <li key={step.name}>
            <Plain text={step.name} maxLength={80} />: {undoTexts[step.state]}
          </li>
        ))}
      </ul>
    </>
  )
}

const attemptColumns: readonly Column<Attempt>[] = [
  { title: 'Started at', look: 'nowrap', cell: ({ startedAt }) => timestamp(startedAt) },
  { title: 'Duration', look: 'number', cell: each => duration(each.endedAt - each.startedAt) },
  { title: 'Worker', look: 'clip', cell: ({ worker }) => <Plain text={worker} /> },
  { title: 'Error', look: 'fill', cell: ({ error }) => codeLine(firstLine(error)) },
]

function Attempts({ attempts }: { attempts: readonly Attempt[] }) {
  return (
    <Card title="Failed attempts">
      <Table
        label="Failed attempts"
        columns={attemptColumns}
        rows={attempts.toReversed()}
        rowKey={attempt => `attempt ${attempts.indexOf(attempt) + 1}`}
        detail={attempt => <ErrorBlock {...attempt} />}
      />
    </Card>
  )
}

function Output({ parts, isTruncated }: JobDetail['output']) {
  return (
    <Card title="Output" isPadded>
      {parts.map(({ attempt, step, text }) => (
        <div class="payload" key={`${attempt} ${step}`}>
          <h3>
            <Plain text={`Attempt ${attempt}${step === null ? '' : `, step ${step}`}`} />
          </h3>
          <CodeBlock label={`Output of attempt ${attempt}`} text={text} />
        </div>
      ))}
      {isTruncated && <p class="muted small">The output is too long to show in full.</p>}
    </Card>
  )
}

function Log({ log }: { log: JobDetail['log'] }) {
  // Further lines of an entry are indented, so that they cannot pass for entries.
  const lines = log.map(({ at, text }) => `${timestamp(at)}  ${text.replaceAll('\n', '\n    ')}`)
  return (
    <Card title="Log">
      <div class="card-body">
        <CodeBlock label="Log lines" text={lines.join('\n')} />
      </div>
    </Card>
  )
}
