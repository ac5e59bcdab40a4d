// SaslHandshake (key 17): requests and responses in every version.

import { apiSchema, array, int16, type Message, string } from '../schema.ts'

/**
 * Chooses the SASL mechanism of a connection.
 *
 * If the handshake request has version 0, the client then sends raw SASL tokens. With version 1, it
 * wraps them in SaslAuthenticate requests (KIP-152). No version is flexible.
 */
export const SaslHandshake = apiSchema({
  name: 'SaslHandshake',
  versions: [0, 1],
  request: {
    mechanism: string(),
  },
  response: {
    errorCode: int16(),
    mechanisms: array(string()),
  },
})

export interface SaslHandshakeResponse extends Message<typeof SaslHandshake.response> {}
