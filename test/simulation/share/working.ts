// A program that runs a worker, whose handler fails, gives up, times out or outlasts a lock.
//
// QUE-2 no job starts before its time

import { KafkaError, UnrecoverableError } from '@klamm/client'
import { demand } from '../violation.ts'
import { cronData, type JobRun, jobName } from './job-ghost.ts'
import { type JobQueue, QueueProgram, type QueueProgramOptions } from './queue-program.ts'
import type { ShareJob } from './share-queue.ts'
import { requireUnreachable } from './sharing.ts'

export interface WorkingOptions extends QueueProgramOptions {
  readonly lockMs: number
  /** The latest time that the clock of any broker may have shown. */
  readonly latestWallMs: () => number
  /** The number of lock events so far. */
  readonly eventCount: () => number
}

export class Working extends QueueProgram<WorkingOptions> {
  protected async use(queue: JobQueue): Promise<void> {
    const { random } = this.process
    const { jobs, lockMs, eventCount, onPromise } = this.options
    while (!this.isStopped) {
      const failed = Promise.withResolvers<unknown>()
      const options = { concurrency: random.pick([1, 3, 20]), timeout: 1.5 * lockMs }
      const worker = queue.worker((job, { signal }) => this.#handle(job, signal), options)
      worker.on('completed', ({ id, data }) => {
        const name = jobName(id, data)
        if (!jobs.confirmedAt.has(name)) jobs.confirmedAt.set(name, eventCount())
        onPromise()
      })
      worker.on('error', error => {
        if (KafkaError.is(error) && error.fatal) failed.resolve(error)
      })
      requireUnreachable(await failed.promise)
    }
  }

  async #handle(
    { id, data, attemptsMade }: ShareJob<string>,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { clock, random, spawn } = this.process
    const { jobs, lockMs, latestWallMs } = this.options
    const name = jobName(id, data)
    const run: JobRun = { name, attemptsMade }
    jobs.runs.push(run)
    const dueMs = data === cronData ? id.split(':').at(-1) : jobs.added.get(data)?.options.runAt
    const earlyMs = Number(dueMs ?? 0) - latestWallMs()
    spawn(async () => demand('QUE-2', earlyMs <= 0, () => `${name} started ${earlyMs} ms early`))
    if (random.chance(0.3)) {
      const isSlow = !this.isCalm && random.chance(0.15)
      await clock.sleep((isSlow ? 2 * lockMs : 50) * random.float())
    }
    const choice = random.float()
    if (choice < 0.02) {
      jobs.unrecoverable.add(name)
      throw new UnrecoverableError('the handler gives up')
    }
    if (choice < (this.isCalm ? 0.05 : 0.2)) throw new Error('the handler fails on purpose')
    if (!signal.aborted) jobs.succeeded.add(name)
    run.returnedAt = jobs.runs.length
    return choice > 0.9 ? 'a result' : undefined
  }
}
