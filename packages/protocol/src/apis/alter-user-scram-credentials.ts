// AlterUserScramCredentials (key 51): requests and responses in every version.

import {
  apiSchema,
  array,
  bytes,
  int8,
  int16,
  int32,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

/**
 * Sets and deletes SCRAM credentials (KIP-554). The client sends salted hashes of the passwords, so
 * the broker never sees a plaintext password.
 */
export const AlterUserScramCredentials = apiSchema({
  name: 'AlterUserScramCredentials',
  versions: [0, 0],
  request: {
    deletions: array({
      name: string(),
      /** 1: SCRAM-SHA-256; 2: SCRAM-SHA-512. */
      mechanism: int8(),
    }),
    upsertions: array({
      name: string(),
      mechanism: int8(),
      iterations: int32(),
      salt: bytes(),
      saltedPassword: bytes(),
    }),
    /** Klamm only, between brokers: the changes to the users that the sender's settings declare. */
    klammDeclared: array(
      {
        name: string(),
        before: nullableString(),
        after: nullableString(),
        credentials: array({
          mechanism: int8(),
          iterations: int32(),
          salt: string(),
          storedKey: string(),
          serverKey: string(),
        }),
      },
      { tag: 10_000 },
    ),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    results: array({
      user: string(),
      errorCode: int16(),
      errorMessage: nullableString(),
    }),
  },
})

export interface AlterUserScramCredentialsRequest
  extends Message<typeof AlterUserScramCredentials.request> {}
