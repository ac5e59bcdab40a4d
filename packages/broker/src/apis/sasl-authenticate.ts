// SaslAuthenticate (36, KIP-152): exchanges one SASL token. v1 adds the session lifetime (KIP-368).

import { errorCodes, SaslAuthenticate } from '@klamm/protocol'
import { CloseConnection, type Handler, handler } from '../request/handler.ts'

export const saslAuthenticate: Handler<unknown, typeof SaslAuthenticate> = handler({
  schema: SaslAuthenticate,
  versions: [0, 2],
  async handle(_needs: unknown, { sasl, signal }, { authBytes }) {
    if (sasl === undefined) return refused(errorCodes.ILLEGAL_SASL_STATE)
    const response = await sasl.authenticate(authBytes, signal)
    // If the broker had not loaded the cluster's users yet, the credentials may be valid after all.
    // Close the connection so that the client retries; clients treat an authentication error as
    // fatal.
    if (response.errorCode !== errorCodes.NONE && !sasl.hadCurrentUsers) {
      throw new CloseConnection('authentication failed before the broker had loaded the metadata')
    }
    return response
  },
  refuse: (_request, errorCode) => refused(errorCode),
})

function refused(errorCode: number) {
  return { errorCode, errorMessage: null, authBytes: new Uint8Array(), sessionLifetimeMs: 0 }
}
