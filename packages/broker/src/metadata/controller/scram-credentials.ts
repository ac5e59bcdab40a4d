// AlterUserScramCredentials (KIP-554). The controller never sees passwords.

import { brokerValue } from '../../config/effective.ts'
import { isTrue } from '../../config/topic-config.ts'
import { superUsersIn } from '../acls/super-users.ts'
import { credentialBytes } from '../image/image-bytes.ts'
import { type MetadataRecord, scramMechanisms } from '../records/records.ts'
import { storedDeclaration } from './declared-users.ts'
import { MetadataRoom } from './metadata-room.ts'
import { type ControllerState, layersOf, noError, refused } from './state.ts'
import type { AlteredUser, CredentialAlteration, ItemResult, Outcome } from './types.ts'

/**
 * ACLs are enforced once the first user exists, so without a super user no client could create the
 * first ACLs.
 */
const noSuperUser =
  'super.users must be set before the first user is created, because that turns on ACLs.'

/** Without a SASL listener, creating the first user would lock out all clients permanently. */
const noSaslListener =
  'Add a SASL_SSL or SASL_PLAINTEXT listener to the broker config before creating the first user, because that turns on ACLs.'

const noAdminLeft =
  'No super user with a password would be left to administer the cluster. Create another user, and add it to super.users first.'

/** PLAINTEXT, then SASL_PLAINTEXT and SASL_SSL, as Kafka numbers them. */
const plaintext = 0
const saslProtocols: readonly number[] = [2, 3]

/**
 * Kafka's bounds on the SCRAM iteration count: a lower count is too easy to brute-force, and a
 * higher count costs clients too much CPU.
 */
const minIterations = 4_096
const maxIterations = 16_384

/**
 * Applies the alterations atomically for each user. Returns one result per user, in the order in
 * which the users first appear.
 *
 * When an unknown user tries to log in, the broker sends a fake salt, so that clients cannot find
 * out which users exist. The fake salts are derived from a random key. `newDecoyKey` becomes that
 * key if the cluster has none yet.
 *
 * `requester` is the user who asks. It is undefined for the cluster's owner, who needs no password.
 */
export function alterScramCredentials(
  state: ControllerState,
  alterations: readonly CredentialAlteration[],
  newDecoyKey: string,
  requester?: string,
): Outcome<readonly AlteredUser[]> {
  const { image } = state
  const byUser = Map.groupBy(alterations, ({ user }) => user)
  const problem = image.users.hasEverHadUsers ? undefined : problemWithFirstUser(state)
  if (problem !== undefined) {
    const refusal = refused('POLICY_VIOLATION', problem)
    return { records: [], reply: [...byUser.keys()].map(user => ({ user, ...refusal })) }
  }
  const records: MetadataRecord[] = []
  const room = new MetadataRoom(state)
  const superUsers = superUsersIn(layersOf(state)).flatMap(
    each => /^User:(.*)/s.exec(each)?.[1] ?? [],
  )
  const admins = new Set(superUsers.filter(user => image.users.profileOf(user) !== undefined))
  const reply = [...byUser].map(([user, asked]): AlteredUser => {
    const isDeclared = storedDeclaration(image).has(user)
    const seen = new Set<string>()
    for (const alteration of asked) {
      const problem = seen.has(alteration.mechanism)
        ? refused('DUPLICATE_RESOURCE', 'A credential cannot be altered twice in one request.')
        : problemWith(alteration, image.users, isDeclared)
      if (problem !== undefined) return { user, ...problem }
      seen.add(alteration.mechanism)
    }
    const held = Object.keys(image.users.profileOf(user) ?? {})
    const own = isDeclared ? endingOldPassword(user, asked, held) : asked
    if (own.length === 0) return { user, ...noError }
    const isDeleted =
      own.every(({ credential }) => credential === undefined) && own.length === held.length
    const isLastAdmin = admins.has(user)
      ? admins.size === 1
      : admins.size === 0 && user === requester
    if (isDeleted && isLastAdmin && requester !== undefined)
      return { user, ...refused('POLICY_VIOLATION', noAdminLeft) }
    if (isDeleted) admins.delete(user)
    const noMemory = room.take(own.reduce((sum, each) => sum + growthBytes(each, image.users), 0))
    if (noMemory !== undefined) return { user, ...noMemory }
    for (const { mechanism, credential } of own) {
      const known = scramMechanisms.find(name => name === mechanism)
      if (known !== undefined) {
        records.push({ kind: 'scramCredential', user, mechanism: known, credential })
      }
    }
    return { user, ...noError }
  })
  const needsKey = records.length > 0 && image.users.decoyKey === ''
  return {
    records: needsKey ? [{ kind: 'decoyKey', key: newDecoyKey }, ...records] : records,
    reply,
  }
}

/**
 * A declared user has one password for all mechanisms, so replacing or deleting one of the `held`
 * credentials deletes the others. Adding one does not, because Kafka's tools send a request for
 * each mechanism. Deletions of credentials that are gone already are left out.
 */
function endingOldPassword(
  user: string,
  asked: readonly CredentialAlteration[],
  held: readonly string[],
): readonly CredentialAlteration[] {
  const upserts = asked.filter(({ credential }) => credential !== undefined)
  if (!asked.some(({ mechanism }) => held.includes(mechanism))) return upserts
  const ended = held.filter(mechanism => !upserts.some(each => each.mechanism === mechanism))
  return [...upserts, ...ended.map(mechanism => ({ user, mechanism, credential: undefined }))]
}

function growthBytes(
  { user, mechanism, credential }: CredentialAlteration,
  users: ControllerState['image']['users'],
): number {
  const known = scramMechanisms.find(name => name === mechanism)
  const before = known && users.credentialOf(user, known)
  return (
    (credential ? credentialBytes(user, credential) : 0) -
    (before ? credentialBytes(user, before) : 0)
  )
}

function problemWithFirstUser(state: ControllerState): string | undefined {
  const layers = layersOf(state)
  const superUsers = superUsersIn(layers)
  const { acls, cluster } = state.image
  const protocols = [...cluster.brokers.values()].flatMap(({ endpoints }) =>
    endpoints.map(({ securityProtocol }) => securityProtocol),
  )
  // An SSL listener may name its clients by their certificates, which the controller cannot see.
  const isEveryoneAnonymous = protocols.every(protocol => protocol === plaintext)
  // Nobody loses access if ACLs are enforced already, or will let every client pass.
  const keepsAccess =
    Boolean(brokerValue('authorizer.class.name', layers)) ||
    (acls.size === 0 && isTrue(brokerValue('allow.everyone.if.no.acl.found', layers))) ||
    (isEveryoneAnonymous && superUsers.includes('User:ANONYMOUS'))
  if (keepsAccess) return undefined
  if (superUsers.length === 0) return noSuperUser
  const hasSasl = protocols.some(protocol => saslProtocols.includes(protocol))
  return hasSasl ? undefined : noSaslListener
}

function problemWith(
  { user, mechanism, credential }: CredentialAlteration,
  users: ControllerState['image']['users'],
  isDeclared: boolean,
): ItemResult | undefined {
  if (user === '') return refused('UNACCEPTABLE_CREDENTIAL', 'Username must not be empty.')
  const known = scramMechanisms.find(name => name === mechanism)
  if (known === undefined) {
    return refused('UNSUPPORTED_SASL_MECHANISM', 'Unknown SCRAM mechanism')
  }
  if (credential === undefined) {
    // The request for the other mechanism may have deleted it: see `endingOldPassword`.
    if (isDeclared) return undefined
    const exists = users.credentialOf(user, known) !== undefined
    const message = 'Attempt to delete a user credential that does not exist'
    return exists ? undefined : refused('RESOURCE_NOT_FOUND', message)
  }
  const { iterations } = credential
  if (iterations < minIterations) return refused('UNACCEPTABLE_CREDENTIAL', 'Too few iterations')
  if (iterations > maxIterations) return refused('UNACCEPTABLE_CREDENTIAL', 'Too many iterations')
  return undefined
}
