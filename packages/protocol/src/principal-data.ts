// Encodes the client's principal for a request forwarded to the controller: the `requestPrincipal`
// field of an Envelope.

import { bool, dataSchema, type Message, nullableString, string } from './schema.ts'
import { decodeVersioned, encodeVersioned } from './versioned.ts'

const DefaultPrincipalData = dataSchema({
  name: 'DefaultPrincipalData',
  versions: [0, 0],
  flexibleSince: 0,
  fields: {
    /** `User`, unless the principal came from a custom principal builder. */
    type: string(),
    name: string(),
    /** Whether the client authenticated with a delegation token. */
    tokenAuthenticated: bool(),
    /**
     * A Klamm extension for a user whose TLS certificate yields two names, one in Kafka's format
     * and an alias in OpenSSL's format. Null for all other users.
     *
     * This field holds the name in Kafka's format. `name` then holds the alias.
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

/** Decodes the result of `encodePrincipal`. Throws DecodeError if the bytes are malformed. */
export function decodePrincipal(bytes: Uint8Array): PrincipalData {
  const { primaryName, ...principal } = decodeVersioned(DefaultPrincipalData, bytes, 'refuse')
  return primaryName === null
    ? principal
    : { ...principal, name: primaryName, alias: principal.name }
}
