// Warns of a client that sends an API or a version that is not served. The protocol has no response
// for such a request, so the client only sees its connection close, and may retry in silence.

import type { Clock, Logger } from '@klamm/base/env'
import { apiNameOf, DecodeError, Fetch, Produce, type RequestHeader } from '@klamm/protocol'
import type { Connection } from '../network/connection.ts'
import { ReportedRefusal } from '../network/reported-refusal.ts'
import type { Handler } from './handler.ts'
import { maxMatchedClientIdLength } from './request-subjects.ts'
import type { VersionLimit } from './version-limit.ts'

/** Each pair of a client id and an API gets one warning in this period. */
const periodMs = 3_600_000
/** Clients choose their ids, so the number of pairs needs a limit too. */
const maxWarningsPerPeriod = 100

export class UnsupportedRequests {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #warned = new Set<string>()
  #periodEndMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
  }

  /** Returns the error that closes the connection. */
  refuse(
    { listener, remoteAddress: remote }: Connection,
    header: RequestHeader,
    handler: Handler<never> | undefined,
    limit: VersionLimit | undefined,
  ): DecodeError {
    const { apiKey, apiVersion } = header
    const api = apiNameOf(apiKey)
    const problem = `${api ?? `API key ${apiKey}`} version ${apiVersion} is not supported`
    // With an unknown key, the sender is probably no Kafka client.
    if (api === undefined || listener !== 'client') return new DecodeError(problem)
    const clientId = header.clientId?.slice(0, maxMatchedClientIdLength) ?? null
    if (this.#isDue(`${api} ${clientId}`)) {
      const remedy = remedyFor(apiVersion, handler, limit)
      const fields = { clientId, remote, api, apiVersion }
      this.#log.warn(`closed a client's connection: ${problem}. ${remedy}`, fields)
    }
    return new ReportedRefusal(problem)
  }

  #isDue(pair: string): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs >= this.#periodEndMs) {
      this.#warned.clear()
      this.#periodEndMs = nowMs + periodMs
    }
    if (this.#warned.has(pair) || this.#warned.size >= maxWarningsPerPeriod) return false
    this.#warned.add(pair)
    return true
  }
}

function remedyFor(
  version: number,
  handler: Handler<never> | undefined,
  limit: VersionLimit | undefined,
): string {
  if (handler === undefined || handler.allowedCallers === 'peer') {
    return 'Klamm does not serve this API to clients; turn off the feature that sends it'
  }
  const { schema, versions } = handler
  const [oldest, newest] = versions
  const served = `Klamm serves versions ${oldest} to ${newest}`
  if (version < oldest) {
    const hasOldRecords = schema === Produce || schema === Fetch
    const why = hasOldRecords ? ', and does not convert records to or from older formats' : ''
    return `${served}${why}; upgrade the client, or set its Kafka version to 1.0 or later`
  }
  if (version <= newest && limit !== undefined) {
    return "The broker config klamm.kafka.version hides it; raise that, or lower the client's Kafka version"
  }
  return `${served}; lower the client's Kafka version, or upgrade Klamm`
}
