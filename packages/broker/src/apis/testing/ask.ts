// Calls a handler as a client of a given API version would. The request and the response are
// encoded and decoded in that version, and a `KafkaError` becomes an error response, as it does in
// the broker's request dispatch.

import { concatBytes } from '@klamm/base'
import {
  decodeRequest,
  decodeResponse,
  defaultsOf,
  encodeRequest,
  encodeResponse,
  errorCodes,
  KafkaError,
  peekRequestHeader,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'
import type { ClientQuotaUsage } from '../../quota/client-quota-usage.ts'
import { handleAllowed } from '../../request/guard.ts'
import {
  type Handler,
  noResponse,
  type RequestContext,
  type ServedSchema,
} from '../../request/handler.ts'
import { type Access, unrestricted } from '../../security/authorization/access.ts'
import { anonymous, type Principal } from '../../security/principal.ts'

export interface AskOptions {
  readonly apiVersion: number
  readonly clientId?: string | null
  readonly principal?: Principal
  readonly listenerName?: string
  readonly sasl?: RequestContext['sasl']
  readonly remoteAddress?: string
  readonly requestBytes?: number
  readonly connectionId?: number
  readonly access?: Access
  readonly account?: ClientQuotaUsage
  readonly signal?: AbortSignal
}

/** Returns the response as the client decodes it. Fields omitted from `request` get defaults. */
export async function ask<Needs, S extends ServedSchema>(
  handler: Handler<Needs, S>,
  needs: Needs,
  options: AskOptions,
  request: Partial<RequestOf<S>>,
): Promise<ResponseOf<S>> {
  const { schema } = handler
  const { apiVersion, clientId = 'client' } = options
  const sent = { ...defaultsOf(schema.request), ...request } as RequestOf<S>
  const frame = joined(encodeRequest(schema, apiVersion, 7, clientId, sent))
  const received = decodeRequest(schema, apiVersion, frame, peekRequestHeader(frame).bodyOffset)
  const context: RequestContext = {
    apiVersion,
    correlationId: 7,
    clientId,
    listener: 'client',
    principal: options.principal ?? anonymous,
    listenerName: options.listenerName,
    sasl: options.sasl,
    connectionId: options.connectionId ?? 1,
    remoteAddress: options.remoteAddress ?? '127.0.0.1:51234',
    requestBytes: options.requestBytes ?? frame.byteLength,
    access: options.access ?? unrestricted,
    account: options.account,
    signal: options.signal ?? new AbortController().signal,
  }
  const response = await answered(handler, needs, context, received)
  return decodeResponse(schema, apiVersion, joined(encodeResponse(schema, apiVersion, 7, response)))
    .body
}

/** Returns every API version that the handler supports. */
export function versionsOf({ versions: [first, last] }: Pick<Handler<never>, 'versions'>) {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i)
}

async function answered<Needs, S extends ServedSchema>(
  handler: Handler<Needs, S>,
  needs: Needs,
  context: RequestContext,
  request: RequestOf<S>,
): Promise<ResponseOf<S>> {
  try {
    const response = await handleAllowed(handler, needs, context, request)
    if (response === noResponse) throw new Error('the handler returned no response')
    return response
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return handler.refuse(request, errorCodes[error.errorName], context)
  }
}

/** A frame without its length prefix. */
function joined(chunks: readonly Uint8Array[]): Uint8Array {
  return concatBytes(chunks).subarray(4)
}
