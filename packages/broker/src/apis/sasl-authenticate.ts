// SaslAuthenticate (36, KIP-152): exchanges one SASL token. v1 adds the session lifetime (KIP-368).

import { errorCodes, SaslAuthenticate } from '@klamm/protocol'
import { emptyResponse, type Handler, handler } from '../request/handler.ts'

export const saslAuthenticate: Handler<unknown, typeof SaslAuthenticate> = handler({
  schema: SaslAuthenticate,
  versions: [0, 2],
  async handle(_needs: unknown, { sasl, signal }, { authBytes }) {
    if (sasl === undefined) return emptyResponse(SaslAuthenticate, errorCodes.ILLEGAL_SASL_STATE)
    return await sasl.authenticate(authBytes, signal)
  },
})
