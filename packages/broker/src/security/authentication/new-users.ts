// Creates the SCRAM credentials of the users that a broker's settings declare.

import { Buffer } from 'node:buffer'
import type { Secrets } from '@klamm/base/env'
import { scramHashes, verifierOf } from '@klamm/protocol'
import { scramMechanisms, type UserCredential } from '../../metadata/index.ts'
import { credentialIn } from './credentials.ts'

/**
 * The highest SCRAM iteration count that Kafka allows. A high count slows down brute-force attacks
 * on stolen credentials.
 */
const iterations = 16_384
const saltBytes = 16

export interface DeclaredUser {
  readonly name: string
  readonly password: string
}

/** Each user gets a credential for every SCRAM mechanism. */
export async function newUsers(
  users: readonly DeclaredUser[],
  secrets: Secrets,
): Promise<readonly UserCredential[]> {
  const made: UserCredential[] = []
  for (const { name: user, password } of users) {
    for (const mechanism of scramMechanisms) {
      const how = { salt: secrets.random(saltBytes), iterations }
      const salted = await secrets.salted(scramHashes[mechanism], password, how)
      made.push({ user, mechanism, credential: credentialIn(verifierOf(mechanism, salted, how)) })
    }
  }
  return made
}

/**
 * Generates a random key, in base64, from which fake salts for unknown users are derived. See
 * `UsersImage.decoyKey`.
 */
export function newDecoyKey(secrets: Secrets): string {
  return Buffer.from(secrets.random(32)).toString('base64')
}
