// Translates between the public form of jobs and their form in the job store's requests.

import { Buffer, isUtf8 } from 'node:buffer'
import { bytesOfJobData } from '@klamm/protocol'
import {
  type Base64,
  binaryKeyPrefix,
  type DescribedJob,
  type JobAddress,
  type JobBackoff,
  type JobData,
  type JobPayload,
  type JobRules,
  jobBackoffOf,
  namedPriorities,
} from '@klamm/protocol/jobs'
import { fromFakeDate } from '../../default-env.ts'
import { queueNameOf } from '../common/topics.ts'
import { asError } from '../errors/thrown.ts'
import type { QueueOrder } from '../options/settings.ts'
import { headersField } from '../payloads/job-headers.ts'
import { Payloads } from '../payloads/records.ts'
import type { JobReference } from '../types/flow-types.ts'
import type { JobInfo } from '../types/lookup-types.ts'
import type { BackoffOptions, Job, JobOptions, StoredJob } from '../types/types.ts'
import { StepFormat } from './step-format.ts'

export function base64Of(bytes: Uint8Array): Base64 {
  const buffer = Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return buffer.toString('base64')
}

export function bytesOf(data: JobData | null | undefined): Buffer | null {
  return data === null || data === undefined ? null : bytesOfJobData(data)
}

/** Undefined if there is none of the rules. `version` is that of the code that wrote the data. */
export function rulesOf(options: JobOptions, version: number | undefined): JobRules | undefined {
  const { priority, key, group = key, attempts, backoff, timeout } = options
  if ((priority ?? group ?? attempts ?? backoff ?? timeout ?? version) === undefined)
    return undefined
  return {
    priority: typeof priority === 'string' ? namedPriorities[priority] : priority,
    group,
    attempts,
    backoff: backoff === undefined ? undefined : jobBackoffOf(backoff),
    timeoutMs: timeout,
    version,
  }
}

export function runAtOf({ delay, runAt }: JobOptions, nowMs: number): number | undefined {
  if (delay) return Math.ceil(nowMs + delay)
  return runAt === undefined ? undefined : Math.ceil(fromFakeDate(Number(runAt), nowMs))
}

export function referenceTo({ topic, id }: JobAddress): JobReference {
  return { queue: queueNameOf(topic), id }
}

function optionsIn({ priority, attempts, backoff, timeoutMs }: JobRules): Job['opts'] {
  if ((priority ?? attempts ?? backoff ?? timeoutMs) === undefined) return undefined
  return { priority, attempts, backoff: backoff && backoffIn(backoff), timeout: timeoutMs }
}

function backoffIn({ delayMs: delay, maxDelayMs, jitter }: JobBackoff): BackoffOptions | false {
  if (delay === 0) return false
  if (delay === maxDelayMs) return { type: 'fixed', delay, jitter }
  return { type: 'exponential', delay, maxDelay: maxDelayMs, jitter }
}

/** Decoding would give different keys the same replacement characters. */
function keyText(key: Buffer | null): string | undefined {
  return key === null || isUtf8(key) ? key?.toString() : binaryKeyPrefix + key.toString('hex')
}

type RuleFields = Pick<Job, 'key' | 'group' | 'priority' | 'opts' | 'version'>

const withoutRules: RuleFields = { key: undefined, priority: 'normal' }

export class JobFormat<Data, Result> {
  readonly data: Payloads<Data>
  readonly results: Payloads<Result>
  readonly output: Payloads<unknown>
  /** Undefined without the queue option `state`. */
  readonly state: Payloads<unknown> | undefined
  /** Without the queue option `steps`. */
  readonly signals: Payloads<unknown>
  readonly progress: Payloads<unknown>
  readonly steps: StepFormat
  /** Plain JSON. */
  readonly values: Payloads<unknown>
  readonly #order: QueueOrder

  constructor(
    {
      data,
      results,
      output,
      state,
      stepValues,
    }: Pick<JobFormat<Data, Result>, 'data' | 'results' | 'output' | 'state'> & {
      readonly stepValues?: Payloads<unknown> | undefined
    },
    topic: string,
    order: QueueOrder,
  ) {
    this.data = data
    this.results = results
    this.output = output
    this.state = state
    this.progress = new Payloads('progress', topic, undefined)
    this.signals = new Payloads('signal', topic, undefined)
    this.values = new Payloads('step value', topic, undefined)
    this.steps = new StepFormat(this.values, stepValues)
    this.#order = order
  }

  ruleFields(
    rules: JobRules | undefined,
    payload: Pick<JobPayload, 'key'> | undefined,
  ): RuleFields {
    if (rules === undefined && payload?.key === undefined) return withoutRules
    const { group, priority = 0 } = rules ?? {}
    const { isOrdered, isExpected } = this.#order
    const isBinary = isOrdered === true && group?.startsWith(binaryKeyPrefix)
    const recordKey = isBinary ? group : keyText(bytesOf(payload?.key))
    const isKey = isOrdered ?? recordKey === group
    // Code from before the queue was ordered still adds jobs with a group.
    const mayBeGroup = !isExpected && payload !== undefined && recordKey === undefined
    return {
      key: recordKey ?? (isKey ? group : undefined),
      group: isKey && !mayBeGroup ? undefined : group,
      priority: priority < 0 ? 'high' : priority > 0 ? 'low' : 'normal',
      opts: rules && optionsIn(rules),
      ...(rules?.version && { version: rules.version }),
    }
  }

  /** Call before `stored` or `info`. */
  async prepareListed(jobs: readonly DescribedJob[]): Promise<void> {
    const { data, results } = this
    if (!data.preparesDecoding && !results.preparesDecoding) return
    const withResult = jobs.filter(({ result }) => result !== undefined)
    await Promise.all([
      data.prepareListed(jobs.map(({ payload }) => bytesOf(payload?.data))),
      results.prepareListed(withResult.map(({ result }) => bytesOf(result))),
    ])
  }

  /** A malformed payload must not fail the whole listing. */
  stored({ id, name, rules, payload, attemptsMade }: DescribedJob): StoredJob<Data> {
    const { value: data, error: dataError } = tryDecode(this.data, payload?.data ?? null, id)
    return {
      id,
      name,
      ...this.ruleFields(rules, payload),
      ...headersField(payload?.headers),
      attemptsMade,
      data,
      dataError,
    }
  }

  info(job: DescribedJob): JobInfo<Data, Result> {
    const { id, state, addedAt, timestamp, runAt, startedAt, finishedAt, worker, stack, flow } = job
    const result = tryDecode(this.results, job.result, id)
    const isCompleted = state === 'completed'
    return {
      ...this.stored(job),
      ...{ state, addedAt, timestamp, runAt, startedAt, finishedAt, worker, stack, flow },
      ...(job.heldBy && { heldBy: job.heldBy }),
      ...(job.held && { held: job.held }),
      ...(job.isPutOff && { isPutOff: true }),
      ...(job.failureOf && { failureOf: job.failureOf }),
      ...(job.unhandled && { unhandled: true }),
      ...(job.minWorkerVersion && { minWorkerVersion: job.minWorkerVersion }),
      ...(job.undo && { undo: job.undo }),
      ...(job.waits && {
        waitsFor: job.waits.map(wait => ({
          ...wait,
          child: wait.child && referenceTo(wait.child),
        })),
      }),
      error: isCompleted ? undefined : job.error,
      progress: tryDecode(this.progress, job.progress, id).value,
      result: result.value,
      resultError: result.error ?? (isCompleted ? job.error : undefined),
      parent: job.parent && referenceTo(job.parent),
    }
  }
}

/** Has neither a value nor an error if `text` is undefined. */
export function tryDecode<T>(
  payloads: Pick<Payloads<T>, 'decode'>,
  text: Base64 | null | undefined,
  id: string,
): { readonly value?: T; readonly error?: string } {
  try {
    return text === undefined ? {} : { value: payloads.decode(bytesOf(text), id) }
  } catch (error) {
    return { error: asError(error).message }
  }
}
