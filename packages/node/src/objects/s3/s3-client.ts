// Signs requests to one S3 bucket, retries them, and turns their failures into ObjectStoreError.

import { backoffMs } from '@klamm/base'
import { ObjectStoreError } from '@klamm/base/env'
import { type HttpResponse, nodeClock, systemRandom } from '@klamm/base/node'
import aws4 from 'aws4'
import type { BackupCredentials } from '../../config/backup-option.ts'
import { objectTasks } from '../object-tasks.ts'
import { inThread } from '../object-threads.ts'
import { within } from '../within.ts'
import type { CredentialCache } from './credential-cache.ts'
import { Route } from './route.ts'
import { errorCodeOf } from './xml.ts'

export interface S3Target {
  /** For messages. */
  readonly name: string
  /** Without a final slash. */
  readonly bucketUrl: string
  readonly region: string
  /** Default: no proxy. */
  readonly route?: Route
  /** Further headers of every put, such as those for encryption. */
  readonly putHeaders?: Readonly<Record<string, string>>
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
/** Keys that have expired or were rotated: their source may have newer ones. */
const staleKeyCodes = ['ExpiredToken', 'TokenRefreshRequired', 'InvalidAccessKeyId', 'InvalidToken']

const advice: Readonly<Record<string, string>> = {
  NoSuchBucket: 'create the bucket',
  InvalidAccessKeyId: 'check the access key id',
  SignatureDoesNotMatch: 'check the secret access key',
  RequestTimeTooSkewed: "correct this machine's clock",
  ExpiredToken:
    'keys that expire must come from a role, backup.credentialsFile or backup.credentialsCommand',
  AuthorizationHeaderMalformed: 'check the region',
  AccessDenied: 'allow s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket',
}

export class S3Client {
  readonly target: S3Target
  readonly #credentials: CredentialCache
  readonly #limits: S3Limits
  readonly #route: Route
  readonly #random = systemRandom()

  constructor(target: S3Target, credentials: CredentialCache, limits: Partial<S3Limits> = {}) {
    this.target = target
    this.#route = target.route ?? new Route()
    this.#credentials = credentials
    this.#limits = { ...defaultLimits, ...limits }
  }

  async send<T>(request: S3Request<T>, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted()
    const { attempts, firstBackoffMs: initialMs } = this.#limits
    const common = request.method === 'PUT' ? this.target.putHeaders : undefined
    const headers = { ...common, ...request.headers, ...(await bodyHeaders(request.body, signal)) }
    for (let attempt = 1; ; attempt++) {
      const response = await this.#attempt(request, headers, signal)
      let problem = response
      if (typeof response !== 'string') {
        const code = response.status < 300 ? '' : errorCodeOf(response)
        const result = request.read(response, code)
        if (result !== undefined) return result
        problem = problemOf(response, code, request.method)
        if (!isPassing(response.status, code)) {
          this.#credentials.forget()
          if (attempt > 1 || !staleKeyCodes.includes(code)) throw this.#error('denied', problem)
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
    let keys: BackupCredentials
    try {
      keys = await within(this.#credentials.get(), totalMs, 'backup.credentials', signal)
    } catch (error) {
      if (error instanceof ObjectStoreError && error.code === 'unavailable') return error.message
      throw error
    }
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
      const freesChunks = maxResponseBytes > 0
      const request = { origin, method, path, headers, body, freesChunks, ...limits }
      return await this.#route.exchange(request, signal)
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

/** A success that `read` did not accept was damaged on its way. 409 is a race of two puts. */
function isPassing(status: number, code: string): boolean {
  if (status < 300 || status >= 500) return true
  return [408, 409, 429].includes(status) || passingCodes.includes(code)
}

function problemOf({ status, headers, body }: HttpResponse, code: string, method: string): string {
  if (status < 300) return `HTTP ${status} with an unexpected body; check the endpoint`
  const region = `${headers['x-amz-bucket-region'] ?? ''}`
  const isElsewhere = status < 401 && /^[\w-]{1,64}$/.test(region)
  let known = Object.hasOwn(advice, code) ? advice[code] : undefined
  if (code === 'AccessDenied' && method === 'PUT') {
    known += '; if the bucket demands encryption, set backup.serverSideEncryption'
  }
  // Services that refuse a bucket in the path have no common code for it.
  if (/virtual.?host|path.?style/i.test(body.toString('utf8', 0, 4096))) {
    known = 'set backup.addressingStyle to virtual, or to path if it is set'
  }
  const remedy = isElsewhere && code !== 'ExpiredToken' ? `the bucket is in ${region}` : known
  return `HTTP ${status} ${code}`.trim() + (remedy === undefined ? '' : `; ${remedy}`)
}

function encoded(text: string): string {
  const percent = (char: string): string => `%${char.charCodeAt(0).toString(16).toUpperCase()}`
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, percent)
}
