// How far a record of a share group is suspected of crashing its consumer. A Klamm extension of
// ShareFetch; see docs/internals/design/job-store.md#jobs-that-crash-their-process.

export const suspicions = {
  none: 0,
  /** The record's previous delivery was lost: its consumer disconnected or let the lock expire. */
  suspect: 1,
  /** A suspect on its last attempt, which must not run together with any other suspect. */
  alone: 2,
} as const

export type Suspicion = (typeof suspicions)[keyof typeof suspicions]

/**
 * The id of a job store's worker ends with the id of the broker in its process, if there is one.
 * `ownerId`, in lower-case letters and digits, names the process if that has locked the broker's
 * directory. `hasThread`: the broker runs in a thread, so a blocked handler does not silence it.
 */
export function workerIdOn(id: string, brokerId = -1, ownerId?: string, hasThread = false): string {
  if (brokerId < 0) return id
  return `${id}${hasThread ? '^' : ''}${ownerId === undefined ? '' : `~${ownerId}`}@${brokerId}`
}

/**
 * Marks the id of a worker that sends an outcome also for a cancelled claim, once its handler has
 * stopped. Earlier releases would refuse a field for that. The mark replaces the last character.
 */
export function withStopReports(id: string): string {
  return `${id.slice(0, -1)}!`
}

export function reportsStops(workerId: string): boolean {
  return /!(\^?(~[0-9a-z]{1,16})?@\d{1,10})?$/.test(workerId)
}

export function hasBrokerThread(workerId: string): boolean {
  return /\^(~[0-9a-z]{1,16})?@\d{1,10}$/.test(workerId)
}

export function ownerOfWorker(id: string): string | undefined {
  return /~([0-9a-z]{1,16})@\d{1,10}$/.exec(id)?.[1]
}

export function brokerOfWorker(id: string): number | undefined {
  const digits = /@(\d{1,10})$/.exec(id)?.[1]
  return digits === undefined ? undefined : Number(digits)
}
