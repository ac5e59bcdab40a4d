// The ApiVersions responses of a broker that pretends to be older.

import { concatBytes } from '@klamm/base'
import {
  ApiVersions,
  decodeResponse,
  encodeResponse,
  errorCodes,
  type RequestHeader,
} from '@klamm/protocol'
import type { NodeRule } from './fault.ts'

/** Lowers the versions in a response. An API that has none left is not listed. */
export function withLimits(
  response: readonly Uint8Array[],
  { apiVersion, correlationId }: RequestHeader,
  rules: readonly NodeRule[],
): Uint8Array[] {
  const frame = concatBytes(response).subarray(4)
  // The broker refuses a version that it does not know in version 0 (KIP-511).
  const version = apiVersion > ApiVersions.versions[1] ? 0 : apiVersion
  const { body } = decodeResponse(ApiVersions, version, frame)
  const apiKeys = body.apiKeys.flatMap(range => {
    const limits = rules.filter(({ apiKey }) => apiKey === range.apiKey)
    const maxVersion = Math.min(range.maxVersion, ...limits.flatMap(each => each.maxVersion ?? []))
    return maxVersion < range.minVersion ? [] : [{ ...range, maxVersion }]
  })
  // A broker that does not know the request's version refuses it in the same way.
  const own = apiKeys.find(({ apiKey }) => apiKey === ApiVersions.key)
  const isTooNew = body.apiKeys.length > 0 && apiVersion > (own?.maxVersion ?? -1)
  if (!isTooNew) return encodeResponse(ApiVersions, version, correlationId, { ...body, apiKeys })
  const refusal = { ...body, apiKeys, errorCode: errorCodes.UNSUPPORTED_VERSION }
  return encodeResponse(ApiVersions, 0, correlationId, refusal)
}
