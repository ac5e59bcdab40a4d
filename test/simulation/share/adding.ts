// A program that adds jobs: plain, delayed, with an id, a key or a priority, in bulk and in
// transactions. It cancels some, and sets up the cron schedule whenever it starts.

import { type JobOptions, KafkaError, type Producer } from '@klamm/client'
import { demand } from '../violation.ts'
import { type AddedJob, cronData, cronIntervalMs } from './job-ghost.ts'
import { type JobQueue, QueueProgram, type QueueProgramOptions } from './queue-program.ts'
import type { QueueLoadOptions } from './share-options.ts'
import { requireKafkaError } from './sharing.ts'

export interface AddingOptions extends QueueProgramOptions {
  readonly load: QueueLoadOptions
}

export const schedulerId = 'clock'
const maxDelayMs = 4_000
const transactionTimeoutMs = 2_000
const changedItsMind = new Error('the program aborts its transaction')

export class Adding extends QueueProgram<AddingOptions> {
  readonly #pending = new Set<Promise<void>>()
  #producer: Producer | undefined
  #isInTransaction = false
  #hasScheduled = false
  #count = 0

  protected async use(queue: JobQueue): Promise<void> {
    const { clock, random } = this.process
    const { hasCron, hasTransactions, meanPauseMs } = this.options.load
    if (hasCron && !this.isStopped) this.#spawn(this.#schedule(queue))
    while (!this.isStopped) {
      const transacts = hasTransactions && !this.#isInTransaction && random.chance(0.4)
      this.#spawn(transacts ? this.#transact(queue) : this.#add(queue))
      await clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
    }
  }

  /** Checks that a job can be added once all brokers are up. */
  override async finish(): Promise<void> {
    this.isStopped = true
    const queue = await this.opened()
    await Promise.all(this.#pending)
    // Upsert only if no earlier upsert succeeded: a repeated one would revive a schedule that has
    // stopped, and so hide that bug.
    if (this.options.load.hasCron && !this.#hasScheduled && queue) await this.#schedule(queue)
    const job = this.#newJob({}, false)
    await queue?.add('job', job.data).catch((error: unknown) => {
      demand('LIV-P1', false, () => `${job.data} cannot be added: ${error}`)
    })
    job.result = 'stored'
  }

  override async close(timeoutMs: number): Promise<void> {
    await Promise.all([super.close(timeoutMs), this.#producer?.close({ timeoutMs })])
  }

  #spawn(work: Promise<unknown>): void {
    const done = work.then(() => {}, requireKafkaError).finally(() => this.#pending.delete(done))
    this.#pending.add(done)
    this.process.spawn(() => done)
  }

  async #schedule(queue: JobQueue): Promise<void> {
    const repeat = { pattern: `*/${cronIntervalMs / 1_000} * * * * *`, missed: 'all' } as const
    await queue.upsertJobScheduler(schedulerId, repeat, { data: cronData })
    this.#hasScheduled = true
  }

  async #add(queue: JobQueue): Promise<void> {
    const { clock, random } = this.process
    const jobs = this.#newJobs(false)
    const added = await queue.addBulk(jobs.map(bulkJob))
    for (const [i, job] of jobs.entries()) job.result = added[i]?.duplicate ? 'duplicate' : 'stored'
    this.options.onPromise()
    const [[job], [first]] = [jobs, added]
    if (job === undefined || first === undefined || job.options.jobId !== undefined) return
    if (!random.chance(job.options.runAt === undefined ? 0.05 : 0.4)) return
    // Near its due time, the cancellation races with the move.
    const dueInMs = Number(job.options.runAt ?? 0) - clock.wallMs()
    await clock.sleep(Math.max(0, random.chance(0.5) ? dueInMs - 20 * random.float() : dueInMs / 2))
    if (this.isStopped) return
    job.cancellation = 'requested'
    job.cancellation = await queue.cancel(first.id)
  }

  async #transact(queue: JobQueue): Promise<void> {
    const { kafka, machine, clock, random } = this.process
    const producer =
      this.#producer ?? kafka.producer({ transactionalId: machine, transactionTimeoutMs })
    const jobs = this.#newJobs(true)
    this.#producer = producer
    this.#isInTransaction = true
    try {
      await producer.transaction(async transaction => {
        await queue.addBulk(jobs.map(bulkJob), { transaction })
        await clock.sleep(300 * random.float())
        if (random.chance(0.3)) throw changedItsMind
      })
      for (const job of jobs) job.result = 'stored'
    } catch (error) {
      const code = KafkaError.is(error) ? error.code : undefined
      if (code !== 'ERR_COMMIT_UNKNOWN') for (const job of jobs) job.result = 'aborted'
      // A delayed InitProducerId of an earlier process may fence this producer.
      if (code === 'PRODUCER_FENCED' && !this.isStopped) {
        this.#producer = undefined
        await producer.close({ timeoutMs: 0 })
      }
      if (error !== changedItsMind) throw error
    } finally {
      this.#isInTransaction = false
    }
  }

  #newJobs(isTransactional: boolean): AddedJob[] {
    const { clock, random } = this.process
    const { order } = this.options.load
    return Array.from({ length: random.pick([1, 1, 1, 2, 5]) }, () => {
      // Ids are shared by all adders, and change every few seconds.
      const jobId = `id-${Math.floor(clock.wallMs() / 3_000) % 1_000}`
      const options = {
        ...(random.chance(0.3) && {
          runAt: Math.ceil(clock.wallMs() + maxDelayMs * random.float()),
        }),
        ...(!isTransactional && random.chance(0.15) && { jobId }),
        ...(order === 'keys' && random.chance(0.8) && { key: `key-${random.below(3)}` }),
        ...(order === 'priorities' && {
          priority: random.pick(['high', 'normal', 'low'] as const),
        }),
      }
      return this.#newJob(options, isTransactional)
    })
  }

  #newJob(options: JobOptions, isTransactional: boolean): AddedJob {
    const { name } = this.process
    const data = `${name}/${++this.#count}`
    const isInOrder = options.key !== undefined && options.runAt === undefined && !isTransactional
    const sequence = isInOrder ? `${name} ${options.key}` : undefined
    const job: AddedJob = { data, options, sequence, result: 'unknown', cancellation: 'none' }
    this.options.jobs.added.set(data, job)
    return job
  }
}

function bulkJob({ data, options }: AddedJob) {
  return { name: 'job', data, opts: options }
}
