// Makes the restore points of one controller's term. A round probes the brokers for changes, cuts
// the cluster, has the leaders upload, and writes a manifest (decision 76).

import type { Clock } from '@klamm/base/env'
import type { MetadataImage } from '../metadata/index.ts'
import { type Cut, checkedCut } from './core/cut.ts'
import { type BrokerCut, type Mark, RoundFailed, type Step, type Steps } from './core/messages.ts'
import type { Round } from './core/names.ts'
import type { ResolvedSettings } from './core/settings.ts'
import { uploadTasks } from './core/upload-plan.ts'
import type { ManifestWriter } from './manifest-writer.ts'

/** Rejects with RoundFailed if the broker does not answer, or reports a problem. */
export type Ask = <S extends Step>(
  brokerId: number,
  step: S,
  round: Round,
  body: Steps[S]['request'],
) => Promise<Steps[S]['reply']>

export interface RoundsOptions {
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

interface Instant {
  readonly brokers: ReadonlyMap<number, BrokerCut>
  readonly image: MetadataImage
  readonly timeMs: number
}

export class Rounds {
  readonly manifests: ManifestWriter
  storeId: string
  readonly #options: RoundsOptions
  /** The state at the last point of this term. */
  #marks = new Map<number, Mark>()
  #epochs: Cut['epochs'] = new Map()
  #holdMs = minHoldMs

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
    const ids = servingBrokers(image())
    const changes = await all(ids, id =>
      ask(id, 'probe', round, { storeId, since: this.#marks.get(id) }),
    )
    if (![...changes.values()].includes(true) && manifests.isCurrent(image())) return confirm()
    const isFull = manifests.isFullDue(clock.wallMs())
    const instant = await this.#cut(round, ids, isFull)
    const cut = checkedCut(instant.image, instant.brokers, this.#epochs)
    await confirm()
    manifests.keepOnly(cut.epochs)
    const problem = await this.#upload(round, cut, isFull)
    const isPoint = problem === undefined
    if (isPoint ? !manifests.isCurrent(instant.image) : manifests.isChanged) {
      await confirm()
      await manifests.write({ ...round, timeMs: instant.timeMs, isPoint }, instant.image, signal)
    }
    if (!isPoint) throw new RoundFailed(problem)
    this.#marks = new Map([...instant.brokers].map(([id, { mark }]) => [id, mark]))
    this.#epochs = cut.epochs
  }

  /**
   * The leader epoch of a partition at this term's last point. While that epoch lasts, the written
   * log is a prefix of the leader's, and every later controller builds on it.
   */
  epochOf(id: string): number | undefined {
    return this.#epochs.get(id)
  }

  async #cut(round: Round, ids: readonly number[], asksForAll: boolean): Promise<Instant> {
    const { clock, ask, image } = this.#options
    const holdMs = this.#holdMs
    const brokers = await all(ids, id =>
      ask(id, 'hold', round, { since: asksForAll ? undefined : this.#marks.get(id), holdMs }),
    )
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
  async #upload(round: Round, { reported }: Cut, merges: boolean): Promise<string | undefined> {
    const { ask, manifests, settings } = this.#options
    const mergeBytes = merges ? mergeObjects * settings.objectBytes : -1
    const history = manifests.history.id
    const problems = await all([...reported.keys()], async id => {
      const tasks = uploadTasks(reported.get(id) ?? [], log => manifests.log(log), mergeBytes)
      try {
        const { logs, problem } = await ask(id, 'upload', round, { history, tasks })
        for (const log of logs) manifests.add(log)
        return problem && `broker ${id}: ${problem}`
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
