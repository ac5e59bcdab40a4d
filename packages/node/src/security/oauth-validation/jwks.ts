// The signing keys of an OAuth issuer (a JSON Web Key Set), from a file or an HTTPS endpoint. Keys
// that the issuer adds or removes take effect without a restart.

import { fileURLToPath } from 'node:url'
import { ConfigError, type Logger } from '@klamm/base/env'
import {
  decodeText,
  nodeClock,
  readTextFile,
  trustApplicationCas,
  withPreloadRemedy,
} from '@klamm/base/node'
import { createLocalJWKSet, errors, type JWTVerifyGetKey } from 'jose'

export interface Jwks {
  /**
   * Calls `verify` with the current keys, and again with reloaded keys if the token may have been
   * signed with a newer key.
   */
  use<T>(nowMs: number, verify: (keys: JWTVerifyGetKey) => Promise<T>): Promise<T>
}

export interface RemoteJwksOptions {
  /** Keys older than this are fetched again before they are used. */
  readonly refreshMs: number
  /**
   * The initial backoff after a fetch that failed or did not return the key that a token needs. The
   * backoff doubles each time.
   */
  readonly backoffMs: number
  readonly maxBackoffMs: number
}

const fetchTimeoutMs = 5_000
/** The maximum size of a JWKS, far more than any issuer publishes. */
const maxJwksBytes = 1024 * 1024
/** The minimum backoff, which keeps a configured backoff of 0 from flooding the issuer. */
const minBackoffMs = 100

/**
 * Reads the JWKS file again for each token; the read costs less than the signature check. Throws
 * ConfigError if the file cannot be read or parsed the first time.
 */
export function fileJwks(url: URL, log: Logger): Jwks {
  const path = fileURLToPath(url)
  let text = readTextFile(path, maxJwksBytes)
  let keys = parseJwks(text, path)
  let reported: string | undefined
  const reload = (): void => {
    try {
      const current = readTextFile(path, maxJwksBytes)
      if (current !== text) {
        keys = parseJwks(current, path)
        text = current
        log.info('reloaded the JWKS file', { path })
      }
      reported = undefined
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      const reason = error.message
      if (reason !== reported) {
        log.warn('reloading the JWKS file failed; the previous keys stay in use', { reason })
      }
      reported = reason
    }
  }
  return {
    use(_nowMs, verify) {
      reload()
      return verify(keys)
    },
  }
}

/** While the issuer is unreachable, the keys fetched last stay valid, as in Kafka. */
export class RemoteJwks implements Jwks {
  readonly #url: URL
  readonly #refreshMs: number
  readonly #log: Logger
  readonly #failures: Backoff
  /** A separate backoff for fetches caused by unknown key ids, which any client can send. */
  readonly #unknownKeys: Backoff
  #keys: JWTVerifyGetKey | undefined
  #fetchedMs = Number.NEGATIVE_INFINITY
  #isFailing = false
  #fetching: Promise<void> | undefined

  constructor(url: URL, options: RemoteJwksOptions, log: Logger) {
    // Strip credentials from the URL. Apache Kafka's Java code ignores them, whereas `fetch` would
    // reject the URL with an error that quotes the password.
    this.#url = Object.assign(new URL(url), { username: '', password: '' })
    this.#refreshMs = options.refreshMs
    this.#log = log
    this.#failures = new Backoff(options)
    this.#unknownKeys = new Backoff(options)
  }

  async use<T>(nowMs: number, verify: (keys: JWTVerifyGetKey) => Promise<T>): Promise<T> {
    const before = this.#keys
    // Use the absolute difference, because the wall clock may be set back.
    if (Math.abs(nowMs - this.#fetchedMs) >= this.#refreshMs) {
      const fetching = this.#fetch(nowMs)
      // Authentication does not wait for an issuer that is known to be down.
      if (!this.#isFailing || before === undefined) await fetching
    }
    const keys = this.#keys
    if (keys === undefined) throw new errors.JWKSInvalid('the JWKS has not been fetched yet')
    try {
      return await verify(keys)
    } catch (error) {
      if (!needsOtherKey(error) || keys !== before) throw error
      await (this.#fetching ?? (this.#unknownKeys.take(nowMs) && this.#fetch(nowMs)))
      if (this.#keys === undefined || this.#keys === keys) throw error
      const verified = await verify(this.#keys)
      this.#unknownKeys.reset()
      return verified
    }
  }

  /**
   * Fetches the keys, unless a fetch is already in flight or the backoff after a failure has not
   * elapsed. Never rejects.
   */
  async #fetch(nowMs: number): Promise<void> {
    if (this.#fetching === undefined && this.#failures.take(nowMs)) {
      this.#fetching = this.#download(nowMs).finally(() => {
        this.#fetching = undefined
      })
    }
    await this.#fetching
  }

  async #download(nowMs: number): Promise<void> {
    // Omit the URL's query string, which may contain a secret.
    const name = `${this.#url.origin}${this.#url.pathname}`
    try {
      this.#keys = parseJwks(decodeText(await download(this.#url), name), name)
      this.#fetchedMs = nowMs
      this.#isFailing = false
      this.#failures.reset()
    } catch (error) {
      this.#isFailing = true
      this.#log.warn('fetching the JWKS failed; any previous keys stay in use', {
        url: name,
        error: withPreloadRemedy(error),
      })
    }
  }
}

/** Rate-limits attempts with exponential backoff, which is reset after an idle period. */
class Backoff {
  readonly #firstMs: number
  readonly #maxMs: number
  #pauseMs = 0
  #lastMs = 0

  constructor({ backoffMs, maxBackoffMs }: RemoteJwksOptions) {
    this.#firstMs = Math.max(backoffMs, minBackoffMs)
    this.#maxMs = Math.max(maxBackoffMs, this.#firstMs)
  }

  /** Returns whether an attempt is allowed now. If so, records it and increases the backoff. */
  take(nowMs: number): boolean {
    const elapsedMs = Math.abs(nowMs - this.#lastMs)
    if (elapsedMs < this.#pauseMs) return false
    if (elapsedMs > 6 * this.#maxMs) this.reset()
    this.#pauseMs = Math.min(Math.max(2 * this.#pauseMs, this.#firstMs), this.#maxMs)
    this.#lastMs = nowMs
    return true
  }

  reset(): void {
    this.#pauseMs = 0
  }
}

/**
 * Whether the error suggests that the issuer signed the token with a new key, which has not been
 * loaded yet. This includes an invalid signature. If the issuer omits or reuses key ids, the token
 * is checked against an old key, and the signature check fails.
 */
function needsOtherKey(error: unknown): boolean {
  return (
    error instanceof errors.JWKSNoMatchingKey ||
    error instanceof errors.JWSSignatureVerificationFailed
  )
}

function parseJwks(text: string, name: string): JWTVerifyGetKey {
  try {
    return createLocalJWKSet(JSON.parse(text))
  } catch {
    // Do not include the parser's error message: it quotes the text, which may be a private key
    // that was given by mistake.
    throw new ConfigError(`${name} is not a JSON Web Key Set: expected {"keys": [...]}`)
  }
}

/** Does not follow redirects, because they could lead to a URL that is not HTTPS. */
async function download(url: URL): Promise<Uint8Array> {
  const abort = new AbortController()
  const timer = nodeClock.setTimer(fetchTimeoutMs, () => {
    abort.abort(new Error(`no response within ${fetchTimeoutMs} ms`))
  })
  try {
    trustApplicationCas()
    const headers = { accept: 'application/json, application/jwk-set+json' }
    const { status, body } = await fetch(url, { headers, redirect: 'manual', signal: abort.signal })
    if (status !== 200) throw new Error(`the response has HTTP status ${status}`)
    const chunks: Uint8Array[] = []
    let bytes = 0
    for await (const chunk of body ?? []) {
      bytes += chunk.byteLength
      if (bytes > maxJwksBytes) throw new Error(`the response exceeds ${maxJwksBytes} bytes`)
      chunks.push(chunk)
    }
    return Buffer.concat(chunks)
  } finally {
    timer.cancel()
    abort.abort()
  }
}
