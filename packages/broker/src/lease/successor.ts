// Restores a single instance onto an empty disk while its predecessor may still be serving: first
// the bulk of the data, then the lease, and then only what was written meanwhile.

import { present } from '@klamm/base'
import { ConfigError, type Notifier, type ObjectStore, untilAborted } from '@klamm/base/env'
import type { ManifestName } from '../backup/core/names.ts'
import type { RestoredBroker, RestoreEnv } from '../restore/broker-disk.ts'
import {
  type Continued,
  continuedPoint,
  logRestored,
  progressLog,
  type WantedBackup,
} from '../restore/continued-point.ts'
import type { RestorePoint } from '../restore/restore-point.ts'
import { StagedRestore } from '../restore/staged-restore.ts'
import type { StoreSizes } from '../storage/segments/store-api.ts'
import { isHolderAlive } from './core/lease-rules.ts'
import { type Lease, UnfitStoreError } from './lease.ts'

/** Whether and when an instance takes over (LEASE-3). */
export interface TakeOverOptions {
  /** What marks it as a one-off process, which takes only a lease that is free. */
  readonly oneOff?: string | undefined
  /** Awaited between the download and the take-over. A rejection fails the restore. */
  readonly beforeTakeOver?: (() => Promise<void>) | undefined
}

export interface SuccessorOptions extends RestoreEnv, WantedBackup, TakeOverOptions {
  readonly store: ObjectStore
  readonly broker: RestoredBroker
  readonly leaseMs: number
  readonly storeSizes?: StoreSizes | undefined
  /** False if it has served before. It then waits until the holder has ended. */
  readonly isNew: boolean
  readonly leaseOf: (history: string) => Promise<Lease>
  /** Notified whenever the lease has been read. */
  readonly updated: Notifier
}

/** Without a point, nothing was written to the disk, and the instance founds a cluster. */
export type Restoration = Pick<Continued, 'point' | 'claimedId'>

/** The download is repeated while it takes longer than this many ms, up to `maxPasses` times. */
const shortPassMs = 3_000
const maxPasses = 4

/** The writer of a point that is this many ms old is not busy, even if its clock is a bit wrong. */
const longAgoMs = 600_000

export async function restoreAsSuccessor(
  given: SuccessorOptions,
  signal: AbortSignal,
): Promise<Restoration> {
  const { store, broker, log, storeSizes, leaseOf } = given
  // The lease checks this too, but the download would come first.
  if ((await store.hasConditionalWrites?.(signal)) === false) throw new UnfitStoreError(store)
  const first = await continuedPoint(store, given, 1, signal)
  const options = { ...given, ownHistory: first.history }
  const lease = await leaseOf(first.history)
  // An attempt that has failed may have written a take-over, whose term this one must exceed.
  await release(options, lease, signal)
  // The lease of a dead holder runs out during the download.
  lease.pursue({ kind: 'probe' })
  // A one-off process asks for no hand-over.
  while (isNewOneOff(options) && !lease.isFree) {
    refuseOneOff(options, lease)
    await nextUpdate(options, lease, signal)
  }
  await using staged = new StagedRestore(options, broker, storeSizes)
  try {
    let bulk = await downloadBulk(options, staged, first, signal)
    if ((await awaitApplication(options, signal)) >= shortPassMs) {
      const newest = await continuedPoint(store, options, 1, signal)
      bulk = await downloadBulk(options, staged, newest, signal)
    }
    const { handed, term } = await takeLease(options, lease, bulk.term, signal)
    // The predecessor has named its last point, so the time without a writer needs no listing.
    const last =
      handed !== undefined && bulk.point?.name.isLeased === true
        ? { ...bulk, point: await bulk.point.at(handed, signal) }
        : await continuedPoint(store, options, 1, signal)
    if (last.point !== undefined) {
      await staged.catchUp(last.point, () => {}, signal)
      // If another has taken the lease meanwhile, its term is higher, and so its points win.
      await staged.finish(term, signal)
    }
    logRestored(log, last)
    return last
  } catch (error) {
    // The predecessor can then come back at once.
    await release(options, lease, signal).catch(() => undefined)
    throw error
  }
}

function isNewOneOff({ oneOff, isNew }: SuccessorOptions): boolean {
  return oneOff !== undefined && isNew
}

/** An empty cluster, as for a preview, would acknowledge a script's jobs and lose them. */
function refuseOneOff(options: SuccessorOptions, { observed }: Lease): void {
  if (!isNewOneOff(options) || observed === undefined || !isHolderAlive(observed)) return
  if (observed.entry?.holder.lineage !== undefined) {
    throw new ConfigError(
      `backup.restoreIfEmpty: a cluster serves from ${options.store.location}, and would not see ` +
        `the writes of this one-off process (${options.oneOff}). Give it the cluster's join and ` +
        'peers.secret',
    )
  }
  throw new ConfigError(
    `backup.restoreIfEmpty: another instance serves from ${options.store.location}, and this ` +
      `one-off process (${options.oneOff}) would stop it. Call that instance instead, or set ` +
      "backup.runsAs to 'service' to take its place",
  )
}

/** Resolves with how many ms that took. */
async function awaitApplication(
  { clock, isNew, beforeTakeOver }: SuccessorOptions,
  signal: AbortSignal,
): Promise<number> {
  const beganMs = clock.monotonicMs()
  if (isNew && beforeTakeOver) await untilAborted(beforeTakeOver(), signal)
  return clock.monotonicMs() - beganMs
}

async function downloadBulk(
  options: SuccessorOptions,
  staged: StagedRestore,
  first: Continued,
  signal: AbortSignal,
): Promise<Continued> {
  const { clock, store, log, leaseMs } = options
  for (let [found, pass] = [first, 1]; ; pass++) {
    const { point } = found
    if (point === undefined) return found
    const beganMs = clock.monotonicMs()
    await staged.catchUp(point, pass === 1 ? progressLog(options, point) : () => {}, signal)
    await staged.buildJobTables(signal)
    const tookMs = clock.monotonicMs() - beganMs
    const isUnleased = mayHaveUnleasedWriter(point, clock.wallMs())
    if (!isUnleased && (tookMs < shortPassMs || pass >= maxPasses)) return found
    if (isUnleased) await clock.sleep(Math.max(0, leaseMs - tookMs), signal)
    found = await continuedPoint(store, options, 1, signal)
    if (found.point === undefined || isSame(found.point.name, point.name)) return found
    if (found.point.name.isLeased === true) continue
    log.warn(
      'waiting for an instance that writes to the backup and cannot hand over: stop it. It ' +
        'has no backup.restoreIfEmpty',
      { point: found.point.timeText },
    )
  }
}

/** Nothing can stop a writer without a lease, so the successor waits until its points cease. */
function mayHaveUnleasedWriter({ name }: RestorePoint, wallMs: number): boolean {
  return name.isLeased !== true && wallMs - name.timeMs < longAgoMs
}

interface Taken {
  /** The term with which this instance has taken the lease. */
  readonly term: number
  /** The predecessor's last point, if it has released the lease with one. */
  readonly handed: ManifestName | undefined
}

async function takeLease(
  options: SuccessorOptions,
  lease: Lease,
  term: number,
  signal: AbortSignal,
): Promise<Taken> {
  const { log, isNew, oneOff } = options
  let hasLogged = false
  lease.pursue({ kind: 'restore', term, mayAsk: isNew && oneOff === undefined })
  while (!lease.isHeld) {
    refuseOneOff(options, lease)
    const entry = lease.observed?.entry
    if (entry?.kind === 'asked' && !hasLogged) {
      const { leaseMs } = entry.holder
      log.info('waiting for the previous instance to hand over, or for its lease', { leaseMs })
      hasLogged = true
    }
    await nextUpdate(options, lease, signal)
  }
  lease.pursue({ kind: 'watch' })
  const { takenFrom } = lease
  if (takenFrom?.kind === 'asked') {
    log.warn('the previous instance did not hand over: its writes since the last point are lost')
  }
  const { holder } = present(lease.observed?.entry, 'a lease that is held has an entry')
  return { term: holder.term, handed: takenFrom?.kind === 'released' ? takenFrom.point : undefined }
}

async function release(
  options: SuccessorOptions,
  lease: Lease,
  signal: AbortSignal,
): Promise<void> {
  lease.pursue({ kind: 'release', point: undefined })
  while (lease.isHeld) await nextUpdate(options, lease, signal)
}

/** Rejects once the store has been failing for as long as a lease lasts, or for good. */
async function nextUpdate(
  { clock, leaseMs, updated }: SuccessorOptions,
  lease: Lease,
  signal: AbortSignal,
): Promise<void> {
  await updated.wait(undefined, signal)
  if (lease.failure === undefined) return
  const { error, sinceMs } = lease.failure
  if (error.code === 'denied' || clock.monotonicMs() - sinceMs >= leaseMs) throw error
}

function isSame(a: ManifestName, b: ManifestName): boolean {
  return a.term === b.term && a.round === b.round
}
