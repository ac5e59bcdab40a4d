// Decides which appends are rejected as the disk fills up. Client appends are rejected first, which
// leaves space for the writes that keep the cluster running. Follower replication is rejected next,
// and coordinator writes last. Deletions and metadata writes are never rejected. The free space
// itself is measured in disk-monitor.ts.

/**
 * The kinds of writers that append to logs, in the order in which their appends are rejected as the
 * disk fills up.
 */
const appenders = ['client', 'follower', 'coordinator'] as const

export type Appender = (typeof appenders)[number]

/**
 * The broker tries to keep a reserve of free disk space. Each kind of writer may append only while
 * at least this fraction of the reserve is free.
 */
const reserveFractions: Readonly<Record<Appender, number>> = {
  client: 1,
  follower: 0.5,
  coordinator: 0.25,
}

/**
 * The disk must always have this much free space, even if the configured reserve is smaller,
 * because a storage commit that fails for lack of space stops the broker.
 */
const minFreeBytes = 16 * 1024 * 1024

/**
 * Hysteresis: after appends were rejected for lack of disk space, they are accepted again only when
 * free space exceeds the rejection threshold by this fraction.
 */
const hysteresisFraction = 0.25
const maxHysteresisBytes = 256 * 1024 * 1024

/** Upper bound on the rate at which brokers sharing a disk can fill it, in bytes per ms. */
const fillBytesPerMs = 2 * 1024 * 1024
const minCheckMs = 250
const maxCheckMs = 5_000

/** The reserve is at most this share of log.dir.max.bytes and, by default, of the device. */
export const maxReserveShare = 0.1
/** With a smaller reserve, coordinators would stop at `minFreeBytes` together with clients. */
const minReserveBytes = minFreeBytes / reserveFractions.coordinator

/** The reserve if the operator has not chosen one. */
export function defaultReserveBytes(usualBytes: number, deviceBytes: number | undefined): number {
  const shareBytes = (deviceBytes ?? Number.POSITIVE_INFINITY) * maxReserveShare
  return Math.min(usualBytes, Math.max(minReserveBytes, shareBytes))
}

/**
 * The smallest device. By default it must hold a queue's history, the log of that and the reserve.
 * An operator who chooses the reserve needs as much space for data as must always be free.
 */
const minDeviceBytes = { byDefault: 400 * 1024 * 1024, withChosenReserve: 2 * minFreeBytes }

/** The warning for a device that will soon be full. */
export function problemWithDevice(
  deviceBytes: number | undefined,
  isReserveChosen: boolean,
): string | undefined {
  const neededBytes = minDeviceBytes[isReserveChosen ? 'withChosenReserve' : 'byDefault']
  if (deviceBytes === undefined || deviceBytes >= neededBytes) return undefined
  return (
    `the volume of the data directory is too small: it has ${mebibytes(deviceBytes)}, and a ` +
    `broker needs at least ${mebibytes(neededBytes)}; use a larger volume` +
    (isReserveChosen ? '' : ', or set log.dir.min.free.bytes and keep less data')
  )
}

export function mebibytes(bytes: number): string {
  return `${Math.floor(bytes / 1024 / 1024)} MiB`
}

/**
 * The free space below which clients are refused. `rewriteBytes` is what the broker has to write
 * before it can delete finished jobs; followers must still accept that too.
 */
export function clientReserveBytes(reserveBytes: number, rewriteBytes: number): number {
  return Math.max(reserveBytes, reserveFractions.follower * reserveBytes + rewriteBytes)
}

/**
 * The warning before clients are refused. A share of the volume would not do as the limit: the
 * reserve grows with the stored jobs, which therefore fill a disk that is half free.
 */
export function fillingProblem(freeBytes: number, clientReserve: number): string | undefined {
  if (freeBytes >= 2 * clientReserve) return undefined
  return (
    `its disk is filling up: ${mebibytes(freeBytes)} are free, and all queues and topics refuse ` +
    `writes below ${mebibytes(clientReserve)}, a reserve that grows with the stored jobs; add ` +
    'space, or remove jobs or records'
  )
}

/** Whether coordinators are still accepted after `bytes` more have been written. */
export function leavesRoom(freeBytes: number, reserveBytes: number, bytes: number): boolean {
  return freeBytes - bytes >= Math.max(minFreeBytes, reserveFractions.coordinator * reserveBytes)
}

export class DiskSpace {
  readonly #refused = new Set<Appender>()

  /**
   * Recomputes which kinds of writers are blocked for lack of disk space. Returns true if the
   * answer has changed.
   * - `freeBytes` is the space that this broker may still use, taking log.dir.max.bytes into
   *   account.
   * - `reserveBytes` is how much of that space should stay free.
   * - `diskFreeBytes` is the free space on the physical disk.
   * - `rewriteBytes`: see `clientReserveBytes`.
   */
  update(
    freeBytes: number,
    reserveBytes: number,
    diskFreeBytes = freeBytes,
    rewriteBytes = 0,
  ): boolean {
    let hasChanged = false
    for (const appender of appenders) {
      const wasRefused = this.#refused.has(appender)
      const isTooLittle = (bytes: number, neededBytes: number): boolean => {
        const returnBytes = Math.min(neededBytes * hysteresisFraction, maxHysteresisBytes)
        return bytes < neededBytes + (wasRefused ? returnBytes : 0)
      }
      const keptBytes =
        appender === 'client' ? clientReserveBytes(reserveBytes, rewriteBytes) : reserveBytes
      const isRefused =
        isTooLittle(freeBytes, reserveFractions[appender] * keptBytes) ||
        isTooLittle(diskFreeBytes, minFreeBytes)
      if (isRefused === wasRefused) continue
      if (isRefused) this.#refused.add(appender)
      else this.#refused.delete(appender)
      hasChanged = true
    }
    return hasChanged
  }

  get refused(): readonly Appender[] {
    return appenders.filter(appender => this.#refused.has(appender))
  }

  isRefused(appender: Appender): boolean {
    return this.#refused.has(appender)
  }
}

/**
 * Returns the delay until the next disk space check, in ms. The delay is the time in which writes
 * at top speed would reduce the free space to `reserveBytes`, clamped to a fixed range.
 */
export function nextCheckMs(freeBytes: number, reserveBytes: number): number {
  const ms = (freeBytes - reserveBytes) / fillBytesPerMs
  return Math.min(Math.max(ms, minCheckMs), maxCheckMs)
}
