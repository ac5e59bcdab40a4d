// The SCRAM users in a metadata image, and their credentials (KIP-554).

import { present } from '@klamm/base'
import {
  type MetadataRecord,
  type ScramCredential,
  type ScramCredentialRecord,
  type ScramMechanismName,
  scramMechanisms,
} from '../records/records.ts'
import { credentialBytes } from './image-bytes.ts'
import { PersistentMap } from './persistent-map.ts'

export interface UserCredential {
  readonly user: string
  readonly mechanism: ScramMechanismName
  readonly credential: ScramCredential
}

/** A user's SCRAM mechanisms, each with its iteration count. */
export type ScramProfile = { readonly [M in ScramMechanismName]?: number }

export class UsersImage {
  static readonly empty = new UsersImage(
    PersistentMap.empty(({ user, credential }) => credentialBytes(user, credential)),
    '',
  )

  readonly #credentials: PersistentMap<UserCredential>
  /**
   * Key from which fake salts for unknown users are derived, to prevent user enumeration. Empty
   * until the first user is created.
   */
  readonly decoyKey: string
  /** The cached value of `profiles`, which is computed on first use. */
  #profiles: readonly ScramProfile[] | undefined

  constructor(credentials: PersistentMap<UserCredential>, decoyKey: string) {
    this.#credentials = credentials
    this.decoyKey = decoyKey
  }

  get bytes(): number {
    return this.#credentials.bytes
  }

  get isEmpty(): boolean {
    return this.#credentials.size === 0
  }

  /** Whether a user has ever existed: deleting all users does not turn access control off again. */
  get hasEverHadUsers(): boolean {
    return !this.isEmpty || this.decoyKey !== ''
  }

  credentialOf(user: string, mechanism: ScramMechanismName): ScramCredential | undefined {
    return this.#credentials.get(keyOf(user, mechanism))?.credential
  }

  /**
   * The user's SCRAM mechanisms and iteration counts, or undefined if the user has no credentials.
   */
  profileOf(user: string): ScramProfile | undefined {
    const profile: { [M in ScramMechanismName]?: number } = {}
    for (const mechanism of scramMechanisms) {
      const credential = this.credentialOf(user, mechanism)
      if (credential !== undefined) profile[mechanism] = credential.iterations
    }
    return Object.keys(profile).length === 0 ? undefined : profile
  }

  /** The distinct combinations of mechanisms and iteration counts among all users. */
  get profiles(): readonly ScramProfile[] {
    if (this.#profiles === undefined) {
      const found = new Map<string, ScramProfile>()
      for (const { user } of this.#credentials.values()) {
        const profile = this.profileOf(user)
        if (profile !== undefined) found.set(JSON.stringify(profile), profile)
      }
      this.#profiles = [...found.keys()]
        .sort()
        .map(key => present(found.get(key), 'SCRAM profile is missing from the map'))
    }
    return this.#profiles
  }

  /** Returns all credentials, sorted by mechanism and user. */
  all(): UserCredential[] {
    return this.#credentials.sortedValues()
  }

  with(changes: ReadonlyMap<string, UserCredential | undefined>, decoyKey: string): UsersImage {
    if (changes.size === 0 && decoyKey === this.decoyKey) return this
    return new UsersImage(this.#credentials.with(changes), decoyKey)
  }

  toRecords(): MetadataRecord[] {
    const records: MetadataRecord[] = []
    if (this.decoyKey !== '') records.push({ kind: 'decoyKey', key: this.decoyKey })
    for (const each of this.all()) records.push({ kind: 'scramCredential', ...each })
    return records
  }
}

/** Records for the initial users of a new cluster. */
export function firstUserRecords(
  users: readonly UserCredential[],
  decoyKey: string,
): readonly MetadataRecord[] {
  if (users.length === 0) return []
  return [
    { kind: 'decoyKey', key: decoyKey },
    ...users.map((each): MetadataRecord => ({ kind: 'scramCredential', ...each })),
  ]
}

export class UsersDelta {
  readonly #image: UsersImage
  readonly #changed = new Map<string, UserCredential | undefined>()
  #decoyKey: string

  constructor(image: UsersImage) {
    this.#image = image
    this.#decoyKey = image.decoyKey
  }

  replay({ user, mechanism, credential }: ScramCredentialRecord): void {
    const changed = credential === undefined ? undefined : { user, mechanism, credential }
    this.#changed.set(keyOf(user, mechanism), changed)
  }

  replayDecoyKey(key: string): void {
    this.#decoyKey = key
  }

  apply(): UsersImage {
    return this.#image.with(this.#changed, this.#decoyKey)
  }
}

/** The key is unambiguous, because mechanism names contain no slash. */
function keyOf(user: string, mechanism: ScramMechanismName): string {
  return `${mechanism}/${user}`
}
