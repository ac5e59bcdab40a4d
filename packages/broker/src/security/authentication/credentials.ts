// Provides the SCRAM verifiers against which passwords are checked. An unknown user gets a fake
// (decoy) verifier. To prevent user enumeration (invariant SEC-4), real and decoy verifiers look
// alike and take equally long to check.

import { Buffer } from 'node:buffer'
import { createHmac } from 'node:crypto'
import { digestBytes, type ScramMechanism, type ScramVerifier } from '@klamm/protocol'
import type { ScramCredential, ScramProfile, UsersImage } from '../../metadata/index.ts'

/**
 * The iteration count of the fake SCRAM credentials when the cluster has no users. The broker
 * checks a login with an unknown user name against fake credentials. If users exist, the fake
 * credentials copy a real user's iteration count instead.
 */
const defaultIterations = 4_096
const defaultProfile: ScramProfile = { 'SCRAM-SHA-512': defaultIterations }

/** The same salt length as Kafka's own tool uses. */
const saltBytes = 16

export function verifierFor(
  users: UsersImage,
  user: string,
  mechanism: ScramMechanism,
): ScramVerifier {
  const credential = users.credentialOf(user, mechanism)
  // Always compute the fake (decoy) verifier, so that timing does not reveal whether the user
  // exists.
  const decoy = decoyFor(users, user, mechanism)
  return credential === undefined ? decoy : verifierIn(credential)
}

/** Selects the SCRAM credential against which the user's PLAIN password is checked. */
export function mechanismOf(users: UsersImage, user: string): ScramMechanism {
  return profileFor(users, user)['SCRAM-SHA-512'] === undefined ? 'SCRAM-SHA-256' : 'SCRAM-SHA-512'
}

export function credentialIn(verifier: ScramVerifier): ScramCredential {
  return {
    iterations: verifier.iterations,
    salt: base64(verifier.salt),
    storedKey: base64(verifier.storedKey),
    serverKey: base64(verifier.serverKey),
  }
}

function verifierIn({ iterations, salt, storedKey, serverKey }: ScramCredential): ScramVerifier {
  return {
    iterations,
    salt: Buffer.from(salt, 'base64'),
    storedKey: Buffer.from(storedKey, 'base64'),
    serverKey: Buffer.from(serverKey, 'base64'),
  }
}

/** A verifier that no password matches. For a given user name it is the same on every broker. */
function decoyFor(users: UsersImage, user: string, mechanism: ScramMechanism): ScramVerifier {
  const made = (what: string): Buffer => decoyBytes(users, `${what}/${mechanism}/${user}`)
  const length = digestBytes[mechanism]
  const way = profileFor(users, user)
  const [any = defaultIterations] = Object.values(way)
  return {
    iterations: way[mechanism] ?? any,
    salt: made('salt').subarray(0, saltBytes),
    storedKey: made('stored key').subarray(0, length),
    serverKey: made('server key').subarray(0, length),
  }
}

/**
 * Returns the user's SCRAM mechanisms and iteration counts. For an unknown name, returns the values
 * of some existing user, so that a client cannot tell that the name is unknown.
 */
function profileFor(users: UsersImage, user: string): ScramProfile {
  const { profiles } = users
  const chosen = profiles[decoyBytes(users, `way/${user}`).readUInt32BE() % profiles.length]
  return users.profileOf(user) ?? chosen ?? defaultProfile
}

function decoyBytes(users: UsersImage, what: string): Buffer {
  return createHmac('sha512', users.decoyKey).update(what).digest()
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
