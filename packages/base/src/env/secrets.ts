// Cryptographic primitives for authentication: secure random bytes and deliberately slow password
// hashing. In the simulator both are deterministic and take no virtual time.

export interface Secrets {
  random(byteLength: number): Uint8Array
  /**
   * Computes SCRAM's SaltedPassword using PBKDF2 with HMAC. The result is as long as the output of
   * the hash function. Rejects with `signal.reason` if the signal aborts.
   */
  salted(
    hash: 'sha256' | 'sha512',
    password: string,
    how: { readonly salt: Uint8Array; readonly iterations: number },
    signal?: AbortSignal,
  ): Promise<Uint8Array>
}
