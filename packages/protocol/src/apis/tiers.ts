// Tiers (key 10012, Klamm's own): requests and responses in every version.

import { apiSchema, bytes, int16 } from '../schema.ts'

/**
 * The leader of a tiered partition sends this request to the active controller, to move the
 * partition's tier or to learn where its records are. The bodies are the broker package's messages.
 */
export const Tiers = apiSchema({
  name: 'Tiers',
  versions: [0, 0],
  request: { body: bytes() },
  response: { errorCode: int16(), body: bytes() },
})
