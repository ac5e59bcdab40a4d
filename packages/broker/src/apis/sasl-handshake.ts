// SaslHandshake (17): selects the SASL mechanism for authentication or re-authentication (KIP-368).
// After a v0 handshake, the client sends its SASL tokens without a Kafka request header. librdkafka
// uses v1 (KIP-152), but still requires the broker to advertise v0.

import { errorCodes, SaslHandshake } from '@klamm/protocol'
import { emptyResponse, type Handler, handler } from '../request/handler.ts'

export const saslHandshake: Handler<unknown, typeof SaslHandshake> = handler({
  schema: SaslHandshake,
  versions: [0, 1],
  readsMetadata: true,
  handle: (_needs: unknown, { sasl, apiVersion }, { mechanism }) =>
    sasl === undefined
      ? emptyResponse(SaslHandshake, errorCodes.ILLEGAL_SASL_STATE)
      : sasl.handshake(mechanism, { hasBareTokens: apiVersion === 0 }),
})
