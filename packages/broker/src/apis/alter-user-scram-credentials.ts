// AlterUserScramCredentials (51, KIP-554): sets and deletes SCRAM credentials. Runs on the active
// controller. Only the verifier (the keys derived from the salted password) is stored, because
// anyone who obtained the salted password itself could use it to authenticate.

import {
  AlterUserScramCredentials,
  type AlterUserScramCredentialsRequest,
  errorCodes,
  verifierOf,
} from '@klamm/protocol'
import {
  type CredentialAlteration,
  type DeclarationChange,
  scramMechanisms,
} from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import { credentialIn } from '../security/authentication/credentials.ts'
import { brokerPrincipal } from '../security/principal.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller' | 'decoyKey'>

export const alterUserScramCredentials = handler({
  schema: AlterUserScramCredentials,
  versions: [0, 0],
  runsOn: 'controller',
  // Not safe to retry: deleting a credential again fails with RESOURCE_NOT_FOUND.
  isIdempotent: false,
  async handle(
    { controller, decoyKey }: Needs,
    { principal },
    { deletions, upsertions, klammDeclared },
  ) {
    if (principal.type === brokerPrincipal.type && klammDeclared.length > 0) {
      await controller.run(active => active.declareUsers(klammDeclared.map(declared), decoyKey))
      return { throttleTimeMs: 0, results: [] }
    }
    const requester = principal.type === 'User' ? principal.name : undefined
    const alterations = [
      ...deletions.map(({ name, mechanism }): CredentialAlteration => {
        return { user: name, mechanism: mechanismOfCode(mechanism) ?? '', credential: undefined }
      }),
      ...upsertions.map(upserted),
    ]
    const results = await controller.run(active =>
      active.alterScramCredentials(alterations, decoyKey, requester),
    )
    return {
      throttleTimeMs: 0,
      results: results.map(({ user, error, message }) => ({
        user,
        errorCode: errorCodes[error],
        errorMessage: message ?? null,
      })),
    }
  },
  refuse({ deletions, upsertions }, errorCode) {
    const users = new Set([...deletions, ...upsertions].map(({ name }) => name))
    const results = [...users].map(user => ({ user, errorCode, errorMessage: null }))
    return { throttleTimeMs: 0, results }
  },
})

/** The wire code of a mechanism is its 1-based position in `scramMechanisms`. */
function mechanismOfCode(code: number) {
  return scramMechanisms[code - 1]
}

function upserted({
  name,
  mechanism,
  iterations,
  salt,
  saltedPassword,
}: AlterUserScramCredentialsRequest['upsertions'][number]): CredentialAlteration {
  const known = mechanismOfCode(mechanism)
  // An unknown mechanism is rejected later. Build a credential anyway, so that the change is
  // treated as an upsert and not as a deletion.
  const verifier = verifierOf(known ?? 'SCRAM-SHA-512', saltedPassword, { salt, iterations })
  return { user: name, mechanism: known ?? '', credential: credentialIn(verifier) }
}

function declared(
  change: AlterUserScramCredentialsRequest['klammDeclared'][number],
): DeclarationChange {
  const user = change.name
  const credentials = change.credentials.flatMap(({ mechanism: code, ...credential }) => {
    const mechanism = mechanismOfCode(code)
    return mechanism === undefined ? [] : [{ user, mechanism, credential }]
  })
  return { user, before: change.before ?? undefined, after: change.after ?? undefined, credentials }
}
