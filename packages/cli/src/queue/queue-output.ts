// Prints queues and jobs. Ids, names, payloads and error texts come from any client of the cluster,
// so they are printed only through output.ts, which escapes control characters.

import type { Buffer } from 'node:buffer'
import type { Admin, Kafka, QueueSettings, StoredJob } from '@klamm/client'
import { QueueInspector } from '@klamm/client/internal'
import { countWorkers, readLastFailure } from '@klamm/inspect'
import { encoded } from '../consume/record-format.ts'
import type { GlobalOptions } from '../options.ts'
import {
  type Column,
  isHumanReadable,
  printable,
  printFields,
  printJson,
  printRows,
  printStatus,
  write,
} from '../output.ts'
import { openQueue, type RawQueue } from './open-queue.ts'

export type JobState = 'waiting' | 'delayed' | 'dead' | 'schedulers'

/**
 * A table shows at most this many characters of a payload or an error; JSON output contains the
 * full text.
 */
const maxCellLength = 60

/** The number of queues whose counts are requested concurrently. */
const parallelQueues = 8

export async function printQueues(
  globals: GlobalOptions,
  kafka: Kafka,
  nowMs: () => number,
): Promise<void> {
  const rowOf = async (name: string) => {
    await using queue = await openQueue(kafka, name)
    return { name, ...(await queue.getJobCounts()) }
  }
  const names = await kafka.listQueues()
  const rows: Awaited<ReturnType<typeof rowOf>>[] = []
  for (let i = 0; i < names.length; i += parallelQueues) {
    rows.push(...(await Promise.all(names.slice(i, i + parallelQueues).map(rowOf))))
  }
  printRows(globals, rows, [
    { title: 'QUEUE', cell: row => row.name },
    { title: 'WAITING', cell: row => row.waiting },
    { title: 'ACTIVE', cell: row => row.active },
    { title: 'DELAYED', cell: row => row.delayed },
    { title: 'DEAD', cell: row => row.dead },
    { title: 'OLDEST', cell: row => ageText(row.oldestWaitingAt, nowMs()) },
  ])
}

export async function printQueue(
  { globals, admin, kafka }: { globals: GlobalOptions; admin: Admin; kafka: Kafka },
  queue: RawQueue,
  nowMs: () => number,
): Promise<void> {
  const { name } = queue
  const [counts, settings, workers] = await Promise.all([
    queue.getJobCounts(),
    queue.getSettings(),
    countWorkers(admin, name),
  ])
  await using core = kafka.core()
  const lastFailure = await readLastFailure(await QueueInspector.open(core, name), counts)
  if (!isHumanReadable(globals))
    return printJson({ name, ...counts, workers, lastFailure, ...settings })
  const { oldestWaitingAt, ...numbers } = counts
  const { backoff, limiter } = settings
  printFields(globals, {
    name,
    ...numbers,
    oldest: ageText(oldestWaitingAt, nowMs()),
    workers,
    ...(lastFailure && {
      lastError: lastFailure.error?.split('\n')[0] ?? 'not available',
      lastErrorAge: ageText(lastFailure.time ?? undefined, nowMs()),
      failuresInARow: lastFailure.inARow || undefined,
    }),
    ...settings,
    backoff: backoffText(backoff),
    limiter: limiter === false ? 'none' : `${limiter.max} jobs in ${limiter.duration} ms`,
    deadLetterRetention: `${settings.deadLetterRetention} ms`,
    groups: settings.groups && JSON.stringify(settings.groups),
    history: settings.history && JSON.stringify(settings.history),
  })
}

export async function printJobs(
  globals: GlobalOptions,
  queue: RawQueue,
  state: JobState,
  limit: number,
): Promise<void> {
  const print = <Job extends StoredJob<Buffer>>(
    jobs: readonly Job[],
    more: readonly Column<Omit<Job, 'data'>>[],
  ): void => {
    const rows = jobs.map(job => {
      const [data, dataEncoding] = encoded(job.data ?? null)
      return { ...job, data, dataEncoding }
    })
    printRows(globals, rows, [
      { title: 'ID', cell: job => job.id },
      { title: 'NAME', cell: job => shortened(job.name) },
      { title: 'ATTEMPTS', cell: job => job.attemptsMade },
      ...more,
      {
        title: 'DATA',
        cell: job => shortened(`${job.dataEncoding ? 'base64:' : ''}${job.data ?? ''}`),
      },
    ])
  }
  switch (state) {
    case 'waiting':
      return print(await queue.getWaiting({ limit }), [
        { title: 'SINCE', cell: job => timeText(job.timestamp) },
      ])
    case 'delayed':
      return print(await queue.getDelayed({ limit }), [
        { title: 'DUE', cell: job => timeText(job.runAt) },
        { title: 'ERROR', cell: job => job.error && shortened(job.error.split('\n')[0] ?? '') },
      ])
    case 'dead':
      return print(await queue.deadLetters.list({ limit }), [
        { title: 'FAILED', cell: job => timeText(job.failedAt) },
        { title: 'ERROR', cell: job => shortened(job.error.split('\n')[0] ?? '') },
      ])
    case 'schedulers':
      return printRows(globals, await queue.getJobSchedulers({ limit }), [
        { title: 'ID', cell: each => each.id },
        { title: 'NAME', cell: each => shortened(each.name) },
        { title: 'PATTERN', cell: each => each.pattern },
        { title: 'ZONE', cell: each => each.tz ?? 'UTC' },
        { title: 'NEXT', cell: each => timeText(each.next) },
      ])
  }
}

/** Prints the error of each dead letter, indented so that it cannot pass for another job's line. */
export async function printStacks(queue: RawQueue, limit: number): Promise<void> {
  const letters = await queue.deadLetters.list({ limit })
  if (letters.length === 0) printStatus('no results')
  for (const { id, name, failedAt, error, stack = error } of letters) {
    write(printable(`${id} (${name}) failed at ${timeText(failedAt)}`).replaceAll('\n', '\\n'))
    const text = stack.includes(error) ? stack : `${error}\n${stack}`
    write(`${printable(text).replace(/^/gm, '  ')}\n`)
  }
}

function backoffText(backoff: QueueSettings['backoff']): string {
  if (backoff === false) return 'none'
  const { type, delay, maxDelay, jitter } = backoff
  return `${type}, ${delay}${maxDelay === undefined ? '' : ` to ${maxDelay}`} ms, jitter ${jitter}`
}

function shortened(text: string): string {
  const characters = [...text.slice(0, 2 * maxCellLength + 2)]
  if (characters.length <= maxCellLength) return text
  return `${characters.slice(0, maxCellLength - 1).join('')}…`
}

/** Formats as `2027-01-31 12:00:00` in local time. */
const timeFormat = new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'medium' })

/** The largest time that a Date can hold. A record's timestamp can be any number. */
const maxTimeMs = 8.64e15

export function timeText(timeMs: number): string {
  return Math.abs(timeMs) <= maxTimeMs ? timeFormat.format(timeMs) : `${timeMs}`
}

const ageUnits = [
  ['d', 86_400],
  ['h', 3_600],
  ['m', 60],
] as const

function ageText(sinceMs: number | undefined, nowMs: number): string | undefined {
  if (sinceMs === undefined) return undefined
  const seconds = Math.max(0, (nowMs - sinceMs) / 1_000)
  const [unit, size] = ageUnits.find(([, size]) => seconds >= 2 * size) ?? ['s', 1]
  return `${Math.floor(seconds / size)}${unit}`
}
