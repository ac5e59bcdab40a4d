// The interface of an API handler, and the request context that it receives.

import { assert, type BufferOwner } from '@klamm/base'
import type { ApiSchema, ErrorName, RequestOf, ResponseOf } from '@klamm/protocol'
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

interface Definition<Needs, S extends ServedSchema> {
  readonly schema: S
  readonly versions: readonly [number, number]
  readonly runsOn?: 'broker' | 'controller'
  readonly allowedCallers?: 'anyone' | 'peer'
  readonly isIdempotent?: boolean
  readonly readsMetadata?: boolean
  readonly pacesItself?: boolean
  readonly handle: Handler<Needs, S>['handle']
  readonly refuse: Handler<Needs, S>['refuse']
}

/**
 * Defines a handler. By default, `runsOn` is 'broker', `allowedCallers` is 'anyone',
 * `isIdempotent` is true and `readsMetadata` is false.
 */
export function handler<Needs, S extends ServedSchema>(
  definition: Definition<Needs, S>,
): Handler<Needs, S> {
  const [first, last] = definition.versions
  const [known, newest] = definition.schema.versions
  assert(
    known <= first && first <= last && last <= newest,
    'a handler must support only versions that its schema defines',
  )
  return {
    runsOn: 'broker',
    allowedCallers: 'anyone',
    isIdempotent: true,
    readsMetadata: false,
    ...definition,
  }
}
