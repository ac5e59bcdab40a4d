// How a broker tells the controller who has sent the request that it passes on: the bytes in
// `requestPrincipal` of an Envelope.

import { bool, dataSchema, type Message, nullableString, string } from './schema.ts'
import { decodeVersioned, encodeVersioned } from './versioned.ts'

const DefaultPrincipalData = dataSchema({
  name: 'DefaultPrincipalData',
  versions: [0, 0],
  flexibleSince: 0,
  fields: {
    /** `User`, unless a principal was built by somebody else. */
    type: string(),
    name: string(),
    /** Whether a delegation token was shown instead of the user's own credentials. */
    tokenAuthenticated: bool(),
    /**
     * Klamm's own: the primary name of a principal that has two. `name` is then its alias, the only
     * name known to a controller that skips this field during a rolling upgrade.
     */
    primaryName: nullableString({ tag: 10_000, default: null }),
  },
})

export interface PrincipalData
  extends Omit<Message<typeof DefaultPrincipalData.fields>, 'primaryName'> {
  readonly alias?: string | undefined
}

export function encodePrincipal({ name, alias, ...others }: PrincipalData): Uint8Array {
  const names = { name: alias ?? name, primaryName: alias === undefined ? null : name }
  return encodeVersioned(DefaultPrincipalData, 0, { ...others, ...names })
}

/** Throws DecodeError. */
export function decodePrincipal(bytes: Uint8Array): PrincipalData {
  const { primaryName, ...principal } = decodeVersioned(DefaultPrincipalData, bytes, 'refuse')
  return primaryName === null
    ? principal
    : { ...principal, name: primaryName, alias: principal.name }
}
