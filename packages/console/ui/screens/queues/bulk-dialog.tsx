// Changes or exports the jobs that a list shows: first their count, and then the progress.

import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type {
  BulkAction,
  BulkRequest,
  BulkResponse,
  JobCount,
  JobFilter,
} from '../../../src/api/bulk-jobs.ts'
import type { StoredJobState } from '../../../src/api/queues.ts'
import { Button } from '../../components/button.tsx'
import { Dialog, stayOpen } from '../../components/dialog.tsx'
import { Facts } from '../../components/layout.tsx'
import { ErrorNotice, Notice } from '../../components/states.tsx'
import { Plain } from '../../components/text.tsx'
import { showToast } from '../../components/toast.tsx'
import { ApiError, asError, queueUrl, request, revision, withKey } from '../../lib/api.ts'
import { count, plural } from '../../lib/format.ts'
import type { Resource } from '../../lib/use-api.ts'
import { Dependents, MatchedErrors } from './bulk-preview.tsx'
import { filterQuery, useJobCount } from './job-count.ts'
import { isJobState, jobStates } from './job-parts.tsx'
import { OrderNotice } from './subscription.tsx'

/** The jobs that a list shows, or those that are selected in it. */
export interface Shown {
  readonly queue: string
  /** Undefined for all states. */
  readonly state: StoredJobState | undefined
  readonly filter: JobFilter
  /** The filter in words. */
  readonly facts: readonly (readonly [string, string])[]
  readonly isBullmq: boolean
}

const allStates = Object.keys(jobStates).filter(isJobState)
const unfinished = ['waiting', 'active', 'delayed', 'blocked', 'suspended'] as const

interface ActionLook {
  readonly verb: string
  readonly done: string
  readonly effect: string
  readonly states: readonly StoredJobState[]
}

export const bulkActions: Readonly<Record<BulkAction, ActionLook>> = {
  retry: {
    verb: 'Retry',
    done: 'Retried',
    effect: 'Each job runs again, with all its attempts.',
    states: ['completed', 'dead', 'cancelled'],
  },
  promote: {
    verb: 'Promote',
    done: 'Promoted',
    effect: 'Each job becomes due now.',
    states: ['delayed'],
  },
  cancel: {
    verb: 'Cancel',
    done: 'Cancelled',
    effect: 'A cancelled job does not run. If it has started, its worker is asked to stop.',
    states: unfinished,
  },
  remove: {
    verb: 'Remove',
    done: 'Removed',
    effect: 'Each job is deleted, which cannot be undone. Running jobs stay.',
    states: allStates.filter(state => state !== 'active'),
  },
}

const bullmqCancelEffect =
  'Each job fails at once. If it has started, its processor is not stopped.'

export function BulkDialog({ shown, action }: { shown: Shown; action: BulkAction }) {
  const { queue, state, filter } = shown
  const { verb, done, effect, states: possible } = bulkActions[action]
  // A selected job is cancelled even if it has started since it was listed.
  const states = state === undefined || (filter.refs && action === 'cancel') ? possible : [state]
  const isDestructive = action === 'remove' || action === 'cancel'
  const byError = isDestructive || shown.facts.length > 0
  const counted = useJobCount(queue, states, filter, { byError })
  const { total = 0, snapshot = '', cursor } = counted.data ?? {}
  const { progress, run, stop } = useBulk(queue, { ...filter, action, states, snapshot })
  const isCounted = cursor === null
  const submit = async (): Promise<string | typeof stayOpen> => {
    const { isOpen, ...end } = await run()
    if (end.cursor === null && end.failed === 0 && end.done >= total) {
      return `${done} ${plural(end.done, 'job')}`
    }
    if (!isOpen) showToast(`${done} ${count(end.done)} of ${plural(total, 'job')}`, 'bad')
    return stayOpen
  }
  const isLeft = progress?.cursor !== null
  const label = isCounted ? `${verb} ${plural(total, 'job')}` : verb
  return (
    <Dialog
      title={`${verb} ${subjectOf(shown)}?`}
      action={progress && !progress.isRunning && isLeft ? 'Continue' : label}
      dismiss="Close"
      isDestructive={isDestructive}
      canSubmit={isCounted && total > 0 && isLeft}
      onSubmit={submit}
    >
      <Scope shown={shown} counted={counted}>
        {action === 'cancel' && shown.isBullmq ? bullmqCancelEffect : effect} Jobs that arrive from
        now on are not affected.
      </Scope>
      {action === 'retry' && <OrderNotice queue={queue} />}
      {isDestructive && <Dependents needed={counted.data?.needed} />}
      {progress && <Progress {...progress} total={total} doneLabel={done} onStop={stop} />}
    </Dialog>
  )
}

export function ExportDialog({ shown }: { shown: Shown }) {
  const { queue, state, filter } = shown
  const counted = useJobCount(queue, state === undefined ? allStates : [state], filter)
  const { total = 0, snapshot, cursor } = counted.data ?? {}
  const download = (): undefined => {
    const link = document.createElement('a')
    link.href = withKey(queueUrl(queue, '/export', { ...filterQuery(filter), state, snapshot }))
    link.download = ''
    link.click()
  }
  return (
    <Dialog
      title={`Export ${subjectOf(shown)}?`}
      action={cursor === null ? `Export ${plural(total, 'job')}` : 'Export'}
      dismiss="Close"
      canSubmit={cursor === null && total > 0}
      onSubmit={download}
    >
      <Scope shown={shown} counted={counted}>
        The file has a line of JSON for each job, with its payload and its error.
      </Scope>
    </Dialog>
  )
}

function subjectOf({ state, filter, facts }: Shown): string {
  if (filter.refs) return filter.refs.length === 1 ? 'this job' : 'the selected jobs'
  const jobs = state === undefined ? 'jobs' : `${state} jobs`
  return facts.length > 0 ? `the ${jobs} that match` : `all ${jobs} of the queue`
}

interface ScopeProps {
  shown: Shown
  counted: Resource<JobCount>
  children: ComponentChildren
}

function Scope({ shown, counted: { data, error, reload }, children }: ScopeProps) {
  const { queue, state, filter, facts } = shown
  const parts = allStates.flatMap(each => {
    const jobs = data?.counts[each]
    return jobs ? `${count(jobs)}\u00a0${each}` : []
  })
  const complete = parts.join(', ') || 'None'
  const jobs = data?.cursor === null ? complete : `Counting: ${count(data?.total ?? 0)} so far`
  const named = [['Queue', queue] as const, ...facts].map(
    ([label, text]) => [label, <Plain key={label} text={text} maxLength={300} />] as const,
  )
  return (
    <>
      {facts.length === 0 && filter.refs === undefined && (
        <Notice tone="warn">
          No filter is set, so this applies to the whole queue: its {state} jobs of every tenant and
          name.
        </Notice>
      )}
      <Facts
        facts={[
          ...named,
          [
            'Jobs',
            <strong key="jobs" role="status">
              {jobs}
            </strong>,
          ],
        ]}
      />
      <MatchedErrors errors={data?.errors ?? []} />
      {error && <ErrorNotice error={error} onRetry={reload} />}
      <p>{children}</p>
    </>
  )
}

interface Bulk extends Pick<BulkResponse, 'done' | 'failed' | 'reason'> {
  /** Null at the end. */
  readonly cursor: string | null | undefined
  readonly isRunning: boolean
  /** Whether a request has failed, so that it may have changed jobs which are not counted. */
  readonly isUncertain: boolean
  readonly error?: Error | undefined
}

const start = { done: 0, failed: 0, reason: null, cursor: undefined, isUncertain: false }

/** The page sends one request after another, so closing the dialog stops the work. */
function useBulk(queue: string, body: BulkRequest) {
  const [progress, setProgress] = useState<Bulk | undefined>(undefined)
  const control = useRef({ isStopped: false, isOpen: true }).current
  useEffect(() => () => void Object.assign(control, { isStopped: true, isOpen: false }), [])
  const step = async (before: Bulk): Promise<Bulk> => {
    const sent = { body: { ...body, cursor: before.cursor } }
    try {
      const part = await request<BulkResponse>('POST', queueUrl(queue, '/bulk'), sent)
      const { reason, cursor, interruption } = part
      const [done, failed] = [before.done + part.done, before.failed + part.failed]
      const error = interruption ? new ApiError(interruption.code, interruption.message) : undefined
      return { ...before, done, failed, reason: before.reason ?? reason, cursor, error }
    } catch (caught) {
      return { ...before, error: asError(caught) }
    }
  }
  const run = async (): Promise<Bulk & { isOpen: boolean }> => {
    control.isStopped = false
    let now: Bulk = { ...(progress ?? start), isRunning: true, error: undefined }
    while (now.cursor !== null && now.error === undefined && !control.isStopped) {
      setProgress(now)
      now = await step(now)
    }
    const isDenied = now.error instanceof ApiError && /AUTHORIZ|READ_ONLY/.test(now.error.code)
    const isUncertain = now.isUncertain || (now.error !== undefined && !isDenied)
    now = { ...now, isRunning: false, isUncertain }
    setProgress(now)
    revision.set(revision.value + 1)
    return { ...now, isOpen: control.isOpen }
  }
  const stop = (): void => {
    control.isStopped = true
  }
  return { progress, run, stop }
}

function Progress(props: Bulk & { total: number; doneLabel: string; onStop: () => void }) {
  const { done, failed, reason, cursor, isRunning, error, total } = props
  const rest = Math.max(0, total - done - failed)
  const isEnded = cursor === null
  return (
    <section class="stack" aria-label="Progress">
      <div class="row">
        <progress max={total} value={isEnded ? total : done + failed} />
        {isRunning && (
          <Button look="compact" onClick={props.onStop}>
            Stop
          </Button>
        )}
      </div>
      <p role="status">
        {!isRunning && !isEnded && <strong>Stopped. </strong>}
        {props.doneLabel} {count(done)}, failed {count(failed)}, {isEnded ? 'skipped' : 'left'}{' '}
        {count(rest)}.
      </p>
      {isEnded && rest > 0 && (
        <p class="muted small">
          A job is skipped if its state has changed since the count, or if it is the next one of a
          BullMQ scheduler.
        </p>
      )}
      {reason !== null && (
        <Notice tone="warn">
          The first failure: <Plain text={reason} maxLength={500} />
        </Notice>
      )}
      {error && <ErrorNotice error={error} />}
      {props.isUncertain && (
        <p class="muted small">The request that failed may have changed further jobs.</p>
      )}
    </section>
  )
}
