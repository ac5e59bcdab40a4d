// Keeps clients away from a broker until it is ready for the first time
// (docs/internals/design/controller.md#starting-a-broker). Kafka opens its ports only then. Klamm
// binds them earlier, so it resets the connections instead.

import type { BufferOwner } from '@klamm/base'
import { type Clock, Notifier } from '@klamm/base/env'
import {
  ApiVersions,
  decodeRequest,
  encodeResponse,
  errorCodes,
  peekRequestHeader,
  RecoverQuorum,
  recoverySoftwareName,
} from '@klamm/protocol'
import type { MetadataChanges } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { Answer, Connection, ResponseChunks } from '../network/connection.ts'
import { owner } from '../security/principal.ts'
import { buildApiVersionsResponse } from './advertised-versions.ts'

/**
 * How long a request waits for the broker to become ready, in ms. KafkaJS gives its first request
 * one second, and does not try another broker after a timeout.
 */
const startWaitMs = 500

export interface StartGateOptions {
  readonly clock: Clock
  readonly brokerId: number
  /** The broker epoch of this process in the metadata; -1 until it appears there. */
  readonly publishedEpoch: () => number
  /** Whether `answer` may suspend a connection, which only stops requests that have not begun. */
  readonly keepsOrder: () => boolean
  readonly answer: Answer
}

export class StartGate implements MetadataPublisher {
  readonly name = 'start gate'
  readonly #options: StartGateOptions
  readonly #opened: Notifier
  #isOpen = false

  constructor(options: StartGateOptions) {
    this.#options = options
    this.#opened = new Notifier(options.clock)
  }

  get isOpen(): boolean {
    return this.#isOpen
  }

  /**
   * Opens once the metadata shows this process as unfenced. The metadata then includes everything
   * that was committed before the start. A broker that is fenced later keeps serving, as in Kafka.
   */
  publish({ after }: MetadataChanges): void {
    const { brokerId, publishedEpoch } = this.#options
    if (this.#isOpen || publishedEpoch() < 0 || !after.cluster.isUnfenced(brokerId)) return
    this.#isOpen = true
    this.#opened.notify()
  }

  /** Rejects with the signal's reason if it aborts first. */
  async whenOpen(signal: AbortSignal): Promise<void> {
    if (!this.#isOpen) await this.#opened.wait(undefined, signal)
  }

  answer(
    connection: Connection,
    frame: Uint8Array,
    buffers?: BufferOwner,
  ): Promise<ResponseChunks> {
    const mayPass = this.#isOpen || connection.listener === 'peer'
    return mayPass
      ? this.#options.answer(connection, frame, buffers)
      : this.#hold(connection, frame)
  }

  async #hold(connection: Connection, frame: Uint8Array): Promise<ResponseChunks> {
    if (connection.principal === owner && isForRecovery(frame))
      return this.#options.answer(connection, frame)
    using _suspension = this.#options.keepsOrder() ? connection.suspend('briefly') : undefined
    await this.#opened.wait(startWaitMs, connection.signal)
    if (this.#isOpen) return this.#options.answer(connection, frame)
    const response = notReadyResponse(frame)
    if (response === undefined) connection.reset('the broker is not ready yet')
    return response
  }
}

/**
 * A broker that restarts without a quorum never opens, but can be recovered. It has not loaded its
 * users and ACLs, so only the cluster's owner may do that.
 */
export function isForRecovery(frame: Uint8Array): boolean {
  const { apiKey, apiVersion, bodyOffset } = peekRequestHeader(frame)
  if (apiKey === RecoverQuorum.key) return true
  if (apiKey !== ApiVersions.key || apiVersion > ApiVersions.versions[1]) return false
  return (
    decodeRequest(ApiVersions, apiVersion, frame, bodyOffset).clientSoftwareName ===
    recoverySoftwareName
  )
}

/**
 * Tells Klamm's client why it cannot connect. Undefined for other clients, which may treat an error
 * in ApiVersions as fatal.
 */
export function notReadyResponse(
  frame: Uint8Array,
  errorCode: number = errorCodes.BROKER_NOT_AVAILABLE,
): ResponseChunks {
  const { apiKey, apiVersion, correlationId, bodyOffset } = peekRequestHeader(frame)
  if (apiKey !== ApiVersions.key || apiVersion > ApiVersions.versions[1]) return undefined
  const client = decodeRequest(ApiVersions, apiVersion, frame, bodyOffset)
  if (!['klamm', recoverySoftwareName].includes(client.clientSoftwareName)) return undefined
  const response = buildApiVersionsResponse(errorCode, [])
  return encodeResponse(ApiVersions, apiVersion, correlationId, response)
}
