// Writes audit events to an internal topic in the background. Events that overflow the buffer, or
// are still unwritten at shutdown, go to the broker's log file instead.

import { Backoff, type Random } from '@klamm/base'
import { type Clock, type Logger, TaskScope } from '@klamm/base/env'
import type { ErrorName, NewRecord } from '@klamm/protocol'
import { auditTopic } from '../../metadata/index.ts'
import type { TopicsOnDemand } from '../../metadata/topics-on-demand.ts'
import type { AuditEvent } from './audit-events.ts'

export interface AuditLogOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly random: Random
  readonly topicsOnDemand: TopicsOnDemand
  /** Produces one batch to the audit topic. */
  readonly produce: (records: readonly NewRecord[], signal: AbortSignal) => Promise<ErrorName>
  readonly onFailure: (error: unknown) => void
}

/**
 * The size limit of the buffer, in characters of JSON. This is enough for tens of thousands of
 * events.
 */
const maxWaitingCharacters = 8_000_000
/** The size limit of one batch, far below max.message.bytes. */
const maxBatchCharacters = 250_000

/**
 * Maximum failed requests audited per user and minute, so unauthorized users cannot fill the disks.
 */
const maxFailedPerMinute = 100
const minuteMs = 60_000
const retryBackoff = { initialMs: 100, maxMs: 5_000 }

interface Waiting {
  readonly event: AuditEvent
  readonly json: string
}

export class AuditLog implements AsyncDisposable {
  readonly #options: AuditLogOptions
  readonly #scope: TaskScope
  readonly #waiting: Waiting[] = []
  #waitingCharacters = 0
  #isWriting = false
  /**
   * The number of failed requests per user in the current minute. A request counts as failed only
   * if none of its operations succeeded.
   */
  readonly #failureCounts = new Map<string, number>()
  #minute = 0

  constructor(options: AuditLogOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  /** Queues the event without waiting for the write. */
  add(event: AuditEvent): void {
    if (event.items.every(({ error }) => error !== 'NONE') && this.#isRateLimited(event)) return
    const json = JSON.stringify(event)
    if (this.#waitingCharacters + json.length > maxWaitingCharacters) {
      this.#logInstead(event)
      return
    }
    this.#waiting.push({ event, json })
    this.#waitingCharacters += json.length
    if (this.#isWriting) return
    this.#isWriting = true
    this.#scope.spawn('write the audit log', async signal => {
      try {
        await this.#write(signal)
      } finally {
        this.#isWriting = false
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
    for (const { event } of this.#waiting.splice(0)) this.#logInstead(event)
  }

  #isRateLimited({ user, time }: AuditEvent): boolean {
    const minute = Math.floor(time / minuteMs)
    if (minute !== this.#minute) this.#failureCounts.clear()
    this.#minute = minute
    const count = (this.#failureCounts.get(user) ?? 0) + 1
    this.#failureCounts.set(user, count)
    if (count === maxFailedPerMinute + 1) {
      this.#options.log.warn(
        'audit rate limit reached: further failed requests of this user are not audited ' +
          'until the next minute',
        { user },
      )
    }
    return count > maxFailedPerMinute
  }

  async #write(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#options
    const backoff = new Backoff(retryBackoff, random)
    while (this.#waiting.length > 0) {
      const some = this.#nextBatch()
      if (await this.#tryProduce(some, signal)) {
        this.#waiting.splice(0, some.length)
        for (const { json } of some) this.#waitingCharacters -= json.length
        backoff.succeeded()
      } else {
        await clock.sleep(backoff.failed(), signal)
      }
    }
  }

  #nextBatch(): readonly Waiting[] {
    let characters = 0
    const end = this.#waiting.findIndex(({ json }) => {
      characters += json.length
      return characters > maxBatchCharacters
    })
    return this.#waiting.slice(0, end < 0 ? undefined : Math.max(1, end))
  }

  /** Produces one batch. If the response is lost, the retry may duplicate the events. */
  async #tryProduce(events: readonly Waiting[], signal: AbortSignal): Promise<boolean> {
    const { topicsOnDemand, produce } = this.#options
    const error = await produce(events.map(recordOf), signal)
    if (error === 'UNKNOWN_TOPIC_OR_PARTITION') topicsOnDemand.ensure(auditTopic)
    return error === 'NONE'
  }

  #logInstead(event: AuditEvent): void {
    this.#options.log.warn('audit event could not be written to the audit topic', { ...event })
  }
}

function recordOf({ event, json }: Waiting): NewRecord {
  const encoder = new TextEncoder()
  return { key: encoder.encode(event.user), value: encoder.encode(json), timestamp: event.time }
}
