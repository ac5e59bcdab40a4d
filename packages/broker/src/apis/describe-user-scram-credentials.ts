// DescribeUserScramCredentials (50, KIP-554): each user's SCRAM mechanisms and iteration counts.
// Nothing derived from a password is returned.

import {
  DescribeUserScramCredentials,
  type DescribeUserScramCredentialsResponse,
  type ErrorName,
  errorCodes,
} from '@klamm/protocol'
import { repeated, scramMechanisms, type UserCredential } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'metadata'>
type Result = DescribeUserScramCredentialsResponse['results'][number]

export const describeUserScramCredentials = handler({
  schema: DescribeUserScramCredentials,
  versions: [0, 0],
  readsMetadata: true,
  handle({ metadata }: Needs, _context, { users }) {
    const byUser = Map.groupBy(metadata.image.users.all(), ({ user }) => user)
    const isAll = users === null || users.length === 0
    const names = isAll ? [...byUser.keys()].sort() : users.map(({ name }) => name)
    const twice = repeated(names)
    const results = [...new Set(names)].map(name => {
      if (twice.has(name)) {
        return refused(name, 'DUPLICATE_RESOURCE', 'Duplicate user in request.')
      }
      const own = byUser.get(name)
      if (own !== undefined) return described(name, own)
      return refused(name, 'RESOURCE_NOT_FOUND', 'The user has no SCRAM credentials.')
    })
    return { throttleTimeMs: 0, errorCode: errorCodes.NONE, errorMessage: null, results }
  },
})

function described(user: string, credentials: readonly UserCredential[]): Result {
  const credentialInfos = credentials.map(({ mechanism, credential }) => ({
    mechanism: scramMechanisms.indexOf(mechanism) + 1,
    iterations: credential.iterations,
  }))
  return { user, errorCode: errorCodes.NONE, errorMessage: null, credentialInfos }
}

function refused(user: string, error: ErrorName, errorMessage: string): Result {
  return { user, errorCode: errorCodes[error], errorMessage, credentialInfos: [] }
}
