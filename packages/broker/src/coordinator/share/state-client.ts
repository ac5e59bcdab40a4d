// Sends ShareState requests to the share coordinator of a group, which may be on this broker or
// another. A request is retried while the share state topic is being created, or while the
// coordinator is moving to another broker or loading its state. Every request is idempotent.

import { shardPartition } from '@klamm/base'
import { type Clock, Deadline, NetworkError, TimeoutError } from '@klamm/base/env'
import { type ErrorName, errorNameOf, KafkaError, ShareState } from '@klamm/protocol'
import { type MetadataImage, noLeader, shareStateTopic } from '../../metadata/index.ts'
import type { TopicsOnDemand } from '../../metadata/topics-on-demand.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import { type StateReply, type StateRequest, stateActions } from './core/types.ts'

export interface StateClientOptions {
  readonly clock: Clock
  readonly image: () => MetadataImage
  readonly topicsOnDemand: TopicsOnDemand
  readonly send: SendToBroker
  /** The timeout of one request, including its retries. */
  readonly timeoutMs: number
}

const retriable: ReadonlySet<ErrorName> = new Set([
  'NOT_COORDINATOR',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
] as const)

/** The first retry waits `firstRetryMs`. Each later retry doubles the wait, up to `maxRetryMs`. */
const firstRetryMs = 2
const maxRetryMs = 100

export class StateClient {
  readonly #options: StateClientOptions

  constructor(options: StateClientOptions) {
    this.#options = options
  }

  /**
   * Sends a request to the share coordinator, with retries. Rejects with:
   * - `signal.reason` if the signal is aborted
   * - a KafkaError if the coordinator returns an error that cannot be retried
   * - the KafkaError COORDINATOR_NOT_AVAILABLE on timeout. The request may still take effect.
   */
  async request(request: StateRequest, signal: AbortSignal): Promise<StateReply> {
    const { clock, timeoutMs } = this.#options
    using deadline = new Deadline(clock, timeoutMs, 'the request to the share coordinator', signal)
    try {
      for (let pauseMs = firstRetryMs; ; pauseMs = Math.min(2 * pauseMs, maxRetryMs)) {
        const reply = await this.#attempt(request, deadline.signal)
        if (reply !== undefined) return reply
        await clock.sleep(pauseMs, deadline.signal)
      }
    } catch (error) {
      if (!(error instanceof TimeoutError) || signal.aborted) throw error
      throw new KafkaError('COORDINATOR_NOT_AVAILABLE', error.message)
    }
  }

  /** Resolves with undefined if the request must be retried. */
  async #attempt(request: StateRequest, signal: AbortSignal): Promise<StateReply | undefined> {
    const { image, topicsOnDemand, send } = this.#options
    const partitions = image().topics.byName(shareStateTopic)?.partitions
    if (partitions === undefined) {
      topicsOnDemand.ensure(shareStateTopic)
      return undefined
    }
    const leader =
      partitions[shardPartition(request.groupId, partitions.length)]?.leader ?? noLeader
    if (leader === noLeader) return undefined
    try {
      const message = { ...request, action: stateActions.indexOf(request.action) }
      const response = await send(leader, ShareState, 0, message, signal)
      const error = errorNameOf(response.errorCode)
      if (error === 'NONE') return response
      if (retriable.has(error)) return undefined
      const problem =
        error === 'GROUP_MAX_SIZE_REACHED'
          ? 'has reached its memory limit; subscribe to fewer topics or delete unused share groups'
          : `rejected the ${request.action} request`
      throw new KafkaError(error, `the share coordinator ${problem}`)
    } catch (error) {
      if (error instanceof NetworkError) return undefined
      throw error
    }
  }
}
