// Handles the signed request that a client presents for IAM authentication. The request is a
// presigned `GET /` with the action kafka-cluster:Connect. The SASL mechanism AWS_MSK_IAM encodes
// the request as JSON, and OAUTHBEARER encodes it as a URL.

import { Buffer } from 'node:buffer'
import { jsonIn } from '@klamm/base/node'
import { algorithm, maxLifetimeMs, signatureOf } from './sigv4.ts'

export interface ConnectRequest {
  readonly host: string
  readonly query: URLSearchParams
}

export interface SigningOptions {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
  readonly region: string
  /** The current time, in ms since the Unix epoch. */
  readonly nowMs: number
  /** Default: 15 minutes. */
  readonly lifetimeMs?: number
}

export const connectService = 'kafka-cluster'
export const connectAction = 'kafka-cluster:Connect'

const messageVersion = '2020_10_22'

/**
 * The query parameters of the signed request, in the letter case that the signature uses. The
 * client's SASL message is a JSON object that has the same names in lower case.
 */
const parameters = [
  'Action',
  'X-Amz-Algorithm',
  'X-Amz-Credential',
  'X-Amz-Date',
  'X-Amz-Expires',
  'X-Amz-Security-Token',
  'X-Amz-SignedHeaders',
  'X-Amz-Signature',
]

/** The request in the form that is signed and verified. */
export function httpRequestOf({ host, query }: ConnectRequest) {
  return { method: 'GET', target: `/?${query}`, headers: { host } }
}

export function signConnect(options: SigningOptions): ConnectRequest {
  const { accessKeyId, sessionToken, region, nowMs, lifetimeMs = maxLifetimeMs } = options
  const date = new Date(nowMs).toISOString().replaceAll(/[-:]|\.\d+/g, '')
  const query = new URLSearchParams({
    Action: connectAction,
    'X-Amz-Algorithm': algorithm,
    'X-Amz-Credential': [
      accessKeyId,
      date.slice(0, 8),
      region,
      connectService,
      'aws4_request',
    ].join('/'),
    'X-Amz-Date': date,
    'X-Amz-Expires': `${lifetimeMs / 1_000}`,
    ...(sessionToken && { 'X-Amz-Security-Token': sessionToken }),
    'X-Amz-SignedHeaders': 'host',
  })
  const request = { host: `kafka.${region}.amazonaws.com`, query }
  const signing = { date, region, service: connectService, signedHeaders: ['host'] }
  query.set(
    'X-Amz-Signature',
    signatureOf(httpRequestOf(request), signing, options.secretAccessKey),
  )
  return request
}

export function iamMessageOf({ host, query }: ConnectRequest): string {
  const fields = [...query].map(([name, value]) => [name.toLowerCase(), value])
  const head = { version: messageVersion, host, 'user-agent': 'klamm' }
  return JSON.stringify({ ...head, ...Object.fromEntries(fields) })
}

/** Undefined if the message is malformed or has another version. */
export function readIamMessage(message: string): ConnectRequest | undefined {
  const fields: Readonly<Record<string, unknown>> = Object(jsonIn(message))
  const { version, host } = fields
  if (version !== messageVersion || typeof host !== 'string') return undefined
  const query = new URLSearchParams()
  for (const name of parameters) {
    const value = fields[name.toLowerCase()]
    const text = typeof value === 'string' || typeof value === 'number' ? `${value}` : ''
    if (text !== '') query.set(name, text)
  }
  return { host, query }
}

export function iamTokenOf({ host, query }: ConnectRequest): string {
  return Buffer.from(`https://${host}/?${query}`).toString('base64url')
}

/** Undefined if the token is not an encoded URL. */
export function readIamToken(token: string): ConnectRequest | undefined {
  const url = URL.parse(Buffer.from(token, 'base64url').toString())
  if (url === null) return undefined
  const query = new URLSearchParams(url.search)
  // AWS's signers add this parameter after signing, so the signature does not cover it.
  query.delete('User-Agent')
  return { host: url.host, query }
}
