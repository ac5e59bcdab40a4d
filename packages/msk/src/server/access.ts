// Decides whether a request may use the API. If the server has access keys, the request's signature
// must be valid. Otherwise any local program is allowed, but requests from web pages are rejected,
// because a browser can reach loopback addresses too.

import { hostNameOf, isLoopback } from '@klamm/base/node'
import { type AccessKeys, readSignature, type SignedRequest, verifyRequest } from '@klamm/node/iam'
import { ApiError, badRequest, quoted } from '../errors.ts'

/**
 * The AWS region assumed for unsigned requests. A signed request names its region in the signature.
 */
const defaultRegion = 'us-east-1'

export interface AccessOptions {
  readonly keys: AccessKeys | undefined
  /** The AWS service name that the request must be signed with, such as `kafka`. */
  readonly service: string
  readonly nowMs: number
}

/** Checks that the request is allowed and returns its region. Throws ApiError otherwise. */
export function checkAccess(
  request: SignedRequest,
  { keys, service, nowMs }: AccessOptions,
): string {
  if (keys === undefined) {
    rejectWebPages(request)
    const signature = readSignature(request)
    return 'problem' in signature ? defaultRegion : checkedRegion(signature.region)
  }
  const result = verifyRequest(request, { keys, services: [service], nowMs })
  if (result.isValid) return checkedRegion(result.region)
  const type = result.problem === 'unsigned' ? 'UnauthorizedException' : 'ForbiddenException'
  throw new ApiError(type, result.message)
}

function rejectWebPages({ headers }: SignedRequest): void {
  if (headers.origin !== undefined || headers['sec-fetch-site'] !== undefined) {
    throw new ApiError(
      'ForbiddenException',
      'requests from web pages are rejected unless the server was started with --keys',
    )
  }
  // A web page can use DNS rebinding to point its own host name at this machine. The browser then
  // treats the page's requests as same-origin, and may omit the headers checked above. But the Host
  // header still names the page's host, so check that header too.
  const host = `${headers.host ?? ''}`
  if (isLoopback(hostNameOf(host))) return
  const rule = 'must be localhost or a loopback address unless the server was started with --keys'
  throw new ApiError('ForbiddenException', `the Host header ${rule}, got ${quoted(host)}`)
}

/** Validates the region name, because it becomes part of ARNs and zone ids. */
function checkedRegion(region: string): string {
  if (/^[a-z][a-z0-9-]*$/.test(region)) return region
  throw badRequest(`the region must be a name such as eu-central-1, got ${quoted(region)}`)
}
