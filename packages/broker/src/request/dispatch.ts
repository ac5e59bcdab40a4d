// Dispatches a request frame: decodes it, runs its handler or forwards it to the controller, and
// encodes the response. This is the one place where request failures are classified.

import { assert, type BufferOwner, concatBytes, keep, putInt32, totalBytes } from '@klamm/base'
import type { Clock, Logger } from '@klamm/base/env'
import {
  type ApiSchema,
  ApiVersions,
  decodeRequest,
  decodeResponse,
  type ErrorName,
  encodeResponse,
  errorCodes,
  Fetch,
  KafkaError,
  Produce,
  peekRequestHeader,
  type RequestHeader,
  type RequestOf,
  type ResponseOf,
  ShareFetch,
} from '@klamm/protocol'
import { apiKeyOf, type Connection, type ResponseChunks } from '../network/connection.ts'
import type { ClientQuotaUsage } from '../quota/client-quota-usage.ts'
import { type AuditEvent, isAudited, itemsOf } from '../security/audit/audit-events.ts'
import { type Access, unrestricted } from '../security/authorization/access.ts'
import type { Sender } from '../security/principal.ts'
import { brokerPrincipal, type Principal } from '../security/principal.ts'
import { advertised, buildApiVersionsResponse } from './advertised-versions.ts'
import { classify, clientErrorName, type Failure, RequestFailures } from './failures.ts'
import { handleAllowed } from './guard.ts'
import {
  CloseConnection,
  type Handler,
  type InjectedError,
  noResponse,
  type RequestContext,
} from './handler.ts'
import { InterceptedRequest } from './intercepted-request.ts'
import type { Interceptor } from './interception.ts'
import type { PendingMetadata } from './pending-metadata.ts'
import { maxMatchedClientIdLength, type SubjectLookup } from './request-subjects.ts'
import { UnsupportedRequests } from './unsupported-requests.ts'
import type { VersionLimit } from './version-limit.ts'

interface Interception {
  readonly interceptor: Interceptor
  readonly lookup: SubjectLookup
}

export interface DispatchOptions<Services> {
  readonly handlers: readonly Handler<Services>[]
  readonly services: Services
  readonly versionLimit?: VersionLimit | undefined
  /** True when this broker is the active controller. */
  readonly isController: () => boolean
  /** Forwards a request frame to the active controller; resolves with the response frame's body. */
  readonly forward: (
    frame: Uint8Array,
    context: RequestContext,
    handler: Pick<Handler<Services>, 'isIdempotent'>,
  ) => Promise<Uint8Array>
  readonly pendingMetadata: Pick<PendingMetadata, 'isWorthWaiting' | 'whenApplied'>
  readonly clock: Clock
  readonly log: Logger
  /** Returns a client's permissions, by principal and address. */
  readonly accessOf: (sender: Sender) => Access
  /** Returns the object that tracks a client's quota usage; undefined if it has no quota. */
  readonly accountOf: (user: Principal, clientId: string | null) => ClientQuotaUsage | undefined
  /**
   * Records an audit event. Called for each request that tries to change state, while ACLs are
   * enforced.
   */
  readonly onChange: (
    schema: ApiSchema,
    context: RequestContext,
    items: AuditEvent['items'],
  ) => void
  /** Called with the size of each request of a client, unless its handler `pacesItself`. */
  readonly onRequest?: (bytes: number) => void
  /** Fault injection for the requests of clients. */
  readonly interception?: Interception | undefined
  /** Receives a Raft message from another broker. These messages get no response. */
  readonly onPeerMessage: (frame: Uint8Array) => void
  /** Receives a follower's frame of push replication, which gets no response either. */
  readonly onPushProgress?: (connection: Connection, frame: Uint8Array) => void
  /** Receives a frame of `demotion/ping-frames.ts`, which gets no response either. */
  readonly onPing?: (frame: Uint8Array) => void
  /** Called when a bug is detected, after which the broker's state cannot be trusted. */
  readonly onBug: (error: unknown) => void
}

/**
 * The private API key for Raft messages. They get no response and are accepted only on the
 * inter-broker network. The request body is the Raft message.
 */
export const raftMessageKey = 32_000
/** Like `raftMessageKey`, for the frames in `replication/push-frames.ts`. */
export const pushProgressKey = 32_001
/** Like `raftMessageKey`, for the frames in `demotion/ping-frames.ts`. */
export const pingKey = 32_002

export class Dispatch<Services> {
  readonly #options: DispatchOptions<Services>
  readonly #byKey = new Map<number, Handler<Services>>()
  readonly #failures: RequestFailures
  readonly #unsupportedRequests: UnsupportedRequests

  constructor(options: DispatchOptions<Services>) {
    this.#options = options
    this.#failures = new RequestFailures(options.clock, options.log)
    this.#unsupportedRequests = new UnsupportedRequests(options.clock, options.log)
    for (const handler of options.handlers) this.#byKey.set(handler.schema.key, handler)
  }

  /** See `Answer`. */
  answer(connection: Connection, frame: Uint8Array, owner?: BufferOwner): Promise<ResponseChunks> {
    const key = apiKeyOf(frame)
    const isToken = connection.sasl?.expectsRawToken === true
    if (isToken || this.#byKey.get(key)?.borrowsBytes !== true) keep(frame)
    if (connection.listener === 'peer' && key >= raftMessageKey && key <= pingKey) {
      if (key === raftMessageKey) this.#options.onPeerMessage(frame)
      else if (key === pushProgressKey) this.#options.onPushProgress?.(connection, frame)
      else this.#options.onPing?.(frame)
      return Promise.resolve(undefined)
    }
    if (isToken) return handleRawSaslToken(connection, frame)
    if (connection.sasl?.allows(key) === false) {
      return Promise.reject(new CloseConnection('request received before SASL authentication'))
    }
    const { interception } = this.#options
    // The synchronous part of the handling runs now; an exception becomes a rejected promise.
    try {
      if (interception?.interceptor.isActive === true && connection.listener === 'client') {
        // A fault can run the request after its response.
        keep(frame)
        return this.#intercept(interception, connection, frame)
      }
      return this.#dispatch(connection, frame, owner)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /**
   * Handles a request that this broker sends to itself. Kafka errors are returned in the response,
   * as they are for a request from another broker. The exception is NOT_CONTROLLER, which rejects
   * the promise.
   */
  async call<S extends ApiSchema>(
    schema: S,
    version: number,
    request: RequestOf<S>,
    signal: AbortSignal,
  ): Promise<ResponseOf<S>> {
    const handler = this.#byKey.get(schema.key)
    assert(handler !== undefined, 'no handler exists for the API of a local request')
    const context: RequestContext = {
      apiVersion: version,
      correlationId: 0,
      clientId: null,
      listener: 'peer',
      principal: brokerPrincipal,
      listenerName: undefined,
      sasl: undefined,
      connectionId: 0,
      remoteAddress: 'self',
      requestBytes: 0,
      access: unrestricted,
      account: undefined,
      signal,
    }
    this.#requireController(handler)
    const response = await this.#runInterBrokerHandler(handler, context, request)
    // The cast is safe: the handler was looked up by this schema's API key.
    return response as ResponseOf<S>
  }

  /**
   * Handles a request that another broker forwarded (KIP-590). `context` identifies the original
   * client. Resolves with the response frame.
   */
  async handleForwarded(frame: Uint8Array, context: RequestContext): Promise<Uint8Array> {
    const header = peekRequestHeader(frame)
    const handler = this.#byKey.get(header.apiKey)
    if (handler === undefined || !isVersionServed(handler, header.apiVersion)) {
      throw new KafkaError('UNSUPPORTED_VERSION', `API key ${header.apiKey} is not supported`)
    }
    if (handler.runsOn !== 'controller' || handler.allowedCallers === 'peer') {
      throw new KafkaError('INVALID_REQUEST', `API key ${header.apiKey} cannot be forwarded`)
    }
    this.#requireController(handler)
    const { schema } = handler
    const request = decodeRequest(schema, header.apiVersion, frame, header.bodyOffset)
    const inner = {
      ...context,
      apiVersion: header.apiVersion,
      clientId: header.clientId,
      access: this.#options.accessOf(context),
      account: this.#options.accountOf(context.principal, header.clientId),
    }
    const response = await this.#runInterBrokerHandler(handler, inner, request)
    const chunks = this.#encode(schema, { ...inner, correlationId: header.correlationId }, response)
    return concatBytes(chunks).subarray(4)
  }

  /** Turns a KafkaError into a response, but throws NOT_CONTROLLER so that the caller retries. */
  async #runInterBrokerHandler(
    handler: Handler<Services>,
    context: RequestContext,
    request: RequestOf<ApiSchema>,
  ): Promise<ResponseOf<ApiSchema>> {
    try {
      const response = await this.#runHandler(handler, context, request)
      assert(response !== noResponse, 'the handler of an inter-broker request gave no response')
      return response
    } catch (error) {
      if (!(error instanceof KafkaError)) {
        if (classify(error, context.signal).kind === 'crash')
          this.#failures.report(handler.schema, context, error)
        throw error
      }
      const errorName = clientErrorName(handler, error.errorName)
      if (errorName === 'NOT_CONTROLLER') throw new KafkaError(errorName, error.message)
      return handler.refuse(request, errorCodes[errorName], context)
    }
  }

  #requireController({ runsOn }: Handler<Services>): void {
    if (runsOn !== 'controller' || this.#options.isController()) return
    throw new KafkaError('NOT_CONTROLLER', 'this broker is not the active controller')
  }

  #intercept(
    { interceptor, lookup }: Interception,
    connection: Connection,
    frame: Uint8Array,
  ): Promise<ResponseChunks> {
    const header = peekRequestHeader(frame)
    const handler = this.#byKey.get(header.apiKey)
    const isServed = handler !== undefined && isVersionServed(handler, header.apiVersion)
    connection.clientId ??= keptClientId(header)
    return interceptor.answer(
      new InterceptedRequest({
        connection,
        header,
        frame,
        schema: isServed ? handler.schema : undefined,
        lookup,
        run: (part, injectedError) => this.#dispatch(connection, part, undefined, injectedError),
        refuse: (part, error) => this.#errorResponse(connection, part, error),
      }),
    )
  }

  #errorResponse(connection: Connection, frame: Uint8Array, error: ErrorName): ResponseChunks {
    const header = peekRequestHeader(frame)
    const handler = this.#byKey.get(header.apiKey)
    if (handler === undefined || !isVersionServed(handler, header.apiVersion)) {
      return this.#unsupported(connection, header)
    }
    const { schema } = handler
    const request = decodeRequest(schema, header.apiVersion, frame, header.bodyOffset)
    const context = this.#contextOf(connection, header, frame)
    const response = buildErrorResponse(handler, request, error, context)
    return this.#encode(schema, context, response)
  }

  #contextOf(
    connection: Connection,
    header: RequestHeader,
    frame: Uint8Array,
    owner?: BufferOwner,
  ): RequestContext {
    const { apiVersion, correlationId, clientId } = header
    const { listener, listenerName, sasl, principal, remoteAddress, signal } = connection
    return {
      apiVersion,
      correlationId,
      clientId,
      listener,
      principal,
      listenerName,
      sasl,
      connectionId: connection.id,
      remoteAddress,
      requestBytes: frame.byteLength,
      access: listener === 'client' ? this.#options.accessOf(connection) : unrestricted,
      account: listener === 'client' ? this.#options.accountOf(principal, clientId) : undefined,
      signal,
      connection,
      owner,
    }
  }

  #dispatch(
    connection: Connection,
    frame: Uint8Array,
    owner: BufferOwner | undefined,
    injectedError?: InjectedError,
  ): Promise<ResponseChunks> {
    const header = peekRequestHeader(frame)
    connection.clientId ??= keptClientId(header)
    const handler = this.#byKey.get(header.apiKey)
    const isServed = handler !== undefined && isVersionServed(handler, header.apiVersion)
    const limit = this.#options.versionLimit?.of(connection.listener, header.clientId)
    const isHidden = limit?.allows(header.apiKey, header.apiVersion) === false
    if (
      !isServed ||
      isHidden ||
      (handler.allowedCallers === 'peer' && connection.listener !== 'peer')
    ) {
      return Promise.resolve(this.#unsupported(connection, header))
    }
    if (connection.listener === 'client' && handler.pacesItself !== true)
      this.#options.onRequest?.(frame.byteLength)
    const mayWait = handler.readsMetadata && connection.listener === 'client'
    if (mayWait && injectedError === undefined && this.#options.pendingMetadata.isWorthWaiting) {
      return this.#handleWhenApplied(connection, handler, header, frame)
    }
    const context = this.#contextOf(connection, header, frame, owner)
    if (handler.runsOn === 'controller' && !this.#options.isController()) {
      // Inter-broker requests are not forwarded: brokers find the controller themselves.
      if (connection.listener === 'peer') {
        return Promise.resolve(this.#errorResponse(connection, frame, 'NOT_CONTROLLER'))
      }
      return this.#forward(connection, handler, header, frame, context)
    }
    const given = injectedError === undefined ? context : { ...context, injectedError }
    return this.#handle(connection, handler, header, frame, given)
  }

  async #handleWhenApplied(
    connection: Connection,
    handler: Handler<Services>,
    header: RequestHeader,
    frame: Uint8Array,
  ): Promise<ResponseChunks> {
    // The connection's later requests must not start before this one.
    using _suspension = connection.suspend('briefly')
    await this.#options.pendingMetadata.whenApplied(connection.signal)
    const context = this.#contextOf(connection, header, frame)
    return this.#handle(connection, handler, header, frame, context)
  }

  async #handle(
    connection: Connection,
    handler: Handler<Services>,
    header: RequestHeader,
    frame: Uint8Array,
    context: RequestContext,
  ): Promise<ResponseChunks> {
    const { schema } = handler
    const request = decodeRequest(schema, header.apiVersion, frame, header.bodyOffset)
    let response: Awaited<ReturnType<typeof handler.handle>>
    try {
      response = await this.#startHandler(handler, context, request)
    } catch (error) {
      const failure = this.#classify(handler, context, error)
      if (failure.kind !== 'answer') throw error
      const errorName = clientErrorName(handler, failure.errorName)
      response = buildErrorResponse(handler, request, errorName, context)
    }
    const chunks = response === noResponse ? undefined : this.#encode(schema, context, response)
    const ownMs = response === noResponse ? 0 : throttleTimeOf(response)
    const throttleTimeMs = Math.max(ownMs, this.#charge(handler, context, chunks))
    if (throttleTimeMs === 0) return chunks
    // Muting delays only the client's later requests. This response is still sent right away, so
    // that the client learns its throttle time (KIP-219).
    connection.mute(throttleTimeMs)
    if (response === noResponse) return undefined
    return this.#encode(schema, context, { ...response, throttleTimeMs })
  }

  /** A bug in a handler may have left state half changed, so such a bug stops the broker. */
  #classify({ schema }: Handler<Services>, context: RequestContext, error: unknown): Failure {
    const failure = classify(error, context.signal)
    if (failure.kind === 'crash') {
      this.#failures.report(schema, context, error)
      this.#options.onBug(failure.bug)
    }
    return failure
  }

  /**
   * Encodes the response. If encoding fails, the connection is closed but the broker keeps running.
   * That is safe, because encoding cannot leave any state half changed.
   */
  #encode(schema: ApiSchema, context: RequestContext, response: ResponseOf<ApiSchema>) {
    try {
      return encodeResponse(schema, context.apiVersion, context.correlationId, response)
    } catch (error) {
      this.#failures.report(schema, context, error)
      throw new CloseConnection(`the ${schema.name} response could not be encoded`)
    }
  }

  /** Runs the synchronous part of the handler and charges its time to the client's quota. */
  #startHandler(
    handler: Handler<Services>,
    context: RequestContext,
    request: RequestOf<ApiSchema>,
  ) {
    const { clock } = this.#options
    const { account } = context
    if (account === undefined) return this.#runHandler(handler, context, request)
    const beganMs = clock.monotonicMs()
    const response = this.#runHandler(handler, context, request)
    const nowMs = clock.monotonicMs()
    account.recordRequestTime(nowMs - beganMs, nowMs)
    return response
  }

  #runHandler(handler: Handler<Services>, context: RequestContext, request: RequestOf<ApiSchema>) {
    const mustAudit = context.access.isEnforced && isAudited(handler.schema, request)
    if (mustAudit) return this.#runWithAudit(handler, context, request)
    return handleAllowed(handler, this.#options.services, context, request)
  }

  /** Runs the handler and records an audit event, whether the request succeeds or fails. */
  async #runWithAudit(
    handler: Handler<Services>,
    context: RequestContext,
    request: RequestOf<ApiSchema>,
  ) {
    const { services, onChange } = this.#options
    const { schema } = handler
    try {
      const response = await handleAllowed(handler, services, context, request)
      if (response !== noResponse) onChange(schema, context, itemsOf(schema, request, response))
      return response
    } catch (error) {
      // On NOT_CONTROLLER the request is retried on another broker, which records the audit event.
      if (error instanceof KafkaError && error.errorName !== 'NOT_CONTROLLER') {
        onChange(schema, context, itemsOf(schema, request, error.errorName))
      }
      throw error
    }
  }

  /** Charges the request to the client's quotas and returns the throttle time, in ms. */
  #charge(
    { schema: { key } }: Handler<Services>,
    { account, requestBytes }: RequestContext,
    chunks: ResponseChunks,
  ): number {
    if (account === undefined) return 0
    const nowMs = this.#options.clock.monotonicMs()
    if (key === Produce.key) return account.recordTransferredBytes('produce', requestBytes, nowMs)
    const isFetch = key === Fetch.key || key === ShareFetch.key
    if (isFetch) return account.recordTransferredBytes('fetch', totalBytes(chunks ?? []), nowMs)
    return account.recordTransferredBytes('other', 0, nowMs)
  }

  async #forward(
    connection: Connection,
    handler: Handler<Services>,
    header: RequestHeader,
    frame: Uint8Array,
    context: RequestContext,
  ): Promise<ResponseChunks> {
    // Decode the request before forwarding it. A malformed request then closes the client's
    // connection, and not this broker's connection to the controller.
    const request = decodeRequest(handler.schema, header.apiVersion, frame, header.bodyOffset)
    try {
      const response = await this.#options.forward(frame, context, handler)
      if (context.account !== undefined) {
        const { body } = decodeResponse(handler.schema, header.apiVersion, response)
        if (throttleTimeOf(body) > 0) connection.mute(throttleTimeOf(body))
      }
      return framed(response)
    } catch (error) {
      const failure = this.#classify(handler, context, error)
      if (failure.kind !== 'answer') throw error
      const refusal = handler.refuse(request, errorCodes[failure.errorName], context)
      return this.#encode(handler.schema, context, refusal)
    }
  }

  /**
   * An ApiVersions request with an unsupported version gets a v0 response that lists the supported
   * versions, so that the client can retry (KIP-511). Any other unsupported request closes the
   * connection.
   */
  #unsupported(connection: Connection, header: RequestHeader): ResponseChunks {
    const limit = this.#options.versionLimit?.of(connection.listener, header.clientId)
    if (header.apiKey !== ApiVersions.key) {
      const handler = this.#byKey.get(header.apiKey)
      throw this.#unsupportedRequests.refuse(connection, header, handler, limit)
    }
    const apiKeys = advertised(this.#options.handlers)
    const response = buildApiVersionsResponse(errorCodes.UNSUPPORTED_VERSION, apiKeys)
    return encodeResponse(
      ApiVersions,
      0,
      header.correlationId,
      limit?.applyTo(response) ?? response,
    )
  }
}

/** The error response for a request that was rejected as a whole. */
function buildErrorResponse(
  handler: Handler<never>,
  request: RequestOf<ApiSchema>,
  error: ErrorName,
  context: RequestContext,
): ResponseOf<ApiSchema> {
  if (handler.schema === Produce && 'acks' in request && request.acks === 0) {
    throw new CloseConnection('produce with acks=0 was rejected')
  }
  return handler.refuse(request, errorCodes[error], context)
}

/** Returns the response's throttle time in ms. A handler that enforces a quota sets it. */
function throttleTimeOf(response: ResponseOf<ApiSchema>): number {
  return 'throttleTimeMs' in response ? Number(response.throttleTimeMs) : 0
}

/**
 * Handles a raw SASL token (SaslHandshake v0). A failure closes the connection without a response.
 */
async function handleRawSaslToken(
  { sasl, signal }: Connection,
  token: Uint8Array,
): Promise<ResponseChunks> {
  const answer = await sasl?.authenticate(token, signal)
  if (answer?.errorCode !== errorCodes.NONE) throw new CloseConnection('SASL authentication failed')
  return framed(answer.authBytes)
}

function framed(bytes: Uint8Array): ResponseChunks {
  const prefix = new Uint8Array(4)
  putInt32(prefix, 0, bytes.byteLength)
  return [prefix, bytes]
}

function isVersionServed(handler: Handler<never>, version: number): boolean {
  return version >= handler.versions[0] && version <= handler.versions[1]
}

/** One character more than a fault can match, so that a long id is neither kept nor mistaken. */
function keptClientId({ clientId }: RequestHeader): string {
  const isLong = clientId !== null && clientId.length > maxMatchedClientIdLength
  return isLong ? '?'.repeat(maxMatchedClientIdLength + 1) : (clientId ?? '')
}
