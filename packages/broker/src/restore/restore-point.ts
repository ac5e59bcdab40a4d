// One restore point of a backup: its metadata, and where its logs are.

import { type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import { type Catalogue, clipped } from '../backup/core/catalogue.ts'
import { isDamaged, tierEndOf, withoutUnrepaired } from '../backup/core/damage.ts'
import { type Defect, defectsOf } from '../backup/core/defects.ts'
import { compareRounds, type ManifestName, manifestText } from '../backup/core/names.ts'
import { timeText } from '../backup/core/time-text.ts'
import { sizeOf } from '../backup/core/upload-plan.ts'
import { type BackupState, History, type StoredImage } from '../backup/history.ts'
import { type MetadataImage, supportedFeatures } from '../metadata/index.ts'
import { logIdOf } from '../partition/replica-id.ts'
import { decodeImage } from '../quorum/metadata-codec.ts'
import { choosePoint, type ListedHistory, RestoreError, type WantedPoint } from './core/choice.ts'
import { originalBrokers } from './core/restored-metadata.ts'
import { download, type LogPart, type WantedLog } from './download.ts'
import { type Listing, listBackup, noBackup } from './listing.ts'

/** `doneBytes` ends at `totalBytes`. */
export type OnProgress = (doneBytes: number, totalBytes: number) => void

/** Older histories are not searched for counters: later restores have already jumped past them. */
const maxLatestHistories = 8

export class RestorePoint {
  readonly clusterId: string
  readonly history: History
  readonly name: ManifestName
  readonly image: MetadataImage
  readonly catalogue: Catalogue
  /** Empty unless the point is incomplete. */
  readonly defects: readonly Defect[]
  /** The size of one replica of everything. */
  readonly sizeBytes: number
  /** About how much of that is in tiers, and not on the brokers' disks. */
  readonly tieredBytes: number
  readonly #listing: Listing
  readonly #state: BackupState
  readonly #logs: readonly (WantedLog & { readonly tierEnd: number })[]

  private constructor(listing: Listing, history: History, state: BackupState) {
    this.#listing = listing
    this.#state = state
    this.clusterId = listing.clusterId
    this.history = history
    this.name = state.name
    this.image = imageOf(state.image, history.store)
    this.defects = defectsOf(state.catalogue, this.image)
    this.catalogue = new Map(
      [...state.catalogue].map(([id, log]) => [
        id,
        withoutUnrepaired(log, tierEndOf(this.image, id)),
      ]),
    )
    this.#logs = [...this.image.topics.values()].flatMap(topic =>
      [...topic.partitions.keys()].flatMap(partitionIndex => {
        const id = logIdOf({ topicId: topic.id, partitionIndex })
        const stored = this.catalogue.get(id)
        const name = `partition ${partitionIndex} of ${topic.name}`
        const tierEnd = topic.partitions[partitionIndex]?.tier?.endOffset ?? 0
        return stored
          ? [{ id, name, stored, tierEnd, lossEnd: isDamaged(stored) ? tierEnd : 0 }]
          : []
      }),
    )
    this.sizeBytes = this.#logs.reduce((sum, { stored }) => sum + sizeOf(stored.extents), 0)
    this.tieredBytes = sizeOf(
      this.#logs.flatMap(({ stored, tierEnd }) =>
        stored.extents.filter(({ from }) => from < tierEnd).map(each => clipped(each, tierEnd)),
      ),
    )
  }

  /** `name` asks for exactly that point. Rejects with RestoreError or ObjectStoreError. */
  static async open(
    store: ObjectStore,
    wanted: WantedPoint & { readonly name?: ManifestName | undefined },
    signal: AbortSignal,
  ): Promise<RestorePoint> {
    const listing = await listBackup(store, signal)
    if (listing === undefined) throw noBackup(store)
    return await RestorePoint.of(store, listing, wanted, signal)
  }

  /** Like `open`, for a backup that has been listed. */
  static async of(
    store: ObjectStore,
    listing: Listing,
    wanted: WantedPoint & { readonly name?: ManifestName | undefined },
    signal: AbortSignal,
  ): Promise<RestorePoint> {
    const chosen = choosePoint(store.location, listing.histories, wanted)
    const history = new History(store, chosen.history.id)
    const state = await history.load(wanted.name ?? chosen.name, chosen.history.manifests, signal)
    return new RestorePoint(listing, history, state)
  }

  /** A later point of the same history. Reads only the manifests since this one, and lists none. */
  async at(name: ManifestName, signal: AbortSignal): Promise<RestorePoint> {
    const state = await this.history.load(name, [], signal, this.#state)
    return new RestorePoint(this.#listing, this.history, state)
  }

  /** The logs without their tiered records, as a broker that continues the history has them. */
  get untieredLogs(): readonly WantedLog[] {
    return this.#logs.map(log => after(log, log.tierEnd))
  }

  get brokerCount(): number {
    return originalBrokers(this.image).length
  }

  /** The time of the cut, in ISO 8601. */
  get timeText(): string {
    return timeText(this.name.timeMs)
  }

  /** The newest point before this one that lacks nothing, in ISO 8601. */
  get completeTimeText(): string | undefined {
    const { manifests = [] } =
      this.#listing.histories.find(({ id }) => id === this.history.id) ?? {}
    const name = manifests.findLast(
      each => each.isPoint && !each.isIncomplete && each.timeMs < this.name.timeMs,
    )
    return name && timeText(name.timeMs)
  }

  /** Yields the batches of all logs. Rejects with ObjectStoreError. */
  async *parts(
    onProgress: OnProgress,
    signal: AbortSignal,
    skipsTiers = false,
  ): AsyncGenerator<LogPart> {
    const logs = skipsTiers ? this.untieredLogs : this.#logs
    const totalBytes = this.sizeBytes - (skipsTiers ? this.tieredBytes : 0)
    let doneBytes = 0
    for await (const part of download(this.history, logs, signal)) {
      yield part
      doneBytes += part.sizeBytes
      onProgress(Math.min(doneBytes, totalBytes), totalBytes)
    }
    // An index page counts the extents before the start of its log too, which are not read.
    onProgress(totalBytes, totalBytes)
  }

  /** Reads and checks all that a restore would. Resolves with the number of batches. */
  async verify(onProgress: OnProgress, signal: AbortSignal): Promise<number> {
    let count = 0
    for await (const { batches } of this.parts(onProgress, signal)) count += batches.length
    return count
  }

  /** What the cluster and its restored copies are known to have reached after this point. */
  async later(signal: AbortSignal): Promise<{ latest: MetadataImage[]; term: number }> {
    const { histories } = this.#listing
    const latest: MetadataImage[] = []
    const recent = histories.filter(
      ({ id }, i) => id === this.history.id || i >= histories.length - maxLatestHistories,
    )
    for (const each of recent) latest.push(...(await this.#newestImage(each, signal)))
    const terms = histories.map(({ manifests }) => manifests.at(-1)?.term ?? 0)
    return { latest, term: Math.max(0, ...terms) }
  }

  /** Skips what is damaged, which may be the reason for restoring an older point. */
  async #newestImage(listed: ListedHistory, signal: AbortSignal): Promise<MetadataImage[]> {
    const { store } = this.history
    const history = new History(store, listed.id)
    for (const name of listed.manifests.toReversed()) {
      if (listed.id === this.history.id && compareRounds(name, this.name) <= 0) break
      try {
        const { image } = await history.manifest(manifestText(name), signal)
        if (image !== undefined) return [imageOf(image, store)]
      } catch (error) {
        if (error instanceof RestoreError) break
        const code = error instanceof ObjectStoreError ? error.code : undefined
        if (code !== 'missing' && code !== 'corrupt') throw error
      }
    }
    return []
  }
}

/** The retained headers are dropped, because a skipped batch may have superseded them. */
function after(log: WantedLog, startOffset: number): WantedLog {
  if (startOffset <= log.stored.startOffset) return log
  const endOffset = Math.max(startOffset, log.stored.endOffset)
  return { ...log, stored: { ...log.stored, startOffset, endOffset, headers: undefined } }
}

function imageOf({ data, position }: StoredImage, { location }: ObjectStore): MetadataImage {
  const newer = (reason: string): Error =>
    new RestoreError('newer', `the backup in ${location} needs a newer Klamm: ${reason}`)
  let image: MetadataImage
  try {
    image = decodeImage(data, position)
  } catch (error) {
    // The manifest has passed its checksum.
    throw error instanceof Error ? newer(error.message) : error
  }
  for (const [name, level] of image.features) {
    const maxLevel = supportedFeatures.find(each => each.name === name)?.maxLevel ?? 0
    if (level > maxLevel) throw newer(`it has ${name} ${level}`)
  }
  return image
}
