// Follows the committed log of one job store, and compares each commit with the model.
//
// The log gives the order of the requests. Each AlterJobs request of the load begins by setting the
// scheduler `mark`, whose name identifies the request, and ends with the row of its session.

import {
  type BatchHeader,
  headerText,
  isControlBatch,
  isTransactionalBatch,
  readRecords,
} from '@klamm/protocol'
import { type JobOperation, type JobState, jobStates } from '@klamm/protocol/jobs'
import type { ReadBatch } from '../checkers/log-reading.ts'
import { demand } from '../violation.ts'
import { type Ending, type Job, type Model, versionOf } from './model.ts'
import {
  childSuperseded,
  dependencyChanged,
  dependencyRetried,
  type Evidence,
  formerChildCompleted,
  jobAppeared,
  jobChanged,
  jobPassedOn,
  jobVanished,
  stepChanged,
  takeBackJump,
  type WorkerRecord,
} from './model-moves.ts'
import { predict, refused } from './model-operations.ts'
import { nameOf, type Settings } from './scenario.ts'
import { changesOf, listKinds, numberIn, StoredRows } from './stored-rows.ts'

export const stepNames = ['run0', 'run1', 'sleep', 'event0', 'event1', 'child'] as const

export function markOf(name: string): JobOperation {
  const scheduler = { id: 'mark', everyMs: 3e12, missed: 'skip', name, data: null } as const
  return { op: 'setScheduler', scheduler }
}

export interface SentRequest {
  readonly operations: readonly JobOperation[]
  /** The model's results, once the request is committed. */
  expected?: string
}

/**
 * Results as text, without the reasons of refusals, `dueInMs`, which may be early, and `due`, whose
 * waits with one deadline may come in any order.
 */
export function resultsText(results: readonly unknown[]): string {
  return JSON.stringify(results, (key, value) => {
    if (key === 'dueInMs' || key === 'due' || key === 'reason') return undefined
    return value?.refused === undefined ? value : refused
  })
}

/** What a worker must be told about the job that it claims. */
export function claimText(
  worker: string,
  { id, data, attemptsMade }: Pick<Job, 'id' | 'data' | 'attemptsMade'>,
  steps: readonly (readonly [name: string, value: string | undefined])[],
): string {
  return `${worker} ${id} ${attemptsMade} ${data?.slice(-16)} ${steps.map(String).sort()}`
}

export class StoreChecker implements Evidence {
  readonly model: Model
  readonly rows = new StoredRows()
  readonly workers = new Map<string, WorkerRecord>()
  readonly produced: Evidence['produced'] = []
  readonly virtualMs: () => number
  readonly hasClockJumps: boolean
  /** By the name in their mark. */
  readonly requests = new Map<string, SentRequest>()
  /** By `${claim}`. */
  readonly claims = new Map<string, string>()
  readonly settled = new Set<string>()
  /** Whether a client has sent the data of a job as bytes. Workers then ask for bytes too. */
  hasBytes = false
  /** The counts after each commit; the index is the commit's number. */
  readonly counts: Record<JobState, number>[]
  /** The states of the job that each id finds, and the commits that they began with. */
  readonly states = new Map<string, [commit: number, state: JobState | null][]>()
  /** The ids in the topic's ordinary records. */
  readonly visibleIds = new Set<string>()
  endOffset = 0
  readonly #open = new Map<number, Evidence['produced']>()
  #request: SentRequest | undefined

  constructor(model: Model, virtualMs: () => number, hasClockJumps: boolean) {
    this.model = model
    this.virtualMs = virtualMs
    this.hasClockJumps = hasClockJumps
    this.counts = [{ ...model.counts }]
    if (!hasClockJumps) return
    model.storedDueMs = ({ number }, name) => {
      const step = this.rows.step(number, name)
      return step?.until ?? step?.retryAt
    }
  }

  get name(): string {
    return nameOf(this.model.place)
  }

  /** `settings` returns those of the leader that has appended the batch. */
  committed({ header, bytes, endOffset }: ReadBatch, settings: () => Settings): void {
    this.endOffset = endOffset
    const records = [...readRecords(bytes, header)]
    const { producerId, baseSequence } = header
    if (baseSequence === -2 || baseSequence === -3) {
      for (const { offset, value } of records)
        this.rows.records.set(offset, textOf(value, 'base64'))
    }
    if (baseSequence === -3)
      this.#must('JOB-15', isControlBatch(header), () => 'moved data is visible')
    else if (isControlBatch(header) && producerId < 0) {
      this.#commit(header, textOf(records[0]?.value, 'utf8') ?? '', settings())
    } else if (isControlBatch(header)) {
      if (records[0]?.key?.[3] === 1) this.produced.push(...(this.#open.get(producerId) ?? []))
      this.#open.delete(producerId)
    } else {
      if (isTransactionalBatch(header) && !this.#open.has(producerId))
        this.#open.set(producerId, [])
      const pending = isTransactionalBatch(header) ? this.#open.get(producerId) : this.produced
      for (const { key, value, headers } of records) {
        const id = headerText(headers, 'klamm.id') ?? ''
        this.visibleIds.add(id)
        if (baseSequence === -2) continue
        const rules = JSON.parse(headerText(headers, 'klamm.rules') ?? '{}')
        const data = textOf(value, 'base64') ?? null
        pending?.push({ id, name: '', data, rules, orderKey: textOf(key, 'utf8') })
      }
    }
  }

  #commit({ maxTimestamp }: BatchHeader, changes: string, settings: Settings): void {
    const { model } = this
    model.nowMs = maxTimestamp
    const meta = this.hasClockJumps && [...changesOf(changes)].find(([key]) => key === 'M')?.[1]
    if (meta) model.clockMs = (JSON.parse(meta) as { clockMs: number }).clockMs
    if (settings.lockMs !== model.settings.lockMs) {
      model.settings = settings
      model.passedBy.clear()
      model.starts.clear()
    }
    const placed: Job[] = []
    for (const [key, value] of changesOf(changes)) {
      // The store forgets the starts that a clock which is ahead takes for old.
      if (this.hasClockJumps) model.starts.clear()
      if (this.rows.apply(key, value)) this.#changed(key, value)
      // Data that is only moved must stay the same too.
      const job = key[0] === 'p' ? model.jobs.get(numberIn(key)) : undefined
      if (job !== undefined) placed.push(job)
    }
    for (const job of placed) if (!model.touched.has(job)) this.#compare(job)
    this.#must('JOB-4', this.#request === undefined, () => 'a commit has a part of a request')
    const commit = this.counts.push({ ...model.counts }) - 1
    for (const job of model.touched) {
      this.#compare(job)
      const states = this.states.get(job.id) ?? [[0, null]]
      states.push([commit, model.current(job.id)?.state ?? null])
      this.states.set(job.id, states)
    }
    model.touched.clear()
    this.#checkCounts()
  }

  #changed(key: string, value: string): void {
    const { model } = this
    if (key === 'h"mark"') {
      const { name } = (JSON.parse(value) as { definition: { name: string } }).definition
      this.#request = this.requests.get(name)
      const isFirst = this.#request?.expected === undefined
      this.#must('JOB-4', isFirst, () => `request ${name} was applied twice`)
    } else if (key[0] === 's' && value !== '') this.#applyRequest(key, value)
    else if (this.#request !== undefined) return
    else if (key[0] === 'j') this.#jobChanged(numberIn(key))
    else if (key[0] === 'm' && value.startsWith('{"kind":"arrival"')) {
      jobPassedOn(model, this, JSON.parse(value).arrival.job.id)
    } else if (key[0] === 'm' && value.startsWith('{"kind":"reinvoke"')) {
      childSuperseded(model, JSON.parse(value).id)
    } else if (key[0] === 'm' && value.startsWith('{"kind":"deadlock"')) {
      model.mail.deadlocked.add(JSON.parse(value).job.id)
    } else if (key[0] === 'n' && key[9] === 'w' && value !== '') {
      const job = model.jobs.get(numberIn(key))
      if (job !== undefined) formerChildCompleted(model, job, value)
    } else if (key[0] === 'n' && key[9] === 's' && value !== '') {
      // The row of a job need not change with the back-off of its step.
      const job = model.jobs.get(numberIn(key))
      if (job !== undefined) takeBackJump(model, job)
      if (job !== undefined) stepChanged(model, job, JSON.parse(value))
    } else if (key[0] === 'n' && key[9] === 'd' && value !== '') {
      const { ref, state, result, isDeleted, isRetried } = JSON.parse(value) as Partial<Ending> & {
        ref: string
        isRetried?: boolean
      }
      const job = model.jobs.get(numberIn(key))
      if (job && (isRetried || !state)) dependencyRetried(model, job, ref)
      else if (job && state) dependencyChanged(model, job, ref, { state, result, isDeleted })
    } else if (key[0] === 'i' && value === '') {
      const id = JSON.parse(key.slice(1)) as string
      const { window = 'finished', sinceMs = 0 } = model.reservations.get(id) ?? {}
      const isOver = window === 'finished' || sinceMs + window <= model.nowMs
      this.#must('JOB-4', isOver, () => `the reservation of ${id} has ended early`)
      model.reservations.delete(id)
    }
  }

  #applyRequest(key: string, value: string): void {
    const request = this.#request
    this.#request = undefined
    this.#must('JOB-4', request !== undefined, () => `the last request of ${key} was applied again`)
    if (request === undefined) return
    const results = (JSON.parse(value) as ({ noSpace?: unknown } | null)[][])[2] ?? []
    const predicted = request.operations.map((each, i) => {
      // The model does not know when a disk is full.
      const noSpace = results[i]?.noSpace
      if (each.op !== 'startWaits' || noSpace === undefined) return predict(this.model, each)
      const waits = each.waits.filter(({ kind }) => kind !== 'invoke')
      const result = predict(this.model, { ...each, waits })
      return waits.length < each.waits.length ? Object.assign({}, result, { noSpace }) : result
    })
    const [expected, stored] = [resultsText(predicted), resultsText(results)]
    request.expected = expected
    const isSelective = request.operations.some(({ op }) => op === 'change')
    this.#must(isSelective ? 'JOB-23' : 'JOB-4', stored === expected, () => {
      return `${stored} instead of ${expected} for ${brief(request.operations)}`
    })
  }

  #jobChanged(number: number): void {
    const { model } = this
    const [job, row] = [model.jobs.get(number), this.rows.job(number)]
    if (job === undefined && row !== undefined) jobAppeared(model, this, row)
    if (job !== undefined && row === undefined) jobVanished(model, job)
    if (job === undefined || row === undefined) return
    const { start } = job
    jobChanged(model, this, job, row)
    this.settled.add(`${[number, row.settled]}`)
    if (job.start === start) return
    const steps = [...job.steps].map(([name, { end }]) => [name, end?.value] as const)
    for (const { name } of job.failures) steps.push([name, undefined])
    this.claims.set(`${[number, job.start]}`, claimText(job.worker, job, steps))
  }

  #compare(job: Job): void {
    const { number, id, state, attemptsMade, start, at } = job
    const { rows } = this
    const row = rows.job(number)
    const same = (invariant: string, what: string, stored: unknown, expected: unknown): void =>
      this.#must(invariant, stored === expected, () => {
        return `job ${id} (${number}) has the ${what} ${brief(stored)}, not ${brief(expected)}`
      })
    if (job.debouncedAt !== undefined && start === 0 && row?.state === 'delayed') {
      same('JOB-21', 'due time', row.at, at)
    }
    same('JOB-2', 'state', row?.state, this.model.jobs.has(number) ? state : undefined)
    if (row === undefined) return
    same('JOB-2', 'id', row.id, id)
    same('JOB-20', 'version', row.version, versionOf(job))
    same('JOB-3', 'attempts', `${row.attemptsMade}/${row.start}`, `${attemptsMade}/${start}`)
    if (state === 'delayed') same('JOB-5', 'due time', row.at, at)
    same('JOB-2', 'data', rows.data(number), job.data)
    same('JOB-2', 'result', rows.result(number), job.result)
    for (const name of stepNames) {
      const [stored, step] = [rows.step(number, name), job.steps.get(name)]
      const found = stored && `${[stored.endedAt !== undefined, stored.value, !!stored.error]}`
      const expected =
        step && `${[!!step.end, step.end?.value, !!(step.retry ?? step.end?.hasFailed)]}`
      same('JOB-7', `step ${name}`, found, expected)
      const [low = 0, high = 0] = step?.orders ?? []
      const order = stored?.order ?? 0
      same('JOB-7', `end of ${name}`, order, Math.min(Math.max(order, low), high))
      same('JOB-5', `retry of ${name}`, stored?.retryAt, step?.retry?.at)
    }
    for (const [ref, { ending }] of job.dependencies) {
      same('JOB-7', `dependency ${ref}`, rows.dependency(number, ref)?.state, ending?.state)
    }
  }

  #checkCounts(): void {
    const { rows, model } = this
    const { meta } = rows
    const same = (what: string, stored: number | undefined, expected: number): void =>
      this.#must('JOB-2', stored === expected, () => `${what} is ${stored}, not ${expected}`)
    for (const state of jobStates) {
      same(`the count of ${state} jobs`, meta?.counts[state], model.counts[state])
      same(`the length of the list "${state}"`, rows.countOf(listKinds[state]), model.counts[state])
    }
    for (const [name, total] of Object.entries(model.totals)) same(name, meta?.totals[name], total)
    let retrying = 0
    for (const job of model.jobs.values()) {
      if (job.state === 'delayed' && job.attemptsMade > 0) retrying += 1
    }
    same('retrying', meta?.retrying, retrying)
    same('the number of payloads', rows.countOf('p'), model.jobs.size)
    same('the size of referenced data', meta?.referencedBytes ?? 0, rows.referencedBytes)
    const first = Math.min(...rows.references.values())
    this.#must('JOB-15', first >= (meta?.completeFrom ?? 0), () => `${first} was not logged again`)
    same('the count of messages', meta?.outbox, rows.countOf('m'))
    same('the count of schedulers', meta?.schedulers, model.schedulers.size)
  }

  #must(invariant: string, holds: boolean, detail: () => string): void {
    demand(invariant, holds, () => `${this.name} at offset ${this.endOffset - 1}: ${detail()}`)
  }
}

function textOf(bytes: Uint8Array | null | undefined, encoding: 'utf8' | 'base64') {
  if (!bytes) return undefined
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(encoding)
}

function brief(value: unknown): string {
  return `${JSON.stringify(value)}`.replaceAll(/A{20,}/g, '…')
}
