// The jobs of one worker, from a share consumer that processes each record as a job.

import type { Buffer } from 'node:buffer'
import { once } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import type { KafkaError } from '../../errors.ts'
import type { Deserializer } from '../../serde/serde.ts'
import { ShareConsumer } from '../../share/share-consumer.ts'
import type { QueueParts } from '../backend/backend.ts'
import { prepareJob, preparesJobs } from '../backend/preparing.ts'
import { shortPollMs } from '../common/limits.ts'
import type { JobSource, WorkerParts } from '../working/job-source.ts'
import { JobProcessor } from './job-processor.ts'

export class ShareSource<Data, Result> implements JobSource {
  readonly #core: ClientCore
  readonly #consumer: ShareConsumer
  readonly #processor: JobProcessor<Data, Result>
  readonly #onReady: () => void
  #concurrency = 1
  #isRunning = false
  #isClosing = false

  constructor(queue: QueueParts<Data, Result>, worker: WorkerParts<Data, Result>) {
    const { name: groupId, openCore } = queue.context
    this.#core = openCore()
    this.#onReady = worker.onReady
    this.#processor = new JobProcessor(queue, worker)
    const options = {
      groupId,
      topics: [groupId],
      maxWaitMs: shortPollMs,
      onRecordError: 'reject',
    } as const
    this.#consumer = new ShareConsumer(this.#core, {
      ...options,
      value: preparerOf(queue),
      slowHandlerMs: Infinity,
    })
      .on('lockLost', ({ message, error }) => this.#processor.lockLost(message, error))
      .on('recordError', ({ error }) => worker.onError(error))
      .on('prepareError', ({ error }) => worker.onError(error))
  }

  async run(): Promise<void> {
    await this.#processor.start()
    if (this.#isClosing) return
    const running = this.#consumer.run({
      eachMessage: message => this.#processor.process(message),
      concurrency: this.#concurrency,
      autoAccept: false,
    })
    this.#isRunning = true
    // Ignore a failure to join the group here, because the same failure also rejects `running`.
    this.#consumer.joined().then(this.#onReady, () => undefined)
    await running
  }

  setConcurrency(concurrency: number): void {
    if (concurrency === this.#concurrency) return
    this.#concurrency = concurrency
    if (this.#isRunning) this.#consumer.setConcurrency(concurrency)
  }

  setPaused(isPaused: boolean): void {
    if (isPaused) this.#consumer.pause()
    else this.#consumer.resume()
  }

  abortAll(): void {
    this.#processor.abortAll()
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosing = true
    const closed = this.#consumer.close({ timeoutMs })
    this.#processor.freeBlockedSlots()
    await closed
    await this.#shutDown()
  }

  destroy(): Promise<void> {
    return this.#core[Symbol.asyncDispose]()
  }

  readonly #shutDown = once(async () => {
    this.#processor.abortAll()
    await this.#processor.close()
  })
}

/** Makes the share consumer wait for the queue's serdes. The processor decodes the data. */
function preparerOf<D, R>(queue: QueueParts<D, R>): Deserializer<Buffer> | undefined {
  if (!preparesJobs(queue)) return undefined
  return {
    deserialize: bytes => bytes as Buffer,
    prepareDeserialize: bytes =>
      prepareJob(queue, bytes)?.then(
        () => {},
        (error: KafkaError) => Promise.reject(error.cause),
      ),
  }
}
