// The base class of adders and workers: a program that opens the queue, retrying for as long as
// necessary, and closes it.

import type { QueueOptions } from '@klamm/client'
import type { ClientProcess, Program } from '../clients/machine.ts'
import { type JobGhost, queueName } from './job-ghost.ts'
import { type ShareJob, ShareQueue, type ShareWorker } from './share-queue.ts'
import { requireKafkaError } from './sharing.ts'

/** What the programs use of a `Queue` or a `ShareQueue`. */
export interface JobQueue
  extends Pick<ShareQueue<string>, 'addBulk' | 'cancel' | 'upsertJobScheduler' | 'close'> {
  add(name: string, data: string): Promise<unknown>
  worker(
    handler: (
      job: ShareJob<string>,
      context: { signal: AbortSignal },
    ) => Promise<string | undefined>,
    options: { concurrency: number; timeout: number },
  ): ShareWorker<string>
}

export interface QueueProgramOptions {
  readonly jobs: JobGhost
  /** Those of a job store. Without them, the queue is a share group. */
  readonly settings?: QueueOptions<string, string | undefined>
  /** Called when a broker has acknowledged something, which is the best moment for a power cut. */
  readonly onPromise: () => void
}

export abstract class QueueProgram<Options extends QueueProgramOptions> implements Program {
  /** After its close timeout, a queue waits for aborted handlers, acknowledgements and events. */
  readonly extraCloseMs = 7_000
  protected readonly process: ClientProcess
  protected readonly options: Options
  protected isCalm = false
  protected isStopped = false
  readonly #abort = new AbortController()
  #opening: Promise<JobQueue | undefined> | undefined

  constructor(process: ClientProcess, options: Options) {
    this.process = process
    this.options = options
  }

  async run(): Promise<void> {
    const queue = await this.opened()
    if (queue !== undefined) await this.use(queue)
  }

  calm(): void {
    this.isCalm = true
  }

  async finish(): Promise<void> {}

  async close(timeoutMs: number): Promise<void> {
    this.isStopped = true
    this.#abort.abort()
    await (await this.opened())?.close({ timeoutMs })
  }

  protected abstract use(queue: JobQueue): Promise<void>

  /** Resolves with the queue, or with undefined if the program was closed before it opened. */
  protected opened(): Promise<JobQueue | undefined> {
    this.#opening ??= this.#open()
    return this.#opening
  }

  async #open(): Promise<JobQueue | undefined> {
    const { kafka, clock } = this.process
    const { signal } = this.#abort
    const { settings } = this.options
    if (settings === undefined) return new ShareQueue<string>(kafka, queueName)
    while (!signal.aborted) {
      try {
        return await kafka.queue(queueName, { ...settings, signal })
      } catch (error) {
        requireKafkaError(error)
        await clock.sleep(100)
      }
    }
    return undefined
  }
}
