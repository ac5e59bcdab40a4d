// Stores the users that the brokers' settings declare, so that a start can tell a changed
// declaration from a change at run time (docs/internals/design/security.md#declared-users).

import type { MetadataImage } from '../image/image.ts'
import type { UserCredential } from '../image/users.ts'
import { type MetadataRecord, type ScramCredential, scramMechanisms } from '../records/records.ts'
import type { ControllerState } from './state.ts'
import type { Outcome } from './types.ts'

/**
 * The declaration is stored as the configs of a broker that cannot exist, which no request can
 * describe. Each name is a user, and its value is the `markOf` the declared password.
 */
const resourceName = 'declared-users'

/** Enough to check a password, and like a credential not enough to log in. */
export type PasswordMark = Pick<ScramCredential, 'iterations' | 'salt' | 'storedKey'>

export interface DeclarationChange {
  readonly user: string
  /** The stored mark that the sender has seen. */
  readonly before: string | undefined
  /** Undefined deletes the user. */
  readonly after: string | undefined
  /** Empty to store the mark and leave the user unchanged. */
  readonly credentials: readonly UserCredential[]
}

/** The marks by user. Empty if no declaration was ever stored. */
export function storedDeclaration({ configs }: MetadataImage): ReadonlyMap<string, string> {
  return configs.of('broker', resourceName)
}

/** The mark of a user's password, made from its SCRAM-SHA-512 credential. */
export function markOf({ iterations, salt, storedKey }: PasswordMark): string {
  return `${iterations} ${salt} ${storedKey}`
}

export function readMark(mark: string): PasswordMark {
  const [iterations, salt = '', storedKey = ''] = mark.split(' ')
  return { iterations: Number(iterations), salt, storedKey }
}

export function markRecord(user: string, mark: string | undefined): MetadataRecord {
  return { kind: 'config', resourceType: 'broker', resourceName, name: user, value: mark }
}

/** Changes nothing if another broker was faster, so the request may be repeated. */
export function declareUsers(
  { image }: ControllerState,
  changes: readonly DeclarationChange[],
  newDecoyKey: string,
): Outcome<undefined> {
  const stored = storedDeclaration(image)
  if (changes.some(({ user, before }) => stored.get(user) !== before))
    return { records: [], reply: undefined }
  const records: MetadataRecord[] = []
  if (image.users.decoyKey === '') records.push({ kind: 'decoyKey', key: newDecoyKey })
  for (const { user, after, credentials } of changes) {
    records.push(markRecord(user, after))
    for (const each of credentials) records.push({ kind: 'scramCredential', ...each })
    if (after !== undefined) continue
    for (const mechanism of scramMechanisms)
      records.push({ kind: 'scramCredential', user, mechanism, credential: undefined })
  }
  return { records, reply: undefined }
}
