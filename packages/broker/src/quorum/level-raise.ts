// Raises the feature levels of a cluster that an earlier release has left below the required ones
// (docs/internals/design/controller.md#feature-levels). The broker stays fenced until then.
//
// The broker asks the controller, because that may be of the previous release during a rolling
// upgrade, and would not act by itself.

import { type Clock, type Logger, TaskScope, TimeoutError } from '@klamm/base/env'
import { errorCodes, errorNameOf, KafkaError, UpdateFeatures } from '@klamm/protocol'
import { type MetadataChanges, type MetadataImage, missingLevels } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { ControllerChannel } from '../network/controller-channel.ts'

export interface LevelRaiseOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly controller: Pick<ControllerChannel, 'request'>
  readonly image: () => MetadataImage
  /** The broker epoch of this process in the metadata; -1 until it appears there. */
  readonly publishedEpoch: () => number
  readonly quorumTerm: () => number
  readonly sessionTimeoutMs: number
  readonly onFailure: (error: unknown) => void
}

const requestTimeoutMs = 5_000
const retryMs = 100

/**
 * A broker that was killed stays unfenced for one session under each new controller. One that
 * prevents the raise for this many sessions is running.
 */
const patienceInSessions = 2

export class LevelRaise implements MetadataPublisher, AsyncDisposable {
  readonly name = 'level raise'
  readonly #options: LevelRaiseOptions
  readonly #scope: TaskScope
  #hasBegun = false

  constructor(options: LevelRaiseOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  /** An image without this process's registration may be from before a raise. */
  publish({ after }: MetadataChanges): void {
    if (this.#hasBegun || this.#options.publishedEpoch() < 0) return
    this.#hasBegun = true
    if (missingLevels(after).length === 0) return
    this.#options.log.info('raising the feature levels of the cluster before serving')
    this.#scope.spawn('level raise', signal => this.#raise(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#hasBegun = true
    await this.#scope[Symbol.asyncDispose]()
  }

  async #raise(signal: AbortSignal): Promise<void> {
    const { clock, image, quorumTerm, sessionTimeoutMs } = this.#options
    let refused: { readonly term: number; readonly sinceMs: number } | undefined
    while (missingLevels(image()).length > 0) {
      const refusal = await this.#ask(signal)
      const [term, nowMs] = [quorumTerm(), clock.monotonicMs()]
      if (refusal === undefined) refused = undefined
      else if (refused?.term !== term) refused = { term, sinceMs: nowMs }
      else if (nowMs - refused.sinceMs >= patienceInSessions * sessionTimeoutMs)
        throw cannotJoin(refusal)
      await clock.sleep(retryMs, signal)
    }
  }

  /** Resolves with the controller's reason if it refuses. */
  async #ask(signal: AbortSignal): Promise<string | undefined> {
    const { controller, image } = this.#options
    const featureUpdates = missingLevels(image()).map(({ name, level }) => {
      return { feature: name, maxVersionLevel: level, allowDowngrade: false, upgradeType: 1 }
    })
    const request = { timeoutMs: requestTimeoutMs, featureUpdates, validateOnly: false }
    try {
      const { errorCode, errorMessage } = await controller.request(UpdateFeatures, 1, request, {
        timeoutMs: requestTimeoutMs,
        signal,
        errorOf: response => response.errorCode,
      })
      return errorCode === errorCodes.NONE ? undefined : (errorMessage ?? errorNameOf(errorCode))
    } catch (error) {
      if (error instanceof TimeoutError) return undefined
      throw error
    }
  }
}

function cannotJoin(refusal: string): KafkaError {
  return new KafkaError(
    'UNSUPPORTED_VERSION',
    'this broker cannot run beside the brokers of an older release: stop all brokers, update ' +
      `them, and start them again. The controller refuses to raise the feature levels: ${refusal}`,
  )
}
