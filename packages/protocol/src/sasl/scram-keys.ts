// Derives SCRAM keys as specified in RFC 5802, section 3. A broker stores only a `ScramVerifier`,
// which lets it check a password but is not enough to log in.
//
// The functions here take an already salted password. Salting is slow by design, so the caller
// decides how to run it.

import { createHmac, hash as digest, timingSafeEqual } from 'node:crypto'

export const scramHashes = { 'SCRAM-SHA-256': 'sha256', 'SCRAM-SHA-512': 'sha512' } as const

/** The hash length, which is also the length of a salted password. */
export const digestBytes = { 'SCRAM-SHA-256': 32, 'SCRAM-SHA-512': 64 } as const

export type ScramMechanism = keyof typeof scramHashes

/** The stored credential against which a password is verified. */
export interface ScramVerifier {
  readonly salt: Uint8Array
  readonly iterations: number
  readonly storedKey: Uint8Array
  readonly serverKey: Uint8Array
}

/**
 * Derives the verifier from a salted password, which is a PBKDF2 output with the same length as the
 * mechanism's hash.
 */
export function verifierOf(
  mechanism: ScramMechanism,
  saltedPassword: Uint8Array,
  { salt, iterations }: Pick<ScramVerifier, 'salt' | 'iterations'>,
): ScramVerifier {
  return {
    salt,
    iterations,
    storedKey: hashed(mechanism, clientKeyOf(mechanism, saltedPassword)),
    serverKey: hmac(mechanism, saltedPassword, 'Server Key'),
  }
}

/** Whether the salted password matches the verifier. */
export function isPasswordOf(
  mechanism: ScramMechanism,
  { storedKey }: ScramVerifier,
  saltedPassword: Uint8Array,
): boolean {
  return areEqual(hashed(mechanism, clientKeyOf(mechanism, saltedPassword)), storedKey)
}

/** The ClientProof, with which a client proves that it knows the password. */
export function proofOf(
  mechanism: ScramMechanism,
  saltedPassword: Uint8Array,
  authMessage: string,
): Uint8Array {
  const clientKey = clientKeyOf(mechanism, saltedPassword)
  return xor(clientKey, hmac(mechanism, hashed(mechanism, clientKey), authMessage))
}

export function isProofOf(
  mechanism: ScramMechanism,
  { storedKey }: ScramVerifier,
  proof: Uint8Array,
  authMessage: string,
): boolean {
  const signature = hmac(mechanism, storedKey, authMessage)
  if (proof.byteLength !== signature.byteLength) return false
  return areEqual(hashed(mechanism, xor(proof, signature)), storedKey)
}

/** The ServerSignature, with which a broker proves that it has the user's credential. */
export function signatureOf(
  mechanism: ScramMechanism,
  serverKey: Uint8Array,
  authMessage: string,
): Uint8Array {
  return hmac(mechanism, serverKey, authMessage)
}

export function serverKeyOf(mechanism: ScramMechanism, saltedPassword: Uint8Array): Uint8Array {
  return hmac(mechanism, saltedPassword, 'Server Key')
}

/** Compares in constant time. */
export function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.byteLength === b.byteLength && timingSafeEqual(a, b)
}

function clientKeyOf(mechanism: ScramMechanism, saltedPassword: Uint8Array): Uint8Array {
  return hmac(mechanism, saltedPassword, 'Client Key')
}

function hmac(mechanism: ScramMechanism, key: Uint8Array, text: string): Uint8Array {
  return createHmac(scramHashes[mechanism], key).update(text, 'utf8').digest()
}

function hashed(mechanism: ScramMechanism, bytes: Uint8Array): Uint8Array {
  return digest(scramHashes[mechanism], bytes, 'buffer')
}

function xor(a: Uint8Array, b: Uint8Array): Uint8Array {
  return a.map((byte, i) => byte ^ (b[i] ?? 0))
}
