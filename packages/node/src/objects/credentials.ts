// The keys for S3: from the environment or from the user's function, and from nowhere else.

import { ConfigError, ObjectStoreError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { BackupCredentials, BackupOptions } from '../config/backup-option.ts'
import { within } from './within.ts'

type Source = NonNullable<BackupOptions['credentials']>

const maxAgeMs = 300_000
/** Keys are renewed this long before they expire, so that they outlast a request. */
const marginMs = 60_000
const callTimeoutMs = 15_000

/** Throws ConfigError if the variables are not set. */
export function credentialsIn(variables: Readonly<Record<string, string | undefined>>): Source {
  const read = (name: string): string | undefined => {
    const value = variables[name]?.trim() || undefined
    if (value === undefined || isKey(value)) return value
    throw new ConfigError(`${name} must be one line of ASCII characters`)
  }
  const [accessKeyId, secretAccessKey] = [read('AWS_ACCESS_KEY_ID'), read('AWS_SECRET_ACCESS_KEY')]
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    throw new ConfigError(
      'a backup in S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or in code the function ' +
        'backup.credentials; profiles and instance roles are not looked up',
    )
  }
  const credentials = { accessKeyId, secretAccessKey, sessionToken: read('AWS_SESSION_TOKEN') }
  return () => credentials
}

/** Calls the user's function. Returns plain data, or rejects with ObjectStoreError. */
export async function callCredentials(source: Source): Promise<BackupCredentials> {
  let result: Partial<BackupCredentials> | undefined
  try {
    result = await source()
  } catch (error) {
    if (error instanceof ObjectStoreError) throw error
    const reason = `${Object(error).message ?? error}`.slice(0, 200)
    throw new ObjectStoreError('denied', `backup.credentials failed: ${reason}`)
  }
  const { accessKeyId, secretAccessKey, sessionToken, expiration } = result ?? {}
  if (!isKey(accessKeyId) || !isKey(secretAccessKey) || (sessionToken && !isKey(sessionToken))) {
    const rule = 'must return accessKeyId and secretAccessKey, each one line of ASCII characters'
    throw new ObjectStoreError('denied', `backup.credentials ${rule}`)
  }
  if (expiration && !Number.isFinite(Number(expiration))) {
    throw new ObjectStoreError('denied', 'backup.credentials must return expiration as a Date')
  }
  return { accessKeyId, secretAccessKey, sessionToken: sessionToken || undefined, expiration }
}

export class CredentialCache {
  readonly #source: Source
  #current: Promise<BackupCredentials> | undefined
  #renewAtMs = Number.POSITIVE_INFINITY

  constructor(source: Source) {
    this.#source = source
  }

  /** Concurrent callers share one call of the source. */
  get(): Promise<BackupCredentials> {
    if (nodeClock.monotonicMs() >= this.#renewAtMs) this.#current = undefined
    this.#current ??= this.#load()
    return this.#current
  }

  /** The store has refused the keys, so newer ones may exist. */
  forget(): void {
    if (Number.isFinite(this.#renewAtMs)) this.#renewAtMs = Number.NEGATIVE_INFINITY
  }

  async #load(): Promise<BackupCredentials> {
    this.#renewAtMs = Number.POSITIVE_INFINITY
    let lifeMs = 0
    try {
      const calling = callCredentials(this.#source)
      const credentials = await within(calling, callTimeoutMs, 'backup.credentials')
      const leftMs = Number(credentials.expiration ?? Number.NaN) - nodeClock.wallMs() - marginMs
      lifeMs = Number.isNaN(leftMs) ? maxAgeMs : Math.min(leftMs, maxAgeMs)
      return credentials
    } finally {
      this.#renewAtMs = nodeClock.monotonicMs() + lifeMs
    }
  }
}

function isKey(value: unknown): value is string {
  return typeof value === 'string' && /^[ -~]{1,8192}$/.test(value)
}
