// Obtains a producer id from any broker. An id is needed when the first records need sequence
// numbers, and again when the current id is fenced or its epochs are exhausted.

import { Backoff } from '@klamm/base'
import { errorCodes, errorNameOf, InitProducerId } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { isHandedOver, KafkaError, type KafkaErrorCode } from '../errors.ts'
import { shareForOneBroker } from '../limits.ts'
import type { Accumulator } from './accumulator/accumulator.ts'
import type { BatchBytes } from './batch-bytes.ts'
import type { SendCall } from './send-call.ts'

/** Kafka ignores the transaction timeout of a non-transactional producer. */
const newProducer = {
  transactionalId: null,
  transactionTimeoutMs: 0x7fff_ffff,
  producerId: -1,
  producerEpoch: -1,
} as const

export interface ProducerIdRequesterOptions {
  readonly core: ClientCore
  readonly accumulator: Accumulator<BatchBytes, SendCall>
  /** Called when the background task that obtains a producer id finishes, successfully or not. */
  readonly onOver: () => void
}

export class ProducerIdRequester {
  readonly #core: ClientCore
  readonly #accumulator: Accumulator<BatchBytes, SendCall>
  readonly #onOver: () => void
  #isRequesting = false

  constructor({ core, accumulator, onOver }: ProducerIdRequesterOptions) {
    this.#core = core
    this.#accumulator = accumulator
    this.#onOver = onOver
  }

  /** Sends one InitProducerId request. Rejects with KafkaError. */
  async request(signal: AbortSignal): Promise<void> {
    const { brokers, options } = this.#core
    const timeoutMs = options.requestTimeoutMs * shareForOneBroker
    const response = await brokers.request('any', InitProducerId, newProducer, {
      signal,
      timeoutMs,
    })
    const { errorCode, producerId, producerEpoch } = response
    if (errorCode === errorCodes.NONE) {
      this.#accumulator.setProducerId({ producerId, producerEpoch })
      return
    }
    const name = errorNameOf(errorCode)
    throw new KafkaError(name, `failed to obtain a producer id: ${name}`)
  }

  /**
   * Requests a producer id in the background. Retries until a request succeeds or fails
   * permanently, or until no records are left to send.
   */
  start(): void {
    if (this.#isRequesting) return
    this.#isRequesting = true
    this.#core.scope.spawn('producer id', async signal => {
      try {
        await this.#requestWithRetries(signal)
      } finally {
        this.#isRequesting = false
        this.#onOver()
      }
    })
  }

  async #requestWithRetries(signal: AbortSignal): Promise<void> {
    const { env, options } = this.#core
    const backoff = new Backoff(options.retry, env.random)
    while (!signal.aborted && !this.#accumulator.isEmpty) {
      try {
        await this.request(signal)
        this.#core.problem.of('starting a producer').succeeded()
        return
      } catch (error) {
        if (signal.aborted) return
        if (!KafkaError.is(error)) throw error
        const { code, message, retriable } = error
        const failure = { code, message: hintFor(code, message), cause: error }
        // A malformed response may be the result of transient corruption, so retry.
        if ((!retriable && code !== 'ERR_PROTOCOL') || isHandedOver(error)) {
          this.#accumulator.onFatalProducerIdFailure(failure)
          return
        }
        this.#core.problem.of('starting a producer').failed(error)
        this.#accumulator.onRetriableProducerIdFailure(failure)
      }
      await env.clock.sleep(backoff.failed(), signal)
    }
  }
}

function hintFor(code: KafkaErrorCode, message: string): string {
  if (code !== 'ERR_UNSUPPORTED_VERSION' && code !== 'CLUSTER_AUTHORIZATION_FAILED') return message
  return `${message}; set \`idempotent: false\` to send without a producer id`
}
