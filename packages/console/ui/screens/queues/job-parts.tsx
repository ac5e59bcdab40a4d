// The parts that show a job in lists and on its page.

import type { JobLink, ListedJob } from '../../../src/api/jobs.ts'
import type { JobData, StoredJobState } from '../../../src/api/queues.ts'
import { shownValue } from '../../../src/api/shown-value.ts'
import { CopyButton } from '../../components/copy-button.tsx'
import { Badge, type Tone } from '../../components/layout.tsx'
import { CodeBlock, Plain, RowProblem } from '../../components/text.tsx'
import { age, bytes, dash, dateTime, firstLine } from '../../lib/format.ts'
import { indentJson } from '../../lib/payload-text.ts'
import { href } from '../../lib/route.ts'

interface StateLook {
  readonly label: string
  readonly tone: Tone
  /** What the time of a job in this state means. */
  readonly time: string
}

export const jobStates: Readonly<Record<StoredJobState, StateLook>> = {
  waiting: { label: 'Waiting', tone: 'neutral', time: 'Due since' },
  active: { label: 'Active', tone: 'info', time: 'Started at' },
  delayed: { label: 'Delayed', tone: 'warn', time: 'Due at' },
  blocked: { label: 'Blocked', tone: 'warn', time: 'Added at' },
  suspended: { label: 'Suspended', tone: 'warn', time: 'Waiting since' },
  completed: { label: 'Completed', tone: 'good', time: 'Completed at' },
  dead: { label: 'Dead', tone: 'bad', time: 'Failed at' },
  cancelled: { label: 'Cancelled', tone: 'neutral', time: 'Cancelled at' },
}

export function isJobState(text: string | null): text is StoredJobState {
  return text !== null && Object.hasOwn(jobStates, text)
}

export function isFinished({ state }: ListedJob): boolean {
  return state === 'completed' || state === 'dead' || state === 'cancelled'
}

/** A job keeps its last error after it has got past the step that failed, or was retried. */
export function isFailing(job: ListedJob): boolean {
  return job.error !== null && (isFinished(job) || job.attemptsMade > 0)
}

/**
 * `attemptsMade` counts the failed attempts, and only in BullMQ also the successful one. It starts
 * again with each step that succeeds.
 */
export function attemptsOf(job: ListedJob, isBullmq = false): number {
  const { state, attemptsMade, stepAttempts } = job
  const isUnderWay = state === 'active' || state === 'suspended'
  const own = attemptsMade + Number(isUnderWay || (state === 'completed' && !isBullmq))
  return Math.max(own, stepAttempts)
}

const waitTexts = { sleep: 'sleep', event: 'event', invoke: 'child', run: 'retry of' }

/** The steps that a suspended job waits for. */
export function Waits({ job: { waitsFor = [] } }: { job: ListedJob }) {
  if (waitsFor.length === 0) return <>{dash}</>
  return (
    <>
      {waitsFor.map(
        ({ name, kind, startedAt, retryAt, until = retryAt, child, error, isPutOff }) => (
          <div key={name}>
            <Badge tone="neutral">{isPutOff ? 'put off' : waitTexts[kind]}</Badge>{' '}
            {child ? <a href={jobHref(child)}>{codeLine(name)}</a> : codeLine(name)}{' '}
            <span class="muted small">
              began {age(startedAt)} ago
              {until !== undefined && `, until ${dateTime(until)}`}
              {error !== undefined && <Plain text={`: ${firstLine(error)}`} maxLength={120} />}
            </span>
          </div>
        ),
      )}
    </>
  )
}

export function StateBadge({ state }: { state: StoredJobState }) {
  return <Badge tone={jobStates[state].tone}>{state}</Badge>
}

export function jobHref({ queue, id }: JobLink): string {
  return href(['queues', queue, 'jobs', id])
}

export function codeLine(text: string | null | undefined) {
  return (
    <code>
      {text === null || text === undefined ? (
        dash
      ) : (
        <Plain text={shownValue(text).text} maxLength={200} />
      )}
    </code>
  )
}

export function ErrorBlock(props: { error: string | null; stack?: string | null | undefined }) {
  const { error, stack } = props
  if (error === null) return null
  return (
    <div class="payload">
      <h3>Error</h3>
      <CodeBlock label="Error" text={error} />
      {stack && (
        <>
          <h3>Stack trace and causes</h3>
          <CodeBlock label="Stack trace" text={stack} />
        </>
      )}
    </div>
  )
}

interface DataProps {
  title: string
  data: JobData | null
  /** Why the data is missing. */
  problem?: string | null
}

export function DataBlock({ title, data, problem = null }: DataProps) {
  if (data === null && problem === null) return null
  const { text, types } = shownValue(data?.text ?? '')
  return (
    <div class="payload">
      <div class="row">
        <h3>{title}</h3>
        {data !== null && (
          <>
            <span class="muted small">
              {bytes(data.bytes)}
              {data.encoding === 'base64' && ', shown in base64'}
            </span>
            <span class="push">
              {data.isTruncated ? (
                <Badge tone="warn">truncated</Badge>
              ) : (
                <CopyButton text={data.text} what={title.toLowerCase()} />
              )}
            </span>
          </>
        )}
      </div>
      {data !== null && (
        <CodeBlock label={title} text={indentJson(text)} isJson={/^[[{]/.test(text)} />
      )}
      {types && (
        <span class="muted small">
          <Plain text={types} />
        </span>
      )}
      <RowProblem error={problem} />
    </div>
  )
}
