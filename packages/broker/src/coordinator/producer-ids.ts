// Hands out producer ids. The controller reserves blocks of ids for this broker and never assigns
// the same block again (invariant IDEM-5).

import { type Clock, TimeoutError } from '@klamm/base/env'
import { AllocateProducerIds, errorCodes, errorNameOf, KafkaError } from '@klamm/protocol'
import type { ControllerChannel } from '../network/controller-channel.ts'

export interface ProducerIdsOptions {
  readonly brokerId: number
  readonly brokerEpoch: () => number
  readonly clock: Clock
  readonly controller: ControllerChannel
}

const blockTimeoutMs = 5_000

export class ProducerIds implements ProducerIdSource {
  readonly #options: ProducerIdsOptions
  #nextId = 0
  /** The end of the block (exclusive). */
  #blockEnd = 0
  #fetching: Promise<void> | undefined
  readonly #stop = new AbortController()

  constructor(options: ProducerIdsOptions) {
    this.#options = options
  }

  async next(signal: AbortSignal): Promise<number> {
    while (this.#nextId >= this.#blockEnd) {
      // All callers share one request, so the first caller's signal must not abort it.
      this.#fetching ??= this.#fetchBlock().finally(() => {
        this.#fetching = undefined
      })
      await this.#fetching
      signal.throwIfAborted()
    }
    const id = this.#nextId
    this.#nextId += 1
    return id
  }

  stop(): void {
    this.#stop.abort(new KafkaError('COORDINATOR_NOT_AVAILABLE', 'the broker is shutting down'))
  }

  async #fetchBlock(): Promise<void> {
    const { brokerId, brokerEpoch, controller } = this.#options
    try {
      const block = await controller.request(
        AllocateProducerIds,
        0,
        { brokerId, brokerEpoch: brokerEpoch() },
        {
          timeoutMs: blockTimeoutMs,
          signal: this.#stop.signal,
          errorOf: ({ errorCode }) => errorCode,
        },
      )
      if (block.errorCode !== errorCodes.NONE) {
        throw unavailable(`producer id allocation failed: ${errorNameOf(block.errorCode)}`)
      }
      this.#nextId = block.producerIdStart
      this.#blockEnd = block.producerIdStart + block.producerIdLen
    } catch (error) {
      if (error instanceof TimeoutError)
        throw unavailable('timed out requesting producer ids from the controller')
      throw error
    }
  }
}

/** Creates an error that clients treat as retriable. */
function unavailable(message: string): KafkaError {
  return new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', message)
}

/** Allocates producer ids that are unique in the cluster. */
export interface ProducerIdSource {
  /** Rejects with KafkaError COORDINATOR_LOAD_IN_PROGRESS if no id block was allocated in time. */
  next(signal: AbortSignal): Promise<number>
}
