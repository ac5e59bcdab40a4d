// BackupRound (key 10011, Klamm's own): requests and responses in every version.

import { apiSchema, bytes, int16 } from '../schema.ts'

/**
 * The active controller sends this request for each step of a restore point. The bodies are the
 * broker package's backup messages.
 */
export const BackupRound = apiSchema({
  name: 'BackupRound',
  versions: [0, 0],
  request: { body: bytes() },
  response: { errorCode: int16(), body: bytes() },
})
