// Checks the keys for S3 that a source returns, and keeps them until they are due for renewal.

import { ObjectStoreError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { BackupCredentials } from '../../config/backup-option.ts'
import { within } from '../within.ts'

/** Returns keys that have not been checked yet. */
export type LoadKeys = () => unknown

/** Keys without an expiry may be rotated, so they are loaded again after this long. */
const maxAgeMs = 300_000
/** Keys are renewed this long before they expire, so that they outlast a request. */
const marginMs = 60_000
/** The pause after a failed renewal, while the previous keys are still valid. */
const retryMs = 10_000
/** Longer than the sources' own limits, whose errors say more. */
const callTimeoutMs = 15_000

/** Returns plain data, or rejects with ObjectStoreError. `name` is the source, for messages. */
export async function callCredentials(
  load: LoadKeys,
  name: string = 'backup.credentials',
): Promise<BackupCredentials> {
  let result: Partial<BackupCredentials>
  try {
    result = Object(await load())
  } catch (error) {
    if (error instanceof ObjectStoreError) throw error
    const reason = `${Object(error).message ?? error}`.slice(0, 300)
    throw new ObjectStoreError('denied', `${name} failed: ${reason}`)
  }
  const { accessKeyId, secretAccessKey, sessionToken, expiration } = result
  if (!isKey(accessKeyId) || !isKey(secretAccessKey) || (sessionToken && !isKey(sessionToken))) {
    const rule = 'must return accessKeyId and secretAccessKey, each one line of ASCII characters'
    throw new ObjectStoreError('denied', `${name} ${rule}`)
  }
  if (expiration && !Number.isFinite(Number(expiration))) {
    throw new ObjectStoreError('denied', `${name} must return expiration as a Date`)
  }
  return { accessKeyId, secretAccessKey, sessionToken: sessionToken || undefined, expiration }
}

export class CredentialCache {
  readonly #load: LoadKeys
  readonly #name: string
  #current: Promise<BackupCredentials> | undefined
  /** The last keys that were loaded, unless the store has refused them since. */
  #accepted: BackupCredentials | undefined
  /** On the monotonic clock. Infinite while the source is being called. */
  #renewAtMs = Number.POSITIVE_INFINITY

  constructor(load: LoadKeys, name: string = 'backup.credentials') {
    this.#load = load
    this.#name = name
  }

  /** Concurrent callers share one call of the source. */
  get(): Promise<BackupCredentials> {
    if (nodeClock.monotonicMs() >= this.#renewAtMs) this.#current = undefined
    this.#current ??= this.#renew()
    return this.#current
  }

  /** The store has refused the keys, so newer ones may exist. */
  forget(): void {
    this.#accepted = undefined
    if (Number.isFinite(this.#renewAtMs)) this.#renewAtMs = Number.NEGATIVE_INFINITY
  }

  async #renew(): Promise<BackupCredentials> {
    this.#renewAtMs = Number.POSITIVE_INFINITY
    let lifeMs = 0
    try {
      const calling = callCredentials(this.#load, this.#name)
      this.#accepted = await within(calling, callTimeoutMs, this.#name)
      lifeMs = Math.min(validMs(this.#accepted) - marginMs, maxAgeMs)
      return this.#accepted
    } catch (error) {
      // An outage of STS, or a file that is being replaced, need not stop the backup.
      if (this.#accepted === undefined || validMs(this.#accepted) < retryMs) throw error
      lifeMs = retryMs
      return this.#accepted
    } finally {
      this.#renewAtMs = nodeClock.monotonicMs() + lifeMs
    }
  }
}

function validMs({ expiration }: BackupCredentials): number {
  return expiration ? Number(expiration) - nodeClock.wallMs() : Number.POSITIVE_INFINITY
}

export function isKey(value: unknown): value is string {
  return typeof value === 'string' && /^[ -~]{1,8192}$/.test(value)
}
