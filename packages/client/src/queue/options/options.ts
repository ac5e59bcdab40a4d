// Validates the options of queues, jobs and workers. An unknown option is an error, because a
// misspelled or BullMQ-only option would otherwise be silently ignored.

import { Buffer } from 'node:buffer'
import { type Call, mapOptionOf, optionNamesOf, unknownOptionText } from '@klamm/base/options'
import { maxJobIdBytes, maxScheduleTimeMs } from '@klamm/protocol'
import { jobLimits } from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import {
  checkInteger,
  checkNumber,
  checkOneOf,
  formatKind,
  formatValue,
  mustBe,
} from '../../option-checks.ts'
import { loneSurrogate } from '../../serde/owned.ts'
import { inMs, msOf } from '../common/durations.ts'
import { defaultWaitMs, maxLabelLength, maxListed, maxTimerMs, yearMs } from '../common/limits.ts'
import { checkHeaders } from '../payloads/job-headers.ts'
import { schedulerPrefix } from '../payloads/records.ts'
import type { OutputOptions } from '../types/output-types.ts'
import type {
  DebounceOptions,
  JobOptions,
  JobRunOptions,
  JobTemplate,
  ListOptions,
  QueueOptions,
  RepeatOptions,
  WaitOptions,
} from '../types/types.ts'
import { idleWorkerOptionNames } from './replay-options.ts'
import { sendTimeoutOf } from './send-timeout.ts'
import { checkBackoff, checkSettings, settingNames } from './settings.ts'

export const runOptionNames = ['priority', 'attempts', 'backoff', 'timeout'] as const

/** A scheduler gives each of its jobs an id and a time. */
export const templateOptionNames = [...runOptionNames, 'key', 'group', 'headers'] as const

export const jobOptionNames = [
  'delay',
  'runAt',
  ...templateOptionNames,
  'jobId',
  'dedupFor',
  'debounce',
] as const

const queueOptionHint = (name: string): string =>
  `set it for the queue: kafka.queue(name, { ${name} })`
const workerOptionHint = (name: string): string =>
  `set it for the worker: queue.worker(handler, { ${name} })`
const jobOptionHint = (name: string): string =>
  `set it for the job: queue.add(name, data, { ${name} })`
const removed = 'set history or deadLetterRetention in the options of the queue'
const locks = 'remove it: locks are renewed automatically, and jobs of a crashed worker run again'

/**
 * Hints to include in the error message for an option that belongs to a different method, or that
 * exists only in BullMQ or pg-boss.
 */
const advice: ReadonlyMap<string, string> = new Map([
  ...jobOptionNames.map(name => [name, jobOptionHint(name)] as const),
  ...settingNames.map(name => [name, queueOptionHint(name)] as const),
  ...Object.entries({
    concurrency: workerOptionHint('concurrency'),
    timeout: workerOptionHint('timeout'),
    transaction: 'pass it as the last argument of add or addBulk',
    autocommit: 'pass it as the last argument of add or addBulk',
    db: 'pass it as the last argument of add or addBulk',
    defaultJobOptions: 'set attempts and backoff directly in the options of the queue',
    connection: 'remove it: the queue connects with the options of its Kafka client',
    repeat: 'use queue.upsertJobScheduler(id, { pattern })',
    onFailure: 'set it beside jobs: defineQueue(name, { jobs, onFailure })',
    every: 'use queue.upsertJobScheduler(id, { every })',
    addedSteps: 'put a new step behind step.patched',
    rejectAfterUndo: 'release resources with step.onRunEnd, in place of finally',
    deduplication: 'use jobId and dedupFor',
    version: queueOptionHint('version'),
    parent: 'use kafka.addFlow with dependsOn',
    children: 'use dependsOn, with the refs of other jobs of the flow',
    lifo: "jobs run oldest first; use priority: 'high' instead",
    autorun: 'a worker starts when it is created; call worker.pause() to pause it',
    useWorkerThreads:
      'remove this option; to run jobs in threads, pass a module file as the handler',
    removeOnComplete: removed,
    removeOnFail: removed,
    lockDuration: locks,
    stalledInterval: locks,
    maxStalledCount: locks,
    retryLimit: queueOptionHint('attempts'),
    retryDelay: queueOptionHint('backoff'),
    startAfter: 'use delay or runAt',
    singletonKey: 'use jobId and dedupFor',
  }),
])

/** Where these are known, they have no effect, so no message offers them. */
const idleOptionNames = ['replay', ...idleWorkerOptionNames]

/** Throws unless `options` is an object whose defined properties are all in `known`. */
export function checkNames(
  where: string,
  options: unknown,
  known: readonly string[],
  advises = true,
): void {
  if (typeof options !== 'object' || options === null) {
    throw invalid(`the options of ${where} must be an object, got ${formatValue(options)}`)
  }
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name)) continue
    const isAdviceUseful = advises && !known.includes(`${name}Ms`) && advice.has(name)
    const listed = known.filter(each => !idleOptionNames.includes(each))
    const hint = isAdviceUseful ? advice.get(name) : undefined
    throw invalid(unknownOptionText(where, name, listed, hint))
  }
  const problem = mapOptionOf(options)
  if (problem !== undefined) throw invalid(problem)
}

/** `checkNames` for a call that has a row in the table of options. */
export function checkCall(call: Call, options: unknown): void {
  checkNames(call, options, optionNamesOf(call))
}

export function checkDuration(name: string, value: unknown): void {
  checkNumber(name, value, 100 * yearMs, ' of ms')
}

export function checkLabel(name: string, value: unknown): void {
  if (typeof value === 'string' && value !== '' && value.length <= maxLabelLength) return
  const rule = `a string of 1 to ${maxLabelLength} characters`
  const got = typeof value === 'object' ? formatKind(value) : formatValue(value)
  throw invalid(`${name} must be ${rule}, got ${got}`)
}

/**
 * Validates a job id. An id may be longer than a job's name or key, because job schedulers and
 * other Kafka clients can create long ids.
 */
export function checkJobId(id: unknown): void {
  if (typeof id === 'string' && id !== '' && Buffer.byteLength(id) <= maxJobIdBytes) return
  throw invalid(
    `the id of a job must be a string of 1 to ${maxJobIdBytes} bytes, got ${formatValue(id)}`,
  )
}

export function checkQueueOptions<D, R>(options: QueueOptions<D, R>): void {
  const isObject = typeof options === 'object' && options !== null
  checkNames(
    'a queue',
    isObject
      ? { ...options, migrates: undefined, build: undefined, isOverride: undefined }
      : options,
    [
      ...settingNames,
      'create',
      'takeOver',
      'data',
      'result',
      'output',
      'steps',
      'state',
      'outboxTable',
      'version',
      'sendTimeout',
      'schemaWait',
      'signal',
    ],
  )
  if (options.outboxTable !== undefined) quotedTable('outboxTable', options.outboxTable)
  if (options.version !== undefined) checkInteger('version', options.version, 1, jobLimits.version)
  sendTimeoutOf('a queue', options.sendTimeout)
  schemaWaitMsOf(options.schemaWait)
  checkOneOf('takeOver', options.takeOver, [true, false])
  checkOneOf('create', options.create, [true, false])
  for (const name of ['data', 'result', 'output', 'steps', 'state'] as const) {
    const serde = options[name]
    if (serde === undefined) continue
    if (typeof serde?.serialize === 'function' && typeof serde.deserialize === 'function') continue
    throw invalid(
      `${name} must be a serde such as json(schema) or bytes(), got ${formatValue(serde)}`,
    )
  }
  if (options.state !== undefined && options.ordered === false) {
    throw invalid('state requires ordered: true, because the jobs of a key change it in turn')
  }
  const given = settingNames.find(name => options[name] !== undefined)
  if (options.create === false && given !== undefined) {
    const reason = 'the queue then keeps its existing settings'
    throw invalid(`${given} must not be set with create: false, because ${reason}`)
  }
  checkSettings(options, checkNames)
}

const defaultSchemaWaitMs = 3_600_000

/** Undefined for false. Throws ERR_INVALID_ARGUMENT. */
export function schemaWaitMsOf(given: unknown = defaultSchemaWaitMs): number | undefined {
  if (given === false) return undefined
  const ms = msOf('schemaWait', given)
  if (Number.isInteger(ms) && ms >= 0 && ms <= maxTimerMs) return ms
  throw mustBe('schemaWait', "false, or a duration of at most 24 days, such as '1h'", given)
}

/**
 * Validates the values of job options. The caller validates the option names, because the allowed
 * names depend on the method.
 */
export function checkJobOptions(options: JobOptions): void {
  const { delay, runAt, key, group, jobId, dedupFor } = options
  if (delay !== undefined) checkDuration('delay', delay)
  if (runAt !== undefined) {
    if (delay !== undefined) throw invalid('delay and runAt must not both be set')
    const atMs = typeof runAt === 'object' ? runAt?.getTime?.() : runAt
    if (!(typeof atMs === 'number' && atMs >= 0 && atMs <= maxScheduleTimeMs)) {
      const rule = 'a Date or ms since the epoch, before the year 10000'
      throw invalid(`runAt must be ${rule}, got ${formatValue(runAt)}`)
    }
  }
  checkRunOptions(options)
  if (group !== undefined) checkLabel('group', group)
  if (key !== undefined) checkLabel('key', key)
  if (jobId !== undefined) checkLabel('jobId', jobId)
  if (key?.isWellFormed() === false) throw invalid(`key is ${loneSurrogate}`)
  if (jobId?.isWellFormed() === false) throw invalid(`jobId is ${loneSurrogate}`)
  if (jobId?.startsWith(schedulerPrefix)) {
    throw invalid(`jobId must not start with '${schedulerPrefix}', got ${formatValue(jobId)}`)
  }
  if (options.headers !== undefined) checkHeaders(options.headers)
  if (options.debounce !== undefined) checkDebounce(options, options.debounce)
  if (dedupFor === undefined) return
  if (jobId === undefined) throw invalid('dedupFor requires a jobId')
  if (typeof dedupFor === 'string') checkOneOf('dedupFor', dedupFor, ['finished'])
  else checkInteger('dedupFor', dedupFor, 0, 100 * yearMs)
}

function checkDebounce(options: JobOptions, debounce: DebounceOptions): void {
  checkCall('debounce', debounce)
  const { wait, maxWait } = debounce
  checkInteger('debounce.wait', wait, 0, 100 * yearMs)
  if (maxWait !== undefined) checkInteger('debounce.maxWait', maxWait, wait, 100 * yearMs)
  if (options.jobId === undefined)
    throw invalid('debounce requires a jobId, which names the adds to merge')
  const other = (['delay', 'runAt', 'dedupFor'] as const).find(name => options[name] !== undefined)
  if (other !== undefined) throw invalid(`debounce and ${other} must not both be set`)
}

function checkRunOptions({ priority, attempts, backoff, timeout }: JobRunOptions): void {
  const most = jobLimits.priority
  if (typeof priority === 'number') checkInteger('priority', priority, -most, most)
  else if (priority !== undefined) checkOneOf('priority', priority, ['high', 'normal', 'low'])
  if (attempts !== undefined) checkInteger('attempts', attempts, 1, jobLimits.attempts)
  if (timeout !== undefined) checkInteger('timeout', timeout, 1, maxTimerMs)
  checkBackoff(backoff, checkNames)
}

/** The broker, not the client, validates the cron pattern and the time zone. */
export function checkScheduler(id: string, repeat: RepeatOptions, template: JobTemplate): void {
  checkLabel('the id of a scheduler', id)
  checkCall('a scheduler', repeat)
  checkCall("a scheduler's job template", template)
  const { pattern, every, tz, missed, overlap } = repeat
  const { name = id, opts = {} } = template
  if (every === undefined) checkLabel('pattern', pattern)
  else if (pattern === undefined && tz === undefined) checkInteger('every', every, 1, 100 * yearMs)
  else throw invalid('every must not be combined with pattern or tz')
  if (tz !== undefined) checkLabel('tz', tz)
  checkOneOf('missed', missed, ['skip', 'once', 'all'])
  checkOneOf('overlap', overlap, ['allow', 'skip'])
  checkLabel('the name of a job', name)
  checkNames("a scheduler's jobs", opts, templateOptionNames)
  checkJobOptions(opts)
}

export function waitOptionsOf(options: WaitOptions = {}): WaitOptions & { timeoutMs: number } {
  checkCall('waitUntilFinished', options)
  const { timeoutMs = defaultWaitMs } = inMs<WaitOptions>(options)
  checkInteger('timeoutMs', timeoutMs, 1, maxTimerMs)
  return { ...options, timeoutMs }
}

export function checkOutputOptions(options: OutputOptions): void {
  checkCall('output', options)
  if (options.onVoid !== undefined && typeof options.onVoid !== 'function') {
    throw invalid(`onVoid must be a function, got ${formatValue(options.onVoid)}`)
  }
  checkOneOf('follow', options.follow, [true, false])
}

export function limitOf(
  where: string,
  options: ListOptions,
  others: readonly string[] = [],
): number {
  checkNames(where, options, ['limit', ...others])
  const { limit = 100 } = options
  checkInteger('limit', limit, 1, maxListed)
  return limit
}

/** PostgreSQL cuts longer identifiers short. */
const maxIdentifierBytes = 63

export function quotedTable(option: string, table: unknown): string {
  const parts = typeof table === 'string' ? table.split('.') : []
  const isValid = (part: string): boolean =>
    /^[^\0]+$/.test(part) && new TextEncoder().encode(part).length <= maxIdentifierBytes
  if (parts.length === 0 || parts.length > 2 || !parts.every(isValid)) {
    const rule = `a name or schema.name, each of 1 to ${maxIdentifierBytes} bytes`
    throw invalid(`${option} must be ${rule}, got ${formatValue(table)}`)
  }
  return parts.map(part => `"${part.replaceAll('"', '""')}"`).join('.')
}
