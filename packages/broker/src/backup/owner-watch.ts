// Notices other owners of a controller's history, where no lease keeps them out. A restore follows
// the owner that made a point last, so the one that keeps running answers the other's points with
// its own. Owners report their points to each other in the history's `owners/` folder: looking for
// the other's manifests would mean listing all of them.

import type { Clock } from '@klamm/base/env'
import { type ManifestName, ownersFolder, type Round } from './core/names.ts'
import { isPreferred } from './core/owners.ts'
import type { History } from './history.ts'
import type { ManifestWriter } from './manifest-writer.ts'
import { isCorruption, NumberedObjects } from './numbered-objects.ts'

const checkMs = 60_000
/** Another owner that has answered no point for this long has ended. */
const silenceMs = 2.5 * checkMs

/** Tells a previous owner that may still be running that a restore has continued its history. */
export async function reportTakeOver(
  { store, id }: History,
  name: ManifestName,
  signal: AbortSignal,
): Promise<void> {
  const reports = new NumberedObjects<ManifestName>(store, ownersFolder(id))
  await reports.sync(signal).catch((error: unknown) => {
    if (!isCorruption(error)) throw error
    return reports.skipCorrupt(async () => name, signal)
  })
  // If another report takes the number, the previous owner notices that one.
  await reports.append(name, signal)
}

/** For one term of a controller. Its methods reject with ObjectStoreError. */
export class OwnerWatch {
  readonly #clock: Clock
  readonly #manifests: ManifestWriter
  readonly #isLeased: boolean
  readonly #reports: NumberedObjects<ManifestName>
  /** The monotonic time of the next check. */
  #dueMs = 0
  /** The last report of another owner, and the monotonic time at which it was read. */
  #other: { readonly point: ManifestName; readonly atMs: number } | undefined
  #mustReport = false
  #isOpen = false

  constructor(clock: Clock, manifests: ManifestWriter, isLeased: boolean) {
    const { store, id } = manifests.history
    this.#clock = clock
    this.#manifests = manifests
    this.#isLeased = isLeased
    this.#reports = new NumberedObjects(store, ownersFolder(id))
  }

  /** Call it before `round` runs. `isLast` says that no other round may follow. */
  async beforeRound(round: Round, isLast: boolean, signal: AbortSignal): Promise<void> {
    // Another owner may not have reported yet, so the last point is written in any case.
    if (isLast) this.#manifests.outdate()
    if (!isLast && this.#clock.monotonicMs() < this.#dueMs) return
    const skip = (error: unknown): Promise<void> => this.#skipCorrupt(error, signal)
    if (this.#isOpen) await this.#readReports(round, signal).catch(skip)
    else {
      await this.#reports.sync(signal).catch(skip)
      // Another owner may be waiting for an answer from the previous controller.
      this.#mustReport = this.#reports.last !== undefined && !this.#isLeased
      this.#isOpen = true
    }
    this.#dueMs = this.#clock.monotonicMs() + checkMs
    if (this.#other === undefined) return
    // The other may have made more points after its report, and then have been killed.
    if (this.#isOtherActive) this.#manifests.outdate()
    this.#mustReport ||= isLast
  }

  /** Call it after a round has succeeded. */
  async afterRound(signal: AbortSignal): Promise<void> {
    const { point } = this.#manifests
    if (!this.#mustReport || point === undefined) return
    const number = (this.#reports.last?.number ?? 0) + 1
    await this.#reports
      .append({ ...point, isLeased: this.#isLeased }, signal)
      .catch(error => this.#skipCorrupt(error, signal))
    const { last } = this.#reports
    this.#mustReport = false
    // Another owner has reported meanwhile.
    if (last !== undefined && (last.number !== number || last.value.term !== point.term)) {
      this.#note(last.value, point)
    }
    await this.#reports.trim(signal)
  }

  /** Whether the next restore may lack the point of `round`. */
  isContested(round: Round): boolean {
    if (this.#other === undefined) return false
    const { point } = this.#other
    const own = { ...round, timeMs: this.#clock.wallMs(), isLeased: this.#isLeased }
    if (point.term < round.term) return !isPreferred(own, point)
    return this.#isOtherActive || isPreferred(point, own)
  }

  get #isOtherActive(): boolean {
    return this.#other !== undefined && this.#clock.monotonicMs() < this.#other.atMs + silenceMs
  }

  /** A lost report may be another owner's. That one answers the next report with its own. */
  async #skipCorrupt(error: unknown, signal: AbortSignal): Promise<void> {
    const { point } = this.#manifests
    if (!isCorruption(error) || point === undefined) throw error
    await this.#reports.skipCorrupt(async () => ({ ...point, isLeased: this.#isLeased }), signal)
    this.#manifests.outdate()
    this.#mustReport = true
  }

  async #readReports(round: Round, signal: AbortSignal): Promise<void> {
    for (const point of await this.#reports.poll(signal)) this.#note(point, round)
  }

  #note(point: ManifestName, own: Round): void {
    // Between two holders of the lease, the lease decides.
    if (point.term === own.term || (point.isLeased === true && this.#isLeased)) return
    this.#other = { point, atMs: this.#clock.monotonicMs() }
    this.#mustReport = true
  }
}
