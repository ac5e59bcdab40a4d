// Starts the broker of `klamm broker` again in its process, if a start repairs what has stopped it.

import { CorruptIndexError } from '@klamm/broker'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import { HostBroker, type HostBrokerOptions } from './host-broker.ts'

/** A disk that damages the batch index more often than this needs a person. */
const maxRestarts = 3

export class RestartedBroker {
  current: HostBroker | undefined
  readonly #settings: BrokerSettings
  readonly #options: HostBrokerOptions
  readonly #onFailure: (error: unknown) => void
  #restartCount = 0
  /** Never rejects. */
  #restarted: Promise<void> = Promise.resolve()
  #isStopping = false
  /** The last fatal error, until a later broker is ready. */
  #failure: Error | undefined

  constructor(
    settings: BrokerSettings,
    options: HostBrokerOptions,
    onFailure: (error: unknown) => void,
  ) {
    this.#settings = settings
    this.#options = { ...options, declaredIn: new Set<string>() }
    this.#onFailure = onFailure
  }

  async start(): Promise<void> {
    const broker = await HostBroker.start(this.#settings, this.#options)
    this.current = broker
    await broker.opened
    void broker.failure.then(error => {
      this.#restarted = this.#restart(broker, error).catch(this.#onFailure)
    })
  }

  async ready(): Promise<void> {
    const broker = this.current
    try {
      await broker?.ready()
    } catch (error) {
      if (!(error instanceof CorruptIndexError)) throw error
      await broker?.failure
      await this.#restarted
      if (this.current === broker) throw error
      await this.ready()
    }
  }

  /** A broker that has failed hands nothing over, and makes no last restore point. */
  async stop(handOverMs: number): ReturnType<HostBroker['stop']> {
    this.#isStopping = true
    await this.#restarted
    const left = await this.current?.stop(handOverMs)
    if (left !== undefined || this.#failure === undefined) return left
    const problem =
      this.#failure instanceof CorruptIndexError
        ? 'the broker was stopped before it had rebuilt its corrupt batch index'
        : 'the broker has failed before it could hand over'
    this.#options.log.error(`${problem}: keep its data directory, and start it again`)
    return { problem, hasSurvivors: true }
  }

  async #restart(failed: HostBroker, error: Error): Promise<void> {
    this.#failure = error
    if (!(error instanceof CorruptIndexError)) throw error
    if (this.#restartCount === maxRestarts) throw error
    this.#restartCount += 1
    await failed.stop(0)
    if (this.#isStopping) return
    this.#options.log.warn('restarting the broker to rebuild its batch index')
    await this.start()
    const onReady = (): void => {
      if (!this.#isStopping && this.#failure === error) this.#failure = undefined
    }
    // A failure is reported through `failure`.
    this.current?.ready().then(onReady, () => {})
  }
}
