// The catalogue of one controller's term: it starts from the history's newest manifest, takes in
// what the brokers upload, and is written as manifests.

import { present } from '@klamm/base'
import type { MetadataImage } from '../metadata/index.ts'
import { encodeImage } from '../quorum/metadata-codec.ts'
import { encode, sealed } from './codec.ts'
import { takenOver } from './collector.ts'
import { type Catalogue, changesBetween, type StoredLog } from './core/catalogue.ts'
import { withPages } from './core/index-pages.ts'
import type { Uploaded } from './core/messages.ts'
import {
  compareRounds,
  dataFolder,
  dataText,
  type ManifestName,
  manifestFolder,
  manifestText,
  type Round,
} from './core/names.ts'
import { isTakeOver, newestPoint } from './core/owners.ts'
import type { ResolvedSettings } from './core/settings.ts'
import { withUploaded } from './core/upload-plan.ts'
import type { History, Manifest } from './history.ts'
import { ObjectWriter } from './object-writer.ts'

interface Written {
  readonly name: ManifestName
  readonly catalogue: Catalogue
  /** Undefined if an earlier controller wrote the manifest. */
  readonly image?: MetadataImage
}

export class ManifestWriter {
  readonly history: History
  /** The newest point, also if an earlier controller made it. */
  point: ManifestName | undefined
  readonly #settings: ResolvedSettings
  readonly #catalogue: Map<string, StoredLog>
  /** The full manifests that have not been deleted, oldest first. */
  #fulls: ManifestName[]
  #written: Written | undefined
  /** The manifests in the open chain; 0 if the next must be full. */
  #chainLength = 0
  #isChanged = false

  private constructor(
    history: History,
    settings: ResolvedSettings,
    names: readonly ManifestName[],
    written: Written | undefined,
  ) {
    this.history = history
    this.#settings = settings
    this.#fulls = names.filter(name => name.isFull)
    this.point = names.findLast(name => name.isPoint)
    this.#written = written
    this.#catalogue = new Map(written?.catalogue)
  }

  /** With `startsOver`, the stored catalogue is not read, and so everything is uploaded again. */
  static async open(
    history: History,
    options: { settings: ResolvedSettings; term: number; startsOver: boolean },
    signal: AbortSignal,
  ): Promise<ManifestWriter> {
    const listed = await history.manifests(signal)
    const names = listed.filter(({ term }) => term < options.term)
    const next = listed[names.length]
    // A later owner that this cluster has outlived, as after a failed deploy, does not count.
    const isLatest = (newestPoint(listed)?.term ?? options.term) < options.term
    if (next !== undefined && !(isLatest && isTakeOver(next) && next.term > options.term)) {
      throw takenOver(history)
    }
    const newest = names.at(-1)
    if (newest === undefined || options.startsOver) {
      return new ManifestWriter(history, options.settings, names, undefined)
    }
    const { catalogue } = await history.load(newest, names, signal)
    return new ManifestWriter(history, options.settings, names, { name: newest, catalogue })
  }

  /** Whether the catalogue has changed since the last manifest. */
  get isChanged(): boolean {
    return this.#isChanged
  }

  /** The manifest that the catalogue is derived from. */
  get basis(): Round | undefined {
    return this.#written?.name
  }

  /** The time after which the oldest chain can expire. */
  get expiryMs(): number {
    return (this.#fulls[1]?.timeMs ?? Number.POSITIVE_INFINITY) + this.#settings.retentionMs
  }

  log(id: string): StoredLog | undefined {
    return this.#catalogue.get(id)
  }

  /** The log as the newest manifest has it. */
  writtenLog(id: string): StoredLog | undefined {
    return this.#written?.catalogue.get(id)
  }

  /** Whether the last manifest is a point with this metadata and the current catalogue. */
  isCurrent(image: MetadataImage): boolean {
    return !this.#isChanged && this.#written?.image === image && this.#written.name.isPoint
  }

  /** Makes the next round write a point even if nothing has changed. */
  outdate(): void {
    this.#isChanged = true
  }

  /** Whether the next manifest starts a chain. */
  isFullDue(wallMs: number): boolean {
    const { chainLength, chainMs } = this.#settings
    const ageMs = Math.abs(wallMs - (this.#fulls.at(-1)?.timeMs ?? 0))
    // This lasts until a full manifest is written, because one that has failed may yet arrive.
    if (this.#chainLength >= chainLength || ageMs >= chainMs) this.#chainLength = 0
    return this.#chainLength === 0
  }

  add(uploaded: Uploaded): void {
    const before = this.#catalogue.get(uploaded.id)
    const after = withUploaded(before, uploaded)
    if (after === before) return
    this.#catalogue.set(uploaded.id, after)
    this.#isChanged = true
  }

  keepOnly(ids: ReadonlyMap<string, unknown>): void {
    for (const id of this.#catalogue.keys()) if (!ids.has(id)) this.#catalogue.delete(id)
  }

  expiredBefore(oldest: Round): void {
    this.#fulls = this.#fulls.filter(name => compareRounds(name, oldest) >= 0)
  }

  async write(
    point: Omit<ManifestName, 'isFull'>,
    image: MetadataImage,
    signal: AbortSignal,
  ): Promise<void> {
    const { store, id } = this.history
    await this.#writePages(point, signal)
    const name = { ...point, isFull: this.#chainLength === 0 }
    const parent = name.isFull ? undefined : present(this.#written, 'a chain has a manifest')
    const catalogue = new Map(this.#catalogue)
    const manifest: Manifest = {
      ...changesBetween(parent?.catalogue ?? new Map(), catalogue),
      parent: parent && manifestText(parent.name),
      basis: this.#written?.name ?? { term: -1, round: 0 },
      image:
        parent?.image === image
          ? undefined
          : { position: image.position, data: encodeImage(image) },
    }
    await store.put(manifestFolder(id) + manifestText(name), sealed(encode(manifest)), signal)
    this.#written = { name, catalogue, image }
    this.#isChanged = false
    this.#chainLength += 1
    if (name.isFull) this.#fulls.push(name)
    if (name.isPoint) this.point = name
  }

  async #writePages(round: Round, signal: AbortSignal): Promise<void> {
    const { store, id } = this.history
    const writer = new ObjectWriter({
      objectBytes: Number.POSITIVE_INFINITY,
      nameOf: () => dataText(round, 0, 'index'),
      put: (name, bytes) => store.put(dataFolder(id) + name, bytes, signal),
    })
    const paged = new Map<string, StoredLog>()
    for (const [logId, log] of this.#catalogue) {
      const after = withPages(log, this.#settings.pageExtents, page => writer.add([encode(page)]))
      if (after !== log) paged.set(logId, after)
    }
    await writer.finish()
    for (const [logId, log] of paged) this.#catalogue.set(logId, log)
  }
}
