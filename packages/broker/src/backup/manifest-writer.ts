// Writes the manifests of one controller's term. The first continues the history's newest one.

import { assert, present } from '@klamm/base'
import type { MetadataImage } from '../metadata/index.ts'
import { decodeImage, encodeImage } from '../quorum/metadata-codec.ts'
import { encode, sealed } from './codec.ts'
import { takenOver } from './collector.ts'
import { type Catalogue, changesBetween, type StoredLog } from './core/catalogue.ts'
import { isMarked } from './core/damage.ts'
import { type Defect, defectsOf } from './core/defects.ts'
import { withPages } from './core/index-pages.ts'
import {
  compareRounds,
  dataFolder,
  dataText,
  type ManifestName,
  manifestFolder,
  manifestText,
  type Round,
} from './core/names.ts'
import { NextCatalogue } from './core/next-catalogue.ts'
import { isTakeOver, newestPoint } from './core/owners.ts'
import type { ResolvedSettings } from './core/settings.ts'
import type { History, Manifest } from './history.ts'
import { ObjectWriter } from './object-writer.ts'
import { salvagedTiers } from './salvage.ts'
import type { ChainLink, PassPosition } from './verification-pass.ts'

/** Manifests carry this, so that a large backup is verified although its controller changes. */
export interface Verification {
  /** When the last pass began that found all objects, in ms since the epoch. */
  readonly verifiedMs?: number | undefined
  /** The last finding, until a later pass has found all objects. */
  readonly damage?: string | undefined
  /** A pass that has found no damage so far. */
  readonly pass?: { readonly beganMs: number; readonly position: PassPosition } | undefined
}

export type VerifiedManifest = Manifest & { readonly verification?: Verification }

interface StartOver {
  readonly image: MetadataImage
  readonly wallMs: number
  /** The last manifest that has this cluster's tiers. Unset if the newest one is unreadable. */
  readonly at?: Round | undefined
}

interface Written {
  readonly name: ManifestName
  readonly catalogue: Catalogue
  /** Undefined if an earlier controller wrote the manifest. */
  readonly image?: MetadataImage
  readonly defects: readonly Defect[]
}

export class ManifestWriter {
  readonly history: History
  readonly catalogue: NextCatalogue
  /** The newest point, also if an earlier controller made it. */
  point: ManifestName | undefined
  /** The verifier keeps its state here, and the next manifest stores it. */
  verification: Verification = {}
  /** Set after damage was found, because the whole prefix may have been emptied. */
  doubtsClaim = false
  readonly #settings: ResolvedSettings
  /** The manifests that the newest one needs, itself included, if this term has written it. */
  #chain: readonly ChainLink[] = []
  /** The full manifests that have not been deleted, oldest first. */
  #fulls: ManifestName[]
  /** The newest manifest that is known to be stored. */
  #written: Written | undefined
  /** The manifests in the open chain; 0 if the next must be full. */
  #chainLength = 0
  /** Set if a manifest of the newest chain is unreadable, until a full one is written. */
  #isChainBroken = false
  #isOutdated = false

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
    this.catalogue = new NextCatalogue(written?.catalogue ?? new Map())
  }

  /** With `startsOver`, only tiers are taken from the store, and all else is uploaded again. */
  static async open(
    history: History,
    listed: readonly ManifestName[],
    options: { settings: ResolvedSettings; term: number; startsOver: StartOver | undefined },
    signal: AbortSignal,
  ): Promise<ManifestWriter> {
    const names = listed.filter(({ term }) => term < options.term)
    const next = listed[names.length]
    // A later owner that this cluster has outlived, as after a failed deploy, does not count.
    const isLatest = (newestPoint(listed)?.term ?? options.term) < options.term
    if (next !== undefined && !(isLatest && isTakeOver(next) && next.term > options.term)) {
      throw takenOver(history)
    }
    const newest = names.at(-1)
    if (newest === undefined) return new ManifestWriter(history, options.settings, names, undefined)
    if (options.startsOver !== undefined) {
      const { image, wallMs, at } = options.startsOver
      const own = names.filter(name => compareRounds(name, at ?? newest) <= 0)
      const catalogue = await salvagedTiers(history, own, image, wallMs, signal)
      const written = { name: own.at(-1) ?? newest, catalogue, defects: [] }
      const writer = new ManifestWriter(history, options.settings, names, written)
      if (at === undefined)
        writer.verification = { damage: `the manifest ${manifestText(newest)} cannot be restored` }
      return writer
    }
    const { catalogue, image } = await history.load(newest, names, signal)
    const defects = [...catalogue.values()].some(isMarked)
      ? defectsOf(catalogue, decodeImage(image.data, image.position))
      : []
    const written = { name: newest, catalogue, defects }
    const writer = new ManifestWriter(history, options.settings, names, written)
    const manifest: VerifiedManifest = await history.manifest(manifestText(newest), signal)
    writer.verification = manifest.verification ?? {}
    return writer
  }

  /** The manifest that the catalogue is derived from. */
  get basis(): Round | undefined {
    return this.#written?.name
  }

  /** The time after which the oldest chain can expire. */
  get expiryMs(): number {
    return (this.#fulls[1]?.timeMs ?? Number.POSITIVE_INFINITY) + this.#settings.retentionMs
  }

  get chain(): readonly ChainLink[] {
    return this.#chain
  }

  /** What the newest manifest lacks. */
  get defects(): readonly Defect[] {
    return this.#written?.defects ?? []
  }

  /** Whether the newest manifest is a point, and none of its objects is known to be damaged. */
  get isWhole(): boolean {
    return this.#written?.name.isPoint === true && !this.#isChainBroken && !this.catalogue.hasDamage
  }

  /** Whether the last manifest is a point with this metadata and the current catalogue. */
  isCurrent(image: MetadataImage): boolean {
    if (this.catalogue.isChanged || this.#isOutdated || this.#isChainBroken) return false
    return this.#written?.image === image && this.#written.name.isPoint
  }

  /** Makes the next round write a point even if nothing has changed. */
  outdate(): void {
    this.#isOutdated = true
  }

  /** Whether the next manifest starts a chain. */
  isFullDue(wallMs: number): boolean {
    const { chainLength, chainMs } = this.#settings
    const ageMs = Math.abs(wallMs - (this.#fulls.at(-1)?.timeMs ?? 0))
    // This lasts until a full manifest is written, because one that has failed may yet arrive.
    if (this.#chainLength >= chainLength || ageMs >= chainMs || this.#isChainBroken)
      this.#chainLength = 0
    return this.#chainLength === 0
  }

  /** Makes the next manifest a full one. Returns false if the newest does not need this one. */
  endChainWith(text: string): boolean {
    if (!this.#chain.some(link => link.text === text)) return false
    this.#isChainBroken = true
    return true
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
    assert(compareRounds(point, this.basis ?? { term: -1, round: 0 }) > 0, 'rounds must ascend')
    const catalogue = new Map(this.catalogue.logs)
    const defects = this.catalogue.hasMarks ? defectsOf(catalogue, image) : []
    const isIncomplete = point.isPoint && defects.length > 0
    const name = {
      ...point,
      isFull: this.#chainLength === 0,
      ...(isIncomplete && { isIncomplete }),
    }
    const parent = name.isFull ? undefined : present(this.#written, 'a chain has a manifest')
    const manifest: VerifiedManifest = {
      ...changesBetween(parent?.catalogue ?? new Map(), catalogue),
      parent: parent && manifestText(parent.name),
      basis: this.#written?.name ?? { term: -1, round: 0 },
      image:
        parent?.image === image
          ? undefined
          : { position: image.position, data: encodeImage(image) },
      verification: this.verification,
    }
    const [text, bytes] = [manifestText(name), sealed(encode(manifest))]
    await store.put(manifestFolder(id) + text, bytes, signal)
    this.#written = { name, catalogue, image, defects }
    this.#chain = [...(name.isFull ? [] : this.#chain), { text, length: bytes.length }]
    if (name.isFull) this.#isChainBroken = false
    this.#isOutdated = false
    this.catalogue.stored(catalogue)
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
    const paged: [id: string, before: StoredLog, after: StoredLog][] = []
    for (const [logId, log] of this.catalogue.logs) {
      const after = withPages(log, this.#settings.pageExtents, page => writer.add([encode(page)]))
      if (after !== log) paged.push([logId, log, after])
    }
    await writer.finish()
    for (const [logId, before, after] of paged) {
      // A log that the verifier has marked meanwhile gets its pages in a later round.
      if (this.catalogue.log(logId) === before) this.catalogue.replace(logId, after)
    }
  }
}
