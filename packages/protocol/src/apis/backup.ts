// Backup (key 10005, Klamm only): requests and responses in every version.

import { apiSchema, bool, int16, int32, int64, type Message, nullableString } from '../schema.ts'

/** Reads the state of the cluster's backup, and may first ask for a restore point. */
export const Backup = apiSchema({
  name: 'Backup',
  versions: [0, 0],
  request: {
    makesPoint: bool(),
    /** How long to wait for the new point, in ms. */
    timeoutMs: int32(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** Why the last attempt made no point. */
    problem: nullableString(),
    /** Null if no backup is configured. */
    location: nullableString(),
    intervalMs: int64(),
    /** The time of the newest point, in ms since the epoch; -1 if none is known. */
    pointMs: int64(),
    ageMs: int64(),
    /** When the last successful verification began, in ms since the epoch; -1 if none is known. */
    verifiedMs: int64({ tag: 0, default: -1 }),
    /** Why the verification fails. */
    damage: nullableString({ tag: 1, default: null }),
    /** The partitions of which the newest point has an earlier state. */
    incomplete: nullableString({ tag: 2, default: null }),
    /** A copy of the cluster's data directories that has just tried to use the backup. */
    refusedCopy: nullableString({ tag: 3, default: null }),
  },
})

export interface BackupResponse extends Message<typeof Backup.response> {}
