// Prints queues and jobs. Ids, names, payloads and error texts come from any client of the cluster,
// so they are printed only through output.ts, which escapes control characters.

import type { Buffer } from 'node:buffer'
import { nodeClock } from '@klamm/base/node'
import {
  type JobCounts,
  type JobScheduler,
  type Kafka,
  KafkaError,
  type QueueSettings,
  type QueueSummary,
  type StoredJob,
} from '@klamm/client'
import { needsMigration, QueueInspector } from '@klamm/client/internal'
import { describeStuck, readLastFailure, readQueueState, type StuckQueue } from '@klamm/inspect'
import { unfinishedMigration } from '@klamm/inspect/health/queue-warnings'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { encoded } from '../../consume/record-format.ts'
import type { GlobalOptions } from '../../options.ts'
import {
  type Column,
  isHumanReadable,
  printable,
  printFields,
  printJson,
  printRows,
  printStatus,
  write,
  writeFormatted,
} from '../../output.ts'
import { isBullmq, openQueue, type RawQueue } from './open-queue.ts'
import { settingNotes } from './setting-notes.ts'

export type JobState = 'waiting' | 'delayed' | 'dead' | 'schedulers'

/**
 * A table shows at most this many characters of a payload or an error; JSON output contains the
 * full text.
 */
const maxCellLength = 60

/** The number of queues whose counts are requested concurrently. */
export const parallelQueues = 8

interface QueueRow extends Partial<JobCounts> {
  readonly name: string
  readonly blocked?: number
  readonly suspended?: number
  readonly paused?: boolean
  readonly stuck?: StuckQueue | undefined
  readonly overdue?: number | undefined
  /** Why it has no counts. */
  readonly problem?: string
}

export async function printQueues(globals: GlobalOptions, kafka: Kafka): Promise<void> {
  const rowOf = async (name: string): Promise<QueueRow> => {
    await using queue = await openQueue(kafka, name)
    if (!queue.isStore) return { name, ...(await queue.getJobCounts()) }
    const { counts, oldestWaitingAt, paused, stuck, overdue } = await queue.getSummary()
    return {
      name,
      ...counts,
      oldestWaitingAt,
      paused,
      stuck: stuck && describeStuck(stuck),
      overdue,
    }
  }
  const rowOrProblem = (name: string): Promise<QueueRow> =>
    rowOf(name).catch((error: unknown) => {
      if (needsMigration(error)) return { name, problem: error.message }
      throw error
    })
  const names = await kafka.listQueues()
  const rows = await concurrently(names, parallelQueues, rowOrProblem)
  const ifUsed = (column: Column<QueueRow>) => (rows.some(column.cell) ? [column] : [])
  printRows(globals, rows, [
    { title: 'QUEUE', cell: row => row.name },
    { title: 'WAITING', cell: row => row.waiting },
    { title: 'ACTIVE', cell: row => row.active },
    { title: 'DELAYED', cell: row => row.delayed },
    ...ifUsed({ title: 'BLOCKED', cell: row => row.blocked }),
    ...ifUsed({ title: 'SUSPENDED', cell: row => row.suspended }),
    { title: 'DEAD', cell: row => row.dead },
    { title: 'OLDEST', cell: row => ageText(row.oldestWaitingAt, nodeClock.wallMs()) },
    ...ifUsed({ title: 'PAUSED', cell: row => row.paused }),
    ...ifUsed({ title: 'STUCK', cell: row => row.stuck?.label }),
    ...ifUsed({ title: 'OVERDUE', cell: row => row.overdue }),
    ...ifUsed({ title: 'PROBLEM', cell: row => row.problem }),
  ])
}

export async function printQueue(
  globals: GlobalOptions,
  kafka: Kafka,
  queue: RawQueue,
): Promise<void> {
  const { name, isStore } = queue
  await using core = kafka.core()
  const inspector = await QueueInspector.open(core, name)
  const [state, settings] = await Promise.all([readQueueState(inspector), queue.getSettings()])
  const { counts, workers, summary, stuck, overdue } = state
  if (KafkaError.is(counts)) throw counts
  if (KafkaError.is(workers)) throw workers
  const lastFailure = await readLastFailure(inspector).catch(ignoreDenial)
  const ofStore = summary && storeFields(summary)
  const { partitions, replicationFactor, history } = settings
  const notes = isStore ? settingNotes(name, await queue.describeSettings()) : []
  if (state.isMigrating) notes.push(unfinishedMigration(name))
  // Its jobs have their own attempts, back-off and retention.
  const ofBullmq = summary?.bullmq && {
    isBullmq: true,
    partitions,
    replicationFactor,
    ...summary.bullmq,
  }
  if (!isHumanReadable(globals)) {
    const more = summary && { totals: summary.totals, bytes: summary.bytes, tooNew: summary.tooNew }
    return printJson({
      name,
      isStore,
      ...counts,
      ...ofStore,
      ...more,
      workers,
      stuck,
      overdue: summary?.overdue,
      unhandled: summary?.unhandled,
      held: summary?.held,
      lastFailure,
      ...(ofBullmq ?? settings),
      ...(notes.length > 0 && { notes }),
    })
  }
  const { oldestWaitingAt, ...numbers } = counts
  printFields(globals, {
    name,
    isStore,
    ...numbers,
    ...ofStore,
    ...(summary?.tooNew && {
      tooNew: `${summary.tooNew.jobs}, for a worker of version ${summary.tooNew.version}`,
    }),
    ...(stuck && { stuck: `${stuck.label}. ${stuck.text}` }),
    ...(overdue && { overdue: overdue.text }),
    oldest: ageText(oldestWaitingAt, nodeClock.wallMs()),
    workers,
    ...(lastFailure && {
      lastError: lastFailure.error?.split('\n')[0] ?? 'not available',
      lastErrorAge: ageText(lastFailure.time ?? undefined, nodeClock.wallMs()),
      failuresInARow: lastFailure.inARow || undefined,
    }),
    ...(ofBullmq
      ? {
          ...ofBullmq,
          history: `as removeOnComplete and removeOnFail say${history ? ', within klamm.history.*' : ''}`,
          concurrency: ofBullmq.concurrency || 'none',
          limiter: limiterText(ofBullmq.limiter),
        }
      : settingsFields(settings, isStore)),
    ...(settings.retention !== undefined && { retention: `${settings.retention} ms` }),
  })
  for (const note of notes) printStatus(note)
}

function storeFields({ counts, paused, heldBy, states }: QueueSummary) {
  return { ...counts, paused, heldBy, ...(states !== undefined && { keysWithState: states }) }
}

function ignoreDenial(error: unknown): undefined {
  if (!KafkaError.is(error) || error.code !== 'TOPIC_AUTHORIZATION_FAILED') throw error
}

function settingsFields(settings: QueueSettings, isStore: boolean) {
  const { backoff, limiter, concurrency, groups, history, retention, ...plain } = settings
  return {
    ...plain,
    deadLetterRetention:
      settings.deadLetterRetention === undefined
        ? 'until removed'
        : `${settings.deadLetterRetention} ms`,
    backoff: backoffText(backoff),
    limiter: limiterText(limiter),
    ...(isStore && {
      concurrency: concurrency || 'none',
      tenantConcurrency: groups?.concurrency || 'none',
      tenantLimiter: limiterText(groups?.limiter),
      history: history
        ? `${history.age} ms, ${history.count} jobs, ${history.bytes} bytes`
        : 'default',
    }),
  }
}

export function limiterText(limiter: QueueSettings['limiter'] | undefined): string {
  return limiter ? `${limiter.max} jobs in ${limiter.duration} ms` : 'none'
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
        { title: 'ERROR', cell: job => job.error && firstLine(job.error) },
      ])
    case 'dead':
      return print(await queue.deadLetters.list({ limit }), [
        { title: 'FAILED', cell: job => timeText(job.failedAt) },
        { title: 'ERROR', cell: job => firstLine(job.error) },
      ])
    case 'schedulers': {
      const isOfBullmq = await isBullmq(queue)
      return printRows(
        globals,
        await queue.getJobSchedulers({ limit }),
        schedulerColumns(() => isOfBullmq),
      )
    }
  }
}

export function schedulerColumns<Row extends JobScheduler>(
  isOfBullmq: (row: Row) => boolean,
): Column<Row>[] {
  return [
    { title: 'ID', cell: each => each.id },
    { title: 'NAME', cell: each => shortened(each.name) },
    { title: 'PATTERN', cell: each => (each.every ? `every ${each.every} ms` : each.pattern) },
    { title: 'ZONE', cell: each => each.tz ?? (isOfBullmq(each) ? "the workers'" : 'UTC') },
    {
      title: 'NEXT',
      cell: each => (each.removed ? 'removed' : each.paused ? 'paused' : timeText(each.next)),
    },
  ]
}

export async function printStacks(queue: RawQueue, limit: number): Promise<void> {
  const letters = await queue.deadLetters.list({ limit })
  if (letters.length === 0) printStatus('no results')
  for (const letter of letters) {
    printStack(`${letter.id} (${letter.name}) failed at ${timeText(letter.failedAt)}`, letter)
  }
}

/** The error is indented, so that it cannot pass for another job's title. */
export function printStack(
  title: string,
  { error, stack = error }: { readonly error?: string | undefined; stack?: string | undefined },
): void {
  write(title)
  if (error === undefined || stack === undefined) return
  const text = stack.includes(error) ? stack : `${error}\n${stack}`
  writeFormatted(`${printable(text).replace(/^/gm, '  ')}\n`)
}

export function backoffText(backoff: QueueSettings['backoff']): string {
  if (backoff === false) return 'none'
  const { type, delay, maxDelay, jitter } = backoff
  return `${type}, ${delay}${maxDelay === undefined ? '' : ` to ${maxDelay}`} ms, jitter ${jitter}`
}

export function shortened(text: string): string {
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

export const firstLine = (text: string): string => shortened(text.split('\n')[0] ?? '')
