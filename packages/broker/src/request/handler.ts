// The interface of an API handler, and the request context that it receives.

import { assert, type BufferOwner } from '@klamm/base'
import {
  type ApiSchema,
  defaultsOf,
  type ErrorName,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'
import type { Connection } from '../network/connection.ts'
import type { ListenerKind } from '../network/listener-kind.ts'
import type { ClientQuotaUsage } from '../quota/client-quota-usage.ts'
import type { SaslSession } from '../security/authentication/sasl-session.ts'
import type { Access } from '../security/authorization/access.ts'
import type { GuardedApi } from '../security/authorization/acl-table.ts'
import type { Principal } from '../security/principal.ts'

export interface RequestContext {
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | null
  readonly listener: ListenerKind
  /** The authenticated principal; for a forwarded request, that of the original client. */
  readonly principal: Principal
  /**
   * The listener that the client connected to, which selects the broker endpoints returned to the
   * client. If undefined, any listener's endpoints may be returned.
   */
  readonly listenerName: string | undefined
  /** Undefined on listeners without SASL. */
  readonly sasl: SaslSession | undefined
  /** Unique for the lifetime of this broker. */
  readonly connectionId: number
  readonly remoteAddress: string
  /** Size of the request frame, which stays in memory until the response is ready. */
  readonly requestBytes: number
  /** The client's permissions. The ACLs that acl-table.ts requires are already checked. */
  readonly access: Access
  /** Tracks the client's quota usage. Undefined if the client has no quota. */
  readonly account: ClientQuotaUsage | undefined
  /** Aborted when the connection closes or the broker stops. */
  readonly signal: AbortSignal
  /** Undefined if the request did not arrive on a connection of its own client. */
  readonly connection?: Pick<Connection, 'stopOrdering' | 'keepAlive' | 'software'> | undefined
  /** Retains the buffers of the response until the connection has it. */
  readonly owner?: BufferOwner | undefined
  /** Set only by fault injection, and only for the APIs that have sessions. */
  readonly injectedError?: InjectedError
}

/** The error with which a partition of a request must fail, if any. */
export type InjectedError = (topic: string, partition: number) => ErrorName | undefined

/** The schema of an API whose required ACLs are listed in acl-table.ts. */
export type ServedSchema = ApiSchema & { readonly name: GuardedApi }

type Awaitable<T> = T | Promise<T>

/**
 * The handler of one API. `Needs` is the subset of BrokerServices that the handler uses, so tests
 * can pass only those services.
 *
 * `handle` runs up to its first await before the connection's next request is processed. Work that
 * depends on request order must happen before that await.
 */
export interface Handler<Needs, S extends ServedSchema = ServedSchema> {
  readonly schema: S
  /** The supported version range, which ApiVersions advertises. */
  readonly versions: readonly [number, number]
  /**
   * If `controller`, the request is forwarded to the active controller, unless this broker is the
   * active controller.
   */
  readonly runsOn: 'broker' | 'controller'
  /**
   * For controller APIs: whether running the request twice has the same effect and response as
   * running it once. If false, a request that may already have been applied is not retried, and the
   * client gets REQUEST_TIMED_OUT. A retry could fail because of the first attempt, for example
   * with TOPIC_ALREADY_EXISTS.
   */
  readonly isIdempotent: boolean
  /** `peer`: inter-broker only; neither advertised nor accepted on client listeners. */
  readonly allowedCallers: 'anyone' | 'peer'
  /** If true, a client's request first waits for the metadata changes that are being applied. */
  readonly readsMetadata: boolean
  /** If true, some requests are background work. The handler reports the others to the pacer. */
  readonly pacesItself?: boolean
  /** If true, the request's buffer returns to the pool afterwards. Otherwise it may be stored. */
  readonly borrowsBytes?: boolean
  handle(
    needs: Needs,
    context: RequestContext,
    request: RequestOf<S>,
  ): Awaitable<ResponseOf<S> | typeof noResponse>
  /**
   * Builds the response for a request that fails as a whole, with `errorCode` in every error field.
   */
  refuse(request: RequestOf<S>, errorCode: number, context: RequestContext): ResponseOf<S>
}

/** Returned by `handle` when the protocol has no response (Produce with acks=0). */
export const noResponse: unique symbol = Symbol('noResponse')

/** Thrown by `handle` when the protocol requires closing the connection. Not a broker failure. */
export class CloseConnection extends Error {
  override readonly name = 'CloseConnection'
}

type Definition<Needs, S extends ServedSchema> = Partial<Handler<Needs, S>> &
  Pick<Handler<Needs, S>, 'schema' | 'versions' | 'handle'>

/**
 * Defines a handler. By default, `runsOn` is 'broker', `allowedCallers` is 'anyone',
 * `isIdempotent` is true, `readsMetadata` is false, and `refuse` returns `emptyResponse`.
 */
export function handler<Needs, S extends ServedSchema>(
  definition: Definition<Needs, S>,
): Handler<Needs, S> {
  const { schema, versions, refuse } = definition
  const [first, last] = versions
  const [known, newest] = schema.versions
  assert(
    known <= first && first <= last && last <= newest,
    'a handler must support only versions that its schema defines',
  )
  assert(
    refuse !== undefined || 'errorCode' in schema.response,
    'a handler must define `refuse` if its response has no top-level error code',
  )
  return {
    runsOn: 'broker',
    allowedCallers: 'anyone',
    isIdempotent: true,
    readsMetadata: false,
    refuse: (_request, errorCode) => emptyResponse(schema, errorCode),
    ...definition,
  }
}

/** The response with this top-level error code, and every other field at its default. */
export function emptyResponse<S extends ApiSchema>(schema: S, errorCode: number): ResponseOf<S> {
  return { ...defaultsOf<S['response']>(schema.response), errorCode }
}
