// Makes the restore points of one controller's term. A round probes the brokers for changes, cuts
// the cluster, has the leaders upload, and writes a manifest
// (docs/internals/design/backup.md#restore-points).

import type { Clock } from '@klamm/base/env'
import type { MetadataImage } from '../metadata/index.ts'
import { readClaim } from './claim.ts'
import { type Cut, checkedCut } from './core/cut.ts'
import { repairable, withAbsentTier } from './core/damage.ts'
import { type ErasedLogs, erasedLogs } from './core/erased-logs.ts'
import {
  type BrokerCut,
  type ChangePosition,
  RoundFailed,
  type Step,
  type Steps,
} from './core/messages.ts'
import { claimKey, type Round } from './core/names.ts'
import type { ResolvedSettings } from './core/settings.ts'
import { lacksTier, uploadTasks } from './core/upload-plan.ts'
import type { ManifestWriter } from './manifest-writer.ts'

/** Rejects with RoundFailed if the broker does not answer, or reports a problem. */
export type Ask = <S extends Step>(
  brokerId: number,
  step: S,
  round: Round,
  body: Steps[S]['request'],
) => Promise<Steps[S]['reply']>

export interface RoundsOptions {
  readonly brokerId: number
  readonly clock: Clock
  readonly settings: ResolvedSettings
  readonly storeId: string
  readonly manifests: ManifestWriter
  readonly ask: Ask
  readonly image: () => MetadataImage
  /** Rejects with RoundFailed unless this broker is still the controller of the term. */
  readonly confirm: () => Promise<void>
}

/** A hold that expires is tried for twice as long, because event loops can be that busy. */
const minHoldMs = 50
const maxHoldMs = 800
/** A leader uploads small extents again for at most this many objects per chain. */
const mergeObjects = 64
/** A leader repairs at most this many objects per round. */
const repairObjects = 16
/** A partition is left out after this many cuts without it, because most elections are quick. */
const patientCuts = 3

/** What the controller has while all holds are in force. */
interface Instant {
  readonly brokers: ReadonlyMap<number, BrokerCut>
  readonly image: MetadataImage
  readonly timeMs: number
}

export class Rounds {
  readonly manifests: ManifestWriter
  readonly storeId: string
  readonly #options: RoundsOptions
  /** The brokers' positions at the last point of this term. They report only later changes. */
  #positions = new Map<number, ChangePosition>()
  /** The leader epochs at that point. */
  #epochs: Cut['epochs'] = new Map()
  /** How long the brokers hold their high watermarks at most. */
  #holdMs = minHoldMs
  /** The consecutive cuts that had an unavailable partition. */
  #partialCuts = 0

  constructor(options: RoundsOptions) {
    this.#options = options
    this.manifests = options.manifests
    this.storeId = options.storeId
  }

  /**
   * Resolves when the newest point has all that was committed before the call. Rejects with
   * RoundFailed or ObjectStoreError.
   */
  async run(round: Round, signal: AbortSignal): Promise<void> {
    const { clock, ask, manifests, image, confirm } = this.#options
    const { storeId } = this
    await this.#checkDoubtedClaim(signal)
    const ids = servingBrokers(image())
    const changes = await all(ids, id =>
      ask(id, 'probe', round, { storeId, since: this.#positions.get(id) }),
    )
    // A marked log may need an upload although it has not changed.
    const { catalogue } = manifests
    const erased = erasedLogs(image(), catalogue.logs)
    const hasMarks = catalogue.hasMarks || erased.size > 0
    const isIdle = ![...changes.values()].includes(true) && manifests.isCurrent(image())
    if (isIdle && !hasMarks) return confirm()
    const isFull = manifests.isFullDue(clock.wallMs())
    const instant = await this.#cut(round, ids, isFull || hasMarks)
    const cut = checkedCut(instant.image, instant.brokers, this.#epochs)
    this.#awaitUnavailable(cut, instant)
    await confirm()
    catalogue.keepOnly(id => cut.epochs.has(id) || cut.unavailable.has(id))
    this.#markAbsentTiers(cut, instant.timeMs)
    const problem = await this.#upload(round, cut, isFull, erased)
    const isPoint = problem === undefined
    if (isPoint) catalogue.markStale(cut.unavailable, manifests.point?.timeMs ?? 0)
    // An unfinished upload gets a manifest too, so that the next controller goes on from there.
    if (isPoint ? !manifests.isCurrent(instant.image) : catalogue.isChanged) {
      await confirm()
      await manifests.write({ ...round, timeMs: instant.timeMs, isPoint }, instant.image, signal)
    }
    if (!isPoint) throw new RoundFailed(problem)
    this.#positions = new Map([...instant.brokers].map(([id, { mark }]) => [id, mark]))
    this.#epochs = cut.epochs
  }

  /**
   * The leader epoch of a partition at this term's last point. While that epoch lasts, the written
   * log is a prefix of the leader's, and every later controller builds on it.
   */
  epochOf(id: string): number | undefined {
    return this.#epochs.get(id)
  }

  /** After a failed round the controller reads the claim, and starts again if it has changed. */
  async #checkDoubtedClaim(signal: AbortSignal): Promise<void> {
    const { manifests } = this
    const { store } = manifests.history
    // A catalogue with marks must not be written into a store that has returned with the objects.
    if (!manifests.doubtsClaim && !manifests.catalogue.hasMarks) return
    if ((await readClaim(store, signal))?.storeId !== this.storeId) {
      throw new RoundFailed(`${claimKey} in ${store.location} was deleted or replaced`)
    }
    manifests.doubtsClaim = false
  }

  /** Throws RoundFailed unless a point may be made without the unavailable partitions (BAK-7). */
  #awaitUnavailable({ unavailable }: Cut, { image }: Instant): void {
    const [problem] = unavailable.values()
    const own = image.cluster.broker(this.#options.brokerId)
    // A cluster that starts or stops has no leaders, and its last point must stay the newest.
    const isServing = own !== undefined && !own.fenced && !own.inControlledShutdown
    this.#partialCuts = problem !== undefined && isServing ? this.#partialCuts + 1 : 0
    if (problem === undefined || this.#partialCuts > patientCuts) return
    throw new RoundFailed(problem)
  }

  /** No leader can upload the records of a tier, and other partitions must not wait for them. */
  #markAbsentTiers({ reported }: Cut, wallMs: number): void {
    for (const cut of [...reported.values()].flat()) {
      const stored = this.manifests.catalogue.log(cut.id)
      if (!lacksTier(stored, cut)) continue
      this.manifests.catalogue.replace(
        cut.id,
        withAbsentTier(stored, cut.localStartOffset ?? 0, wallMs),
      )
    }
  }

  async #cut(round: Round, ids: readonly number[], asksForAll: boolean): Promise<Instant> {
    const { clock, ask, image } = this.#options
    const holdMs = this.#holdMs
    const brokers = await all(ids, id =>
      ask(id, 'hold', round, { since: asksForAll ? undefined : this.#positions.get(id), holdMs }),
    )
    // The instant counts only if every hold has lasted until its release, and so covers this line.
    const instant = { brokers, image: image(), timeMs: clock.wallMs() }
    const held = await all(ids, id => ask(id, 'release', round, undefined))
    if ([...held.values()].includes(false)) {
      this.#holdMs = Math.min(maxHoldMs, 2 * holdMs)
      throw new RoundFailed(`the brokers did not all respond within ${holdMs} ms`)
    }
    this.#holdMs = Math.max(minHoldMs, Math.floor(0.9 * holdMs))
    return instant
  }

  /** Resolves with a problem, unless the catalogue then equals the cut. */
  async #upload(
    round: Round,
    { reported }: Cut,
    merges: boolean,
    erased: ErasedLogs,
  ): Promise<string | undefined> {
    const { ask, manifests, settings } = this.#options
    const mergeBytes = merges ? mergeObjects * settings.objectBytes : -1
    const history = manifests.history.id
    const problems = await all([...reported.keys()], async id => {
      const cuts = reported.get(id) ?? []
      const storedOf = (log: string) => manifests.catalogue.log(log)
      const tasks = uploadTasks(
        cuts,
        storedOf,
        mergeBytes,
        repairObjects * settings.objectBytes,
      ).map(task => (erased.has(task.id) ? { ...task, hasErased: true as const } : task))
      try {
        const { logs, problem } = await ask(id, 'upload', round, { history, tasks })
        for (const log of logs) manifests.catalogue.add(log)
        for (const log of problem === undefined ? tasks : logs.filter(each => each.isComplete)) {
          const erasure = erased.get(log.id)
          if (erasure) manifests.catalogue.replace(log.id, { ...storedOf(log.id), erasure })
        }
        if (problem !== undefined) return `broker ${id}: ${problem}`
        const isRepaired = cuts.every(cut => repairable(storedOf(cut.id), cut).length === 0)
        return isRepaired ? undefined : `broker ${id}: the repair has not finished yet`
      } catch (error) {
        if (!(error instanceof RoundFailed)) throw error
        return error.message
      }
    })
    return [...problems.values()].find(problem => problem !== undefined)
  }
}

/** A fenced broker leads nothing, as the cut verifies. */
export function servingBrokers({ cluster }: MetadataImage): number[] {
  return [...cluster.brokers.values()].filter(broker => !broker.fenced).map(({ id }) => id)
}

async function all<T>(
  ids: readonly number[],
  run: (brokerId: number) => Promise<T>,
): Promise<Map<number, T>> {
  return new Map(await Promise.all(ids.map(async id => [id, await run(id)] as const)))
}
