// Prints the jobs, flows and tenants of a job store. Their texts come from any client,
// so they are printed only through output.ts, which escapes control characters.

import type { Buffer } from 'node:buffer'
import type { GroupInfo, JobDetails, JobInfo, JobPage, StepInfo } from '@klamm/client'
import { exactJson } from '@klamm/client/internal'
import { type FlowJob, timeOfState } from '@klamm/inspect'
import { holdText } from '@klamm/protocol/job-holds'
import { encoded } from '../../consume/record-format.ts'
import type { GlobalOptions } from '../../options.ts'
import {
  type Column,
  isHumanReadable,
  printFields,
  printJson,
  printRows,
  printStatus,
  write,
} from '../../output.ts'
import {
  backoffText,
  firstLine,
  limiterText,
  printStack,
  shortened,
  timeText,
} from './queue-output.ts'

type RawJob = JobInfo<Buffer, Buffer>

function withText<Job extends RawJob>(job: Job) {
  const [data, dataEncoding] = encoded(job.data ?? null)
  const [result, resultEncoding] = encoded(job.result ?? null)
  return { ...job, data, dataEncoding, result, resultEncoding }
}

export function payloadText(bytes: Buffer | undefined): string | undefined {
  const [text, encoding] = encoded(bytes ?? null)
  return text === null ? undefined : `${encoding ? 'base64:' : ''}${text}`
}

/** A job keeps its last error after it has got past the step that failed, or was retried. */
function currentError({ error, finishedAt, attemptsMade }: RawJob): string | undefined {
  return finishedAt !== undefined || attemptsMade > 0 ? error : undefined
}

const waitKinds = { sleep: 'sleep', event: 'event', invoke: 'child', run: 'retry of' }

function waitsText({ waitsFor }: RawJob): string | undefined {
  return waitsFor
    ?.map(({ kind, name, retryAt, until = retryAt }) => {
      const end = until === undefined ? '' : ` until ${timeText(until)}`
      return `${waitKinds[kind]} ${shortened(name)}${end}`
    })
    .join(', ')
}

/** As in the console. `attemptsMade` counts the failed attempts, and in BullMQ also the last. */
export function attemptsOf(
  { state, attemptsMade }: Pick<RawJob, 'state' | 'attemptsMade'>,
  isBullmq: boolean,
): number {
  const isUnderWay = state === 'active' || state === 'suspended'
  return attemptsMade + Number(isUnderWay || (state === 'completed' && !isBullmq))
}

export function printJobPage(
  globals: GlobalOptions,
  { jobs, cursor }: JobPage<Buffer, Buffer>,
  showsStacks: boolean,
  isBullmq = false,
): void {
  if (!isHumanReadable(globals)) {
    printJson({ jobs: jobs.map(withText), cursor: cursor ?? null })
    return
  }
  const optional: Column<RawJob>[] = [
    { title: 'TENANT', cell: job => job.group && shortened(job.group) },
    { title: 'KEY', cell: job => job.key && shortened(job.key) },
    { title: 'VERSION', cell: job => job.version },
    {
      title: 'HELD BY',
      cell: job =>
        job.heldBy ??
        (job.unhandled
          ? 'no handler'
          : job.held && shortened(`replay ${job.held.step ?? ''}`.trim())),
    },
    { title: 'UNDO', cell: job => job.undo?.state },
    { title: 'WORKER', cell: job => job.worker },
    { title: 'WAITS FOR', cell: waitsText },
    { title: 'ERROR', cell: job => currentError(job) && firstLine(job.error ?? '') },
  ]
  if (showsStacks && jobs.length > 0) {
    for (const job of jobs) {
      printStack(`${job.id} (${job.name}) ${job.state}, ${timeText(timeOfState(job))}`, job)
    }
  } else {
    printRows(globals, jobs, [
      { title: 'ID', cell: job => job.id },
      { title: 'NAME', cell: job => shortened(job.name) },
      { title: 'STATE', cell: job => job.state },
      { title: 'TIME', cell: job => timeText(timeOfState(job)) },
      { title: 'ATTEMPTS', cell: job => attemptsOf(job, isBullmq) },
      ...optional.filter(({ cell }) => jobs.some(job => cell(job) !== undefined)),
      { title: 'DATA', cell: job => shortened(payloadText(job.data) ?? '') },
    ])
  }
  printCursor(cursor)
}

export function printCursor(cursor: string | undefined): void {
  if (cursor !== undefined) printStatus(`for the next page, add --cursor ${cursor}`)
}

export function printJob(globals: GlobalOptions, job: JobDetails<Buffer, Buffer>): void {
  if (!isHumanReadable(globals)) {
    printJson(withText(job))
    return
  }
  const { id, name, state, group, key, worker, attemptsMade, opts = {}, parent, steps } = job
  const time = (ms: number | undefined) => (ms === undefined ? undefined : timeText(ms))
  const fields = {
    ...{ id, name, state, waitsFor: waitsText(job), tenant: group, key, worker, attemptsMade },
    ...{ version: job.version, minWorkerVersion: job.minWorkerVersion, heldBy: job.heldBy },
    ...(job.unhandled && { unhandled: true }),
    ...(job.held && { held: holdText(job.held).cause, remedy: holdText(job.held).remedy }),
    undo: job.undo && `${job.undo.state} (job ${job.undo.cause})`,
    ...{ priority: opts.priority, attempts: opts.attempts },
    backoff: opts.backoff === undefined ? undefined : backoffText(opts.backoff),
    timeout: opts.timeout && `${opts.timeout} ms`,
    added: time(job.addedAt),
    due: time(job.runAt),
    started: time(job.startedAt),
    finished: time(job.finishedAt),
    flow: job.flow && `${job.flow.id}, as ${job.flow.ref}`,
    [job.bullmqOptions ? 'parent' : 'invokedBy']: parent && `${parent.id} in ${parent.queue}`,
    options: job.bullmqOptions,
    headers: JSON.stringify(job.headers),
    data: payloadText(job.data),
    progress: valueText(job.progress),
    result: payloadText(job.result) ?? job.resultError,
    error: currentError(job),
  }
  const given = Object.entries(fields).filter(([, value]) => value !== undefined)
  printFields(globals, Object.fromEntries(given))
  if (steps.length > 0) {
    write('')
    printRows(globals, steps, stepColumns)
  }
  if (job.undo?.steps?.length) {
    write('')
    printRows(globals, job.undo.steps, [
      { title: 'UNDO OF', cell: step => shortened(step.name) },
      { title: 'STATE', cell: step => step.state },
    ])
  }
  const retried = steps.filter(({ stack }) => stack !== undefined)
  if (retried.length + job.attempts.length > 0) write('')
  for (const step of retried) printStack(`the last attempt of step ${step.name} failed`, step)
  for (const attempt of job.attempts) {
    const { startedAt, endedAt } = attempt
    const when = `${timeText(startedAt)} on ${attempt.worker}`
    printStack(`the attempt of ${when} failed after ${endedAt - startedAt} ms`, attempt)
  }
  if (job.log.length > 0) write('', 'log')
  for (const { at, text } of job.log) {
    write(`  ${timeText(at)}  ${text}`)
  }
}

/** A long integer is a bigint, which `JSON.stringify` refuses. */
function valueText(value: unknown): string | undefined {
  return value === undefined ? undefined : exactJson(value)
}

const stepColumns: readonly Column<StepInfo>[] = [
  { title: 'STEP', cell: step => shortened(step.name) },
  { title: 'KIND', cell: step => step.kind },
  { title: 'STARTED', cell: step => timeText(step.startedAt) },
  {
    title: 'TOOK',
    cell({ startedAt, endedAt, retryAt, until = retryAt }) {
      if (endedAt !== undefined) return `${endedAt - startedAt} ms`
      return until === undefined ? 'not ended' : `not ended, until ${timeText(until)}`
    },
  },
  { title: 'CHILD', cell: ({ child }) => child && `${child.id} in ${child.queue}` },
  { title: 'OUTCOME', cell: step => firstLine(step.error ?? valueText(step.value) ?? '') },
]

export function printFlow(globals: GlobalOptions, jobs: readonly FlowJob[]): void {
  printRows(globals, jobs, [
    { title: 'REF', cell: job => job.ref },
    { title: 'QUEUE', cell: job => job.queue },
    { title: 'ID', cell: job => job.id },
    { title: 'STATE', cell: job => job.state ?? 'unknown' },
    { title: 'DEPENDS ON', cell: job => shortened(job.dependsOn.join(', ')) },
    ...(jobs.some(({ note }) => note !== null)
      ? [{ title: 'NOTE', cell: (job: FlowJob) => job.note ?? '' }]
      : []),
  ])
}

export function printGroups(
  globals: GlobalOptions,
  { groups, cursor }: { groups: readonly GroupInfo[]; cursor: string | undefined },
): void {
  if (!isHumanReadable(globals)) {
    printJson({ groups, cursor: cursor ?? null })
    return
  }
  printRows(globals, groups, [
    { title: 'TENANT', cell: ({ id }) => id || '(none)' },
    { title: 'WAITING', cell: group => group.waiting },
    { title: 'ACTIVE', cell: group => group.active },
    { title: 'CONCURRENCY', cell: ({ concurrency = 'default' }) => concurrency || 'none' },
    {
      title: 'RATE',
      cell: ({ limiter }) => (limiter === undefined ? 'default' : limiterText(limiter)),
    },
    { title: 'HELD BY', cell: ({ paused, heldBy }) => (paused ? 'pause' : heldBy) },
  ])
  printCursor(cursor)
}
