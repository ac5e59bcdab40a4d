// One run of `klamm queue add`. Payloads are validated but stored exactly as given, because parsing
// and serializing them again could round large JSON numbers. Lines of standard input are added as
// they arrive, until one of them fails.

import { Buffer, isUtf8 } from 'node:buffer'
import { fstatSync } from 'node:fs'
import { ConfigError } from '@klamm/base/env'
import { LineTooLongError, linesOf } from '@klamm/base/node'
import { type AddedJob, type JobOptions, KafkaError } from '@klamm/client'
import { InvalidArgumentError } from 'commander'
import { Exit, exitOf } from '../../exit-codes.ts'
import type { GlobalOptions } from '../../options.ts'
import { counted, isHumanReadable, oneLine, printStatus, writeFormatted } from '../../output.ts'
import { maxMessageBytesOf, sizeLimits } from '../../produce/target-topic.ts'
import type { Connection } from '../admin-command.ts'
import { exportedJob, type JobToAdd } from './exported-job.ts'
import { openQueue, type RawQueue } from './open-queue.ts'

export interface AddOptions {
  readonly name: string
  /** Whether `name` is not just the default, and so replaces that of an exported job. */
  readonly hasName?: boolean
  readonly delay?: number
  readonly at?: number
  readonly priority?: NonNullable<JobOptions['priority']>
  readonly key?: string
  readonly group?: string
  readonly attempts?: number
  readonly jobTimeout?: number
  readonly id?: string
  readonly header?: Readonly<Record<string, string>>
  readonly text?: true
  readonly create?: true
}

/**
 * Parses a time in ISO 8601 format only, because a format such as `01/02/2027` is ambiguous. A date
 * without a time means local midnight, although Date.parse alone would read it as UTC.
 */
export function futureTime(text: string): number {
  const iso = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d)?))?$/
  const [, date, time = '00:00'] = iso.exec(text) ?? []
  const value = Date.parse(`${date}T${time}`)
  // Check the day separately, because Date.parse accepts February 30 as a day in March.
  const isDate = Date.parse(`${date}`) < nextMonthMs(`${date}`)
  if (isDate && Number.isFinite(value)) return value
  throw new InvalidArgumentError('must be a time such as 2027-01-31T12:00 or 2027-01-31T12:00Z')
}

function nextMonthMs(date: string): number {
  return Date.UTC(Number(date.slice(0, 4)), Number(date.slice(5, 7)))
}

export async function addJobs(
  { admin, globals, kafka }: Connection,
  queueName: string,
  data: string | undefined,
  options: AddOptions,
): Promise<void> {
  const problem = data === undefined ? undefined : payloadProblem(Buffer.from(data), options)
  if (problem !== undefined) throw new InvalidArgumentError(`the payload is ${problem}`)
  // If standard input is a directory, Node reads it as empty instead of reporting an error.
  if (data === undefined && fstatSync(0).isDirectory()) {
    throw new ConfigError('standard input is a directory')
  }
  await using queue = await openQueue(kafka, queueName, { create: options.create })
  const adder = new JobAdder(queue, globals, options)
  if (data === undefined) await adder.addLines(await maxMessageBytesOf(admin, queue.topic))
  else await adder.add([{ data: Buffer.from(data) }])
}

export function payloadProblem(
  payload: Buffer,
  { text }: Pick<AddOptions, 'text'>,
): string | undefined {
  if (text) return undefined
  if (!isUtf8(payload)) return 'not valid UTF-8; convert the input with iconv'
  try {
    JSON.parse(payload.toString())
    return undefined
  } catch (error) {
    const advice = 'write one JSON value per line, as `jq -c` does, or use --text'
    return `not valid JSON (${(error as Error).message}); ${advice}`
  }
}

const maxWarnings = 10

class JobAdder {
  readonly #queue: RawQueue
  readonly #globals: GlobalOptions
  readonly #options: AddOptions
  #added = 0
  #line = 0
  #isExport = false
  #warnings = 0

  constructor(queue: RawQueue, globals: GlobalOptions, options: AddOptions) {
    this.#queue = queue
    this.#globals = globals
    this.#options = options
  }

  async add(payloads: readonly JobToAdd[]): Promise<void> {
    if (payloads.length === 0) return
    const {
      name,
      delay,
      at: runAt,
      priority,
      key,
      group,
      attempts,
      jobTimeout,
      id: jobId,
      header: headers,
    } = this.#options
    const opts = {
      delay,
      runAt,
      priority,
      key,
      group,
      attempts,
      timeout: jobTimeout,
      jobId,
      headers,
    }
    const given = Object.fromEntries(
      Object.entries(opts).filter(([, value]) => value !== undefined),
    )
    const jobs = await this.#queue.addBulk(
      payloads.map(job => ({
        name: this.#options.hasName ? name : job.name || name,
        data: job.data,
        opts: {
          ...job.opts,
          ...given,
          ...(delay !== undefined && { runAt: undefined }),
          ...(headers && { headers: { ...job.opts?.headers, ...headers } }),
        },
      })),
    )
    this.#added += jobs.length
    writeFormatted(jobs.map(job => this.#lineOf(job)).join('\n'))
    const dropped = jobs.find(({ duplicate }) => duplicate)
    if (dropped !== undefined) printStatus(`job ${dropped.id} was not added: its id is a duplicate`)
  }

  /** `limitBytes` is the max.message.bytes of the queue's topic, if known. */
  async addLines(limitBytes: number | undefined): Promise<void> {
    const { maxLineBytes, reason } = sizeLimits(limitBytes, false)
    const { name } = this.#queue
    if (process.stdin.isTTY) printStatus(`each line you type is a job for ${name}; Ctrl-D exits`)
    const input = linesOf(process.stdin, { name: 'standard input', maxBytes: () => maxLineBytes })
    for await (const lines of input) {
      const first = this.#line + 1
      const payloads: JobToAdd[] = []
      const problem = this.#collect(lines, payloads, `longer than ${maxLineBytes} bytes, ${reason}`)
      await this.add(payloads).catch(error => this.#failed(error, first))
      if (problem === undefined) continue
      printStatus(`klamm: line ${this.#line} is ${problem}`)
      const added = `added ${counted(this.#added, 'job')} to ${name}`
      printStatus(`klamm: ${added}; line ${this.#line} and all later lines were not added`)
      throw new Exit('failed')
    }
    printStatus(`added ${counted(this.#added, 'job')} to ${name}`)
  }

  /**
   * Adds the lines to `payloads`, skipping blank ones. Stops at the first invalid line and returns
   * a description of what is wrong with it.
   */
  #collect(lines: Iterable<Buffer>, payloads: JobToAdd[], tooLong: string): string | undefined {
    try {
      for (const line of lines) {
        this.#line += 1
        if (line.every(byte => byte === 0x20 || byte === 0x09)) continue
        const problem = payloadProblem(line, this.#options)
        if (problem !== undefined) return problem
        const job = this.#options.text ? undefined : exportedJob(line, this.#isExport)
        if (typeof job === 'string') return job
        if (job?.notExported !== undefined) this.#warn(job.notExported)
        else if (job !== undefined && !this.#isExport) {
          this.#isExport = true
          printStatus('adding the jobs of an export, with new ids; --text adds lines as payloads')
        }
        payloads.push(job ?? { data: line })
      }
      return undefined
    } catch (error) {
      if (!(error instanceof LineTooLongError)) throw error
      this.#line += 1
      return tooLong
    }
  }

  /** It is no error, because a payload may have the same fields. */
  #warn(reason: string): void {
    if (++this.#warnings > maxWarnings) return
    const more = this.#warnings === maxWarnings ? '; further such lines are not reported' : ''
    const effect = `line ${this.#line} is added whole as a payload, and not as an exported job`
    printStatus(`klamm: warning: ${effect}: ${reason}${more}`)
  }

  #failed(error: unknown, firstLine: number): never {
    if (!KafkaError.is(error)) throw error
    const lines =
      firstLine === this.#line ? `line ${firstLine}` : `lines ${firstLine} to ${this.#line}`
    const added = `added ${counted(this.#added, 'job')} to ${this.#queue.name} before line ${firstLine}`
    const isUnsent = error.code === 'ERR_INVALID_ARGUMENT'
    printStatus(`klamm: ${lines}: ${error.message}`)
    printStatus(`klamm: ${added}${isUnsent ? '' : `; jobs from ${lines} may have been added too`}`)
    throw new Exit(exitOf(error.code))
  }

  #lineOf({ id, name, duplicate }: AddedJob<Buffer>): string {
    return oneLine(isHumanReadable(this.#globals) ? id : JSON.stringify({ id, name, duplicate }))
  }
}
