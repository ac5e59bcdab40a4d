// BackupRound (key 10011, Klamm's own): requests and responses in every version.

import { apiSchema, bytes, int16 } from '../schema.ts'

/**
 * The active controller sends this request for each step of a restore point. The bodies are the
 * broker package's backup messages.
 */
export const BackupRound = apiSchema({
  key: 10_011,
  name: 'BackupRound',
  versions: [0, 0],
  flexibleSince: 0,
  request: { body: bytes() },
  response: { errorCode: int16(), body: bytes() },
})
