// DescribeUserScramCredentials (key 50): requests and responses in every version.

import {
  apiSchema,
  array,
  int8,
  int16,
  int32,
  type Message,
  nullableArray,
  nullableString,
  string,
} from '../schema.ts'

/** Lists users' SCRAM credentials, with their mechanisms and iterations (KIP-554). */
export const DescribeUserScramCredentials = apiSchema({
  name: 'DescribeUserScramCredentials',
  versions: [0, 0],
  request: {
    /** The users to describe, or null for all users. */
    users: nullableArray({
      name: string(),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    results: array({
      user: string(),
      errorCode: int16(),
      errorMessage: nullableString(),
      credentialInfos: array({
        /** 1: SCRAM-SHA-256; 2: SCRAM-SHA-512. */
        mechanism: int8(),
        iterations: int32(),
      }),
    }),
  },
})

export interface DescribeUserScramCredentialsResponse
  extends Message<typeof DescribeUserScramCredentials.response> {}
