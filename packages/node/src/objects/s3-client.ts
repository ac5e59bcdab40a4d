// Signs requests to one S3 bucket, retries them, and turns their failures into ObjectStoreError.

import { backoffMs } from '@klamm/base'
import { ObjectStoreError } from '@klamm/base/env'
import { exchange, type HttpResponse, nodeClock, systemRandom } from '@klamm/base/node'
import aws4 from 'aws4'
import type { CredentialCache } from './credentials.ts'
import { objectTasks } from './object-tasks.ts'
import { inThread } from './object-threads.ts'
import { within } from './within.ts'

export interface S3Target {
  /** For messages. */
  readonly name: string
  /** Without a final slash. */
  readonly bucketUrl: string
  readonly region: string
}

const defaultLimits = {
  attempts: 4,
  firstBackoffMs: 200,
  /** An attempt fails after this long without progress. */
  idleMs: 15_000,
  /** The limit of one attempt, in which a link of 1 Mbit/s carries a few objects. */
  totalMs: 120_000,
}

export type S3Limits = typeof defaultLimits

export interface S3Request<T> {
  readonly method: 'GET' | 'PUT' | 'DELETE'
  /** The whole key, or empty for the bucket. */
  readonly key: string
  readonly query?: Readonly<Record<string, string>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  readonly maxResponseBytes?: number
  /** Returns undefined if the response is a failure. `code` is S3's error code, or empty. */
  readonly read: (response: HttpResponse, code: string) => T | undefined
}

/** Hashing this much takes about as long as a message to a thread. */
const maxInlineHashBytes = 64 * 1024
const maxXmlBytes = 8 * 1024 * 1024
const passingCodes = ['RequestTimeout', 'BadDigest', 'XAmzContentSHA256Mismatch', 'IncompleteBody']
const expiryCodes = ['ExpiredToken', 'TokenRefreshRequired']

const advice: Readonly<Record<string, string>> = {
  NoSuchBucket: 'create the bucket',
  InvalidAccessKeyId: 'check the access key id',
  SignatureDoesNotMatch: 'check the secret access key',
  RequestTimeTooSkewed: "correct this machine's clock",
  ExpiredToken: 'renew the credentials',
  AuthorizationHeaderMalformed: 'check the region',
  AccessDenied: 'allow s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket',
}

export class S3Client {
  readonly target: S3Target
  readonly #credentials: CredentialCache
  readonly #limits: S3Limits
  readonly #random = systemRandom()

  constructor(target: S3Target, credentials: CredentialCache, limits: Partial<S3Limits> = {}) {
    this.target = target
    this.#credentials = credentials
    this.#limits = { ...defaultLimits, ...limits }
  }

  async send<T>(request: S3Request<T>, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted()
    const { attempts, firstBackoffMs: initialMs } = this.#limits
    const headers = { ...request.headers, ...(await bodyHeaders(request.body, signal)) }
    for (let attempt = 1; ; attempt++) {
      const response = await this.#attempt(request, headers, signal)
      let problem = response
      if (typeof response !== 'string') {
        const code = response.status < 300 ? '' : errorCodeOf(response)
        const result = request.read(response, code)
        if (result !== undefined) return result
        problem = problemOf(response, code)
        if (!isPassing(response.status, code)) {
          this.#credentials.forget()
          if (attempt > 1 || !expiryCodes.includes(code)) throw this.#error('denied', problem)
        }
      }
      if (attempt >= attempts) throw this.#error('unavailable', `${problem}`)
      const backoff = { initialMs, maxMs: 5_000, multiplier: 3, jitter: 0.5 }
      await nodeClock.sleep(backoffMs(backoff, attempt, this.#random), signal)
    }
  }

  /** Returns the problem if there is no response. */
  async #attempt(
    { method, key, query = {}, body, maxResponseBytes = 0 }: S3Request<unknown>,
    unsigned: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<HttpResponse | string> {
    const { idleMs, totalMs } = this.#limits
    const keys = await within(this.#credentials.get(), totalMs, 'backup.credentials', signal)
    const origin = new URL(this.target.bucketUrl)
    const search = Object.entries(query).map(([name, value]) => `${name}=${encoded(value)}`)
    const objectPath = key.split('/').map(encoded).join('/')
    const path =
      (key === '' ? origin.pathname : `${origin.pathname.replace(/\/$/, '')}/${objectPath}`) +
      (search.length === 0 ? '' : `?${search.join('&')}`)
    const { region } = this.target
    const { headers = {} } = aws4.sign(
      { service: 's3', region, host: origin.host, method, path, headers: { ...unsigned } },
      keys as aws4.Credentials,
    )
    const limits = { idleMs, totalMs, maxResponseBytes: Math.max(maxXmlBytes, maxResponseBytes) }
    try {
      return await exchange({ origin, method, path, headers, body, ...limits }, signal)
    } catch (error) {
      signal.throwIfAborted()
      const { message, code } = Object(error)
      return `${message || code}`.trim()
    }
  }

  #error(code: 'denied' | 'unavailable', problem: string): ObjectStoreError {
    const { name, bucketUrl } = this.target
    const state = code === 'denied' ? 'refused a request' : 'is unavailable'
    return new ObjectStoreError(code, `${name} at ${new URL(bucketUrl).host} ${state}: ${problem}`)
  }
}

/** Some stores check only the one hash, and some only the other. */
async function bodyHeaders(
  body: Uint8Array | undefined,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  if (body === undefined) return {}
  const { sha256, md5 } =
    body.length <= maxInlineHashBytes
      ? objectTasks.digests(body)
      : await inThread('digests', [body], 'the thread that hashes objects', signal)
  return {
    'Content-Length': `${body.length}`,
    'Content-Type': 'application/octet-stream',
    'X-Amz-Content-Sha256': sha256,
    ...(md5 !== undefined && { 'Content-MD5': md5 }),
  }
}

/** Nothing else of an error response is used, because S3 repeats the session token in it. */
function errorCodeOf({ body }: HttpResponse): string {
  return (
    /<Code>([A-Za-z][A-Za-z0-9.]{0,63})<\/Code>/.exec(body.toString('utf8', 0, 4096))?.[1] ?? ''
  )
}

/** A success that `read` did not accept was damaged on its way. 409 is a race of two puts. */
function isPassing(status: number, code: string): boolean {
  if (status < 300 || status >= 500) return true
  return [408, 409, 429].includes(status) || passingCodes.includes(code)
}

function problemOf({ status, headers }: HttpResponse, code: string): string {
  if (status < 300) return `HTTP ${status} with an unexpected body; check the endpoint`
  const region = `${headers['x-amz-bucket-region'] ?? ''}`
  const isElsewhere = status < 401 && /^[\w-]{1,64}$/.test(region)
  const known = Object.hasOwn(advice, code) ? advice[code] : undefined
  const remedy = isElsewhere && code !== 'ExpiredToken' ? `the bucket is in ${region}` : known
  return `HTTP ${status} ${code}`.trim() + (remedy === undefined ? '' : `; ${remedy}`)
}

function encoded(text: string): string {
  const percent = (char: string): string => `%${char.charCodeAt(0).toString(16).toUpperCase()}`
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, percent)
}
