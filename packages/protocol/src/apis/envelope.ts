// Envelope (key 58): requests and responses in every version.

import { apiSchema, bytes, int16, nullableBytes } from '../schema.ts'

/** Wraps a client request that a broker forwards to the controller (KIP-590). */
export const Envelope = apiSchema({
  name: 'Envelope',
  versions: [0, 0],
  request: {
    /** The header and body of the client's request. */
    requestData: bytes(),
    /** The client's principal; null when the broker did not authenticate it. */
    requestPrincipal: nullableBytes(),
    /** The client's IP address: 4 bytes for IPv4, or 16 bytes for IPv6. */
    clientHostAddress: bytes(),
  },
  response: {
    /** The header and body of the response for the client; null on error. */
    responseData: nullableBytes(),
    errorCode: int16(),
  },
})
