// Turns jobs into records of the queue's topic, and sends them.

import { jobHeaders } from '@klamm/protocol'
import { isSerialized, type ProducerMessage } from '../../producer/messages.ts'
import type { QueueParts } from '../backend/backend.ts'
import { needsKlamm } from '../errors/errors.ts'
import { randomId } from '../payloads/records.ts'
import { identityKey } from '../topic-records/job-record.ts'
import type { AddOptions, BulkJob, JobOptions } from '../types/types.ts'

const klammOptionNames = [
  'runAt',
  'jobId',
  'key',
  'group',
  'attempts',
  'backoff',
  'timeout',
  'debounce',
  'headers',
] as const

export class JobProducer<Data> {
  readonly #queue: QueueParts<Data, unknown>
  readonly #instance: string
  #count = 0

  constructor(queue: QueueParts<Data, unknown>) {
    this.#queue = queue
    this.#instance = randomId(queue.context.core.env.random, 10)
  }

  /** Resolves with the ids of the jobs. Sends nothing if the queue cannot take one of them. */
  async send(
    jobs: readonly BulkJob<Data>[],
    { transaction, signal }: AddOptions,
  ): Promise<string[]> {
    const { context, data: payloads, producer } = this.#queue
    const ids: string[] = []
    const messages = jobs.map(({ name, data, opts }): ProducerMessage => {
      if (opts !== undefined) checkOptions(opts)
      const id = this.#nextId()
      ids.push(id)
      const headers = { [jobHeaders.id]: id, [jobHeaders.name]: name }
      return { key: identityKey(id, name), value: payloads.encode(data, name), headers }
    })
    if (messages.length === 0) return ids
    const record = {
      topic: context.topics.normal,
      messages: messages as ProducerMessage<never, never>[],
    }
    if (transaction === undefined) await producer().send(record, { signal })
    else await transaction.send({ ...record, ...{ [isSerialized]: true } })
    return ids
  }

  /**
   * An id has the form `time.instance_counter`, with each field in base 36. The separators are
   * unusual so that `timeOfId` reads no false time from an id such as `transfer-1234567890-1`.
   */
  #nextId(): string {
    const time = this.#queue.context.core.env.clock.wallMs().toString(36)
    return `${time}.${this.#instance}_${(this.#count++).toString(36)}`
  }
}

function checkOptions(options: JobOptions): void {
  const { delay, priority = 'normal', dedupFor } = options
  if (delay) throw needsKlamm('the job option delay')
  if (priority !== 'normal') throw needsKlamm('the job option priority')
  if (dedupFor === 'finished') throw needsKlamm("dedupFor: 'finished'")
  const name = klammOptionNames.find(each => options[each] !== undefined)
  if (name !== undefined) throw needsKlamm(`the job option ${name}`)
}
