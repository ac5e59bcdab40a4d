// The client and server sides of a SCRAM exchange (RFC 5802, RFC 7677), as state machines without
// I/O. As in Kafka's clients, user names and passwords are not normalized with SASLprep (RFC 4013).

import { Buffer } from 'node:buffer'
import { assert } from '@klamm/base'
import { DecodeError } from '../decode-error.ts'
import {
  areEqual,
  isProofOf,
  proofOf,
  type ScramMechanism,
  type ScramVerifier,
  serverKeyOf,
  signatureOf,
} from './scram-keys.ts'

/**
 * The GS2 header that declares that channel binding is not used. Kafka clients do not support
 * channel binding.
 */
const header = 'n,,'

/** The upper limit on iterations keeps a malicious broker from exhausting the client's CPU. */
const maxIterations = 1_048_576
const minIterations = 4_096

/**
 * The broker's side: call `begin`, then `challenge` with the user's verifier, then `finish`. A
 * malformed message throws DecodeError.
 */
export class ScramServer {
  readonly #mechanism: ScramMechanism
  readonly #ownNonce: string
  #gs2Header = ''
  #clientNonce = ''
  #nonce = ''
  /** The messages exchanged so far: the start of the AuthMessage that both sides sign. */
  #transcript = ''
  #verifier: ScramVerifier | undefined

  /** The nonce must be printable and unpredictable, and must not contain a comma. */
  constructor(mechanism: ScramMechanism, nonce: string) {
    this.#mechanism = mechanism
    this.#ownNonce = nonce
  }

  /** Parses the client-first message and returns the user name. */
  begin(message: Uint8Array): string {
    const text = textOf(message)
    // `y` means that the client supports channel binding but assumes that the broker does not.
    const match = /^([ny],(?:a=([^,]*))?,)(n=([^,]*),r=([!-+\--~]+)(.*))$/s.exec(text)
    if (match === null) throw new DecodeError('malformed SCRAM client-first message')
    const [, gs2Header = '', authzid = '', bare = '', name = '', nonce = '', extensions = ''] =
      match
    // This extension selects Kafka's delegation tokens, which are not supported.
    if (/,tokenauth=true/i.test(extensions))
      throw new DecodeError('delegation tokens are not supported')
    if (authzid !== '' && authzid !== name)
      throw new DecodeError('the authorization id must be empty or match the user name')
    this.#gs2Header = gs2Header
    this.#clientNonce = nonce
    this.#nonce = nonce + this.#ownNonce
    this.#transcript = bare
    return unescaped(name)
  }

  challenge(verifier: ScramVerifier): Uint8Array {
    const salt = Buffer.from(verifier.salt).toString('base64')
    const message = `r=${this.#nonce},s=${salt},i=${verifier.iterations}`
    this.#verifier = verifier
    this.#transcript += `,${message}`
    return Buffer.from(message)
  }

  /** Returns the server-final message, or undefined if the client's proof is invalid. */
  finish(message: Uint8Array): Uint8Array | undefined {
    const verifier = this.#verifier
    assert(verifier !== undefined, 'challenge() must be called before finish()')
    const match = /^(c=([^,]*),r=([^,]*)(?:,[^m].*)?),p=([^,]*)$/s.exec(textOf(message))
    if (match === null) throw new DecodeError('malformed SCRAM client-final message')
    const [, withoutProof = '', binding = '', nonce = '', proof = ''] = match
    // librdkafka before 2.6.1 prepends the client nonce a second time.
    const isOurNonce = nonce === this.#nonce || nonce === this.#clientNonce + this.#nonce
    if (binding !== base64(this.#gs2Header) || !isOurNonce) return undefined
    const authMessage = `${this.#transcript},${withoutProof}`
    if (!isProofOf(this.#mechanism, verifier, Buffer.from(proof, 'base64'), authMessage))
      return undefined
    const signature = signatureOf(this.#mechanism, verifier.serverKey, authMessage)
    return Buffer.from(`v=${base64(signature)}`)
  }
}

/**
 * The client's side of the exchange: call `first`, `challenged`, `answer` and `check`, in that
 * order. An invalid message from the broker throws DecodeError.
 */
export class ScramClient {
  readonly #mechanism: ScramMechanism
  readonly #clientFirstBare: string
  readonly #ownNonce: string
  #nonce = ''
  #transcript = ''
  #signature: Uint8Array | undefined

  constructor(mechanism: ScramMechanism, user: string, nonce: string) {
    this.#mechanism = mechanism
    this.#ownNonce = nonce
    this.#clientFirstBare = `n=${escaped(user)},r=${nonce}`
  }

  first(): Uint8Array {
    return Buffer.from(header + this.#clientFirstBare)
  }

  /** Parses the server-first message and returns the salt and iteration count. */
  challenged(message: Uint8Array): Pick<ScramVerifier, 'salt' | 'iterations'> {
    const text = textOf(message)
    const match = /^r=([^,]+),s=([^,]+),i=(\d{1,9})(?:,.*)?$/s.exec(text)
    const [, nonce = '', salt = '', iterationText = ''] = match ?? []
    const iterations = Number(iterationText)
    const isNew = nonce.startsWith(this.#ownNonce) && nonce.length > this.#ownNonce.length
    if (!isNew)
      throw new DecodeError('malformed SCRAM server-first message or invalid server nonce')
    if (iterations < minIterations || iterations > maxIterations) {
      throw new DecodeError(
        `SCRAM iterations must be ${minIterations} to ${maxIterations}, got ${iterations}`,
      )
    }
    this.#nonce = nonce
    this.#transcript = `${this.#clientFirstBare},${text}`
    return { salt: Buffer.from(salt, 'base64'), iterations }
  }

  answer(saltedPassword: Uint8Array): Uint8Array {
    const withoutProof = `c=${base64(header)},r=${this.#nonce}`
    const authMessage = `${this.#transcript},${withoutProof}`
    const serverKey = serverKeyOf(this.#mechanism, saltedPassword)
    this.#signature = signatureOf(this.#mechanism, serverKey, authMessage)
    const proof = proofOf(this.#mechanism, saltedPassword, authMessage)
    return Buffer.from(`${withoutProof},p=${base64(proof)}`)
  }

  /** Verifies the server-final message. Throws DecodeError if the broker's signature is invalid. */
  check(message: Uint8Array): void {
    const match = /^v=([^,]+)(?:,.*)?$/s.exec(textOf(message))
    const presented = Buffer.from(match?.[1] ?? '', 'base64')
    if (this.#signature !== undefined && areEqual(presented, this.#signature)) return
    throw new DecodeError('invalid SCRAM server signature: the broker could not prove its identity')
  }
}

function textOf(message: Uint8Array): string {
  return Buffer.from(message.buffer, message.byteOffset, message.byteLength).toString('utf8')
}

function base64(bytes: Uint8Array | string): string {
  return (typeof bytes === 'string' ? Buffer.from(bytes) : Buffer.from(bytes)).toString('base64')
}

function escaped(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C')
}

function unescaped(name: string): string {
  if (/=(?!2C|3D)/.test(name))
    throw new DecodeError('invalid SCRAM user name: "=" must be escaped as "=3D"')
  return name.replaceAll('=2C', ',').replaceAll('=3D', '=')
}
