// Sends requests to the leader of one job store, and checks each response against its commits.

import type { Random } from '@klamm/base'
import type { Env } from '@klamm/base/env'
import {
  AlterJobs,
  attachData,
  ClaimJobs,
  DescribeJobs,
  detachData,
  errorNameOf,
  isRetriable,
  jobDataOf,
} from '@klamm/protocol'
import type {
  ClaimJobsBody,
  ClaimJobsResult,
  JobOperation,
  JobQueries,
  JobQuery,
  JobState,
} from '@klamm/protocol/jobs'
import { type BrokerAddress, RawClient } from '../raw/raw-client.ts'
import { demand } from '../violation.ts'
import type { WorkerRecord } from './model-moves.ts'
import { brokerIds } from './scenario.ts'
import {
  claimText,
  markOf,
  resultsText,
  type SentRequest,
  type StoreChecker,
} from './store-checker.ts'

type Api = typeof AlterJobs | typeof ClaimJobs | typeof DescribeJobs

const bootstrap = brokerIds.map(id => ({ host: `broker-${id}`, port: 9092 }))

/** As Klamm's client does, moves the large data of an added job to `data`. */
function withBytes(operation: JobOperation, data: Uint8Array[]): object {
  if (operation.op !== 'add' || typeof operation.job.data !== 'string') return operation
  const bytes = jobDataOf(Buffer.from(operation.job.data, 'base64'))
  if (typeof bytes === 'string') return operation
  const job = { ...operation.job, data: bytes }
  return { ...operation, job: detachData(job, data) }
}

export class StoreClient {
  readonly name: string
  readonly record: WorkerRecord = {
    ...{ outcomes: new Map(), received: new Set() },
    ...{ renewedMs: 0, mayRelease: false },
  }
  readonly #store: StoreChecker
  readonly #client: RawClient
  readonly #timeoutMs: number
  #leader: BrokerAddress | undefined
  #sequence = 0

  /** `name` is its session, and its name as a worker. */
  constructor(name: string, store: StoreChecker, env: Env, random: Random) {
    this.name = name
    this.#store = store
    this.#client = new RawClient({ env, random, bootstrap })
    this.#timeoutMs = random.pick([1_000, 3_000])
    store.workers.set(name, this.record)
  }

  close(): void {
    this.#client.close()
  }

  /** With `copies` above 1, acts as if responses were lost. */
  async alter(given: readonly JobOperation[], copies = 1): Promise<void> {
    const sequence = ++this.#sequence
    const mark = `${this.name} ${sequence}`
    const request: SentRequest = { operations: [markOf(mark), ...given] }
    const data: Uint8Array[] = []
    const operations = request.operations.map(each => withBytes(each, data))
    const body = { session: this.name, sequence, operations }
    this.#store.hasBytes ||= data.length > 0
    this.#store.requests.set(mark, request)
    for (let left = copies; left > 0;) {
      const results = await this.#send<unknown[]>(AlterJobs, body, data)
      if (results === undefined) continue
      left -= 1
      this.#must('JOB-4', resultsText(results) === request.expected, () => {
        return `got ${resultsText(results)}, but the committed results are ${request.expected}`
      })
    }
  }

  /** Resolves with undefined if the request has failed. */
  async claim(body: Omit<ClaimJobsBody, 'worker' | 'sequence'>) {
    const [store, record] = [this.#store, this.record]
    const { outcomes = [] } = body
    const sentMs = store.virtualMs()
    for (const outcome of outcomes) record.outcomes.set(`${outcome.claim}`, outcome)
    record.mayRelease ||= body.leaves === true
    const request = { worker: this.name, sequence: ++this.#sequence, ...body }
    const result = await this.#send<ClaimJobsResult>(ClaimJobs, request)
    record.mayRelease ||= result === undefined && body.held !== undefined
    if (result === undefined) return undefined
    if (outcomes.length + result.jobs.length > 0) record.renewedMs = sentMs
    for (const [i, outcome] of outcomes.entries()) {
      const [{ claim }, state] = [outcome, result.outcomes[i]]
      const invokes = outcome.is === 'suspended' && outcome.waits.some(w => w.kind === 'invoke')
      if (invokes && typeof state === 'object' && state.refused === 'KAFKA_STORAGE_ERROR') continue
      const job = store.model.jobs.get(claim[0])
      const isForgotten = job === undefined || job.start > claim[1]
      const isRight = store.settled.has(`${claim}`)
        ? state !== 'stale' || isForgotten
        : state === 'stale' && (isForgotten || job.state !== 'active')
      this.#must('JOB-3', isRight, () => `was told ${state} for the claim ${claim}`)
    }
    for (const job of result.jobs) {
      const steps = (job.steps ?? []).map(({ name, value }) => [name, value] as const)
      const got = claimText(this.name, { ...job, data: job.data as string | null }, steps)
      const committed = store.claims.get(`${job.claim}`)
      this.#must('JOB-3', got === committed, () => `got ${got} as ${job.claim}, not ${committed}`)
    }
    for (const [number, start] of result.revoked) {
      const job = store.model.jobs.get(number)
      const isValid = job?.state === 'active' && job.start === start
      this.#must('JOB-3', !isValid, () => `was told that it has lost the valid claim on ${job?.id}`)
    }
    return result
  }

  /** The answer must be true of a commit between the request and the response. */
  async read(query: JobQuery<'summary' | 'find' | 'list'>): Promise<void> {
    const { counts, states } = this.#store
    const first = counts.length - 1
    const answer = await this.#send<unknown>(DescribeJobs, query)
    if (answer === undefined) return
    const stateAt = (id: string, commit: number): JobState | null =>
      states.get(id)?.findLast(([since]) => since <= commit)?.[1] ?? null
    const isTrue = counts.slice(first).some((then, i) => {
      if (query.op === 'summary') {
        const { counts: told } = answer as JobQueries['summary'][1]
        return Object.entries(then).every(([state, count]) => told[state as JobState] === count)
      }
      if (query.op === 'find') {
        const jobs = answer as JobQueries['find'][1]
        return query.ids.every((id, k) => (jobs[k]?.state ?? null) === stateAt(id, first + i))
      }
      const { items } = answer as JobQueries['list'][1]
      const isAlike = items.every(({ state }) => state === query.state)
      return isAlike && items.length === then[query.state ?? 'waiting']
    })
    this.#must(query.op === 'list' ? 'JOB-2' : 'JOB-4', isTrue, () => {
      return `${JSON.stringify(query)} gave ${JSON.stringify(answer).slice(0, 600)}`
    })
  }

  async #send<T>(api: Api, body: unknown, data: Uint8Array[] = []): Promise<T | undefined> {
    const client = this.#client
    const { topic, partition } = this.#store.model.place
    this.#leader ??= (await client.topic(topic))?.leaders.get(partition)
    const request = {
      topic,
      partitionIndex: partition,
      body: Buffer.from(JSON.stringify(body)),
      data,
    }
    const version = data.length > 0 || (api === ClaimJobs && this.#store.hasBytes) ? 1 : 0
    const response =
      this.#leader &&
      (await client.ask(this.#leader, to => to.request(api, version, request), this.#timeoutMs))
    if (response?.errorCode === 0) {
      const result = JSON.parse(Buffer.from(response.body).toString())
      if (response.data.length === 0) return result
      this.#must('JOB-3', attachData(result.jobs, response.data), () => 'got data without a job')
      return JSON.parse(JSON.stringify(result))
    }
    const error = response && errorNameOf(response.errorCode)
    this.#must('JOB-4', !error || isRetriable(error), () => `${error}: ${response?.errorMessage}`)
    this.#leader = undefined
    await client.env.clock.sleep(100 + client.random.below(400))
    return undefined
  }

  #must(invariant: string, holds: boolean, detail: () => string): void {
    demand(invariant, holds, () => `${this.#store.name}: ${this.name} ${detail()}`)
  }
}
