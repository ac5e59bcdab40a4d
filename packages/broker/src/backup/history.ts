// Reads one history of a backup: its manifests, and the pieces that they name. Everything that is
// read is checked, and a failure is an ObjectStoreError that names the object.

import { assert } from '@klamm/base'
import { type ObjectRange, type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import { crc32c } from '@klamm/protocol'
import type { LogPosition } from '../metadata/index.ts'
import { decode, unsealed } from './codec.ts'
import {
  applyChanges,
  type Catalogue,
  type CatalogueChanges,
  clipped,
  type Extent,
  type Piece,
  type StoredLog,
} from './core/catalogue.ts'
import {
  compareRounds,
  dataFolder,
  leaseMarkerText,
  type ManifestName,
  manifestFolder,
  manifestText,
  parseManifest,
  type Round,
  termOfLeaseMarker,
} from './core/names.ts'

export interface StoredImage {
  /** The last record of the metadata log that the image includes. */
  readonly position: LogPosition
  /** From `encodeImage`. */
  readonly data: Uint8Array
}

export interface Manifest extends CatalogueChanges {
  /** The name of the manifest that these changes apply to. Undefined in a full manifest. */
  readonly parent: string | undefined
  /**
   * The manifest whose catalogue this one was derived from; term -1 if there was none. A full
   * manifest has one too: it tells the collector that older objects may be named here.
   */
  readonly basis: Round
  /** The cluster's metadata. Undefined if it is the parent's. */
  readonly image: StoredImage | undefined
}

/** A chain of manifests, applied up to `name`. */
export interface BackupState {
  readonly name: ManifestName
  readonly image: StoredImage
  readonly catalogue: Catalogue
}

/** A read can be damaged on its way, so a checksum must fail this often. */
const readAttempts = 3
const parallelReads = 8

export class History {
  readonly store: ObjectStore
  readonly id: string

  constructor(store: ObjectStore, id: string) {
    this.store = store
    this.id = id
  }

  /** Oldest first. Reads no object. */
  async manifests(signal: AbortSignal): Promise<ManifestName[]> {
    return (await this.#list(signal)).names
  }

  /** Call it before the term's first manifest is written. */
  async markLeased(term: number, signal: AbortSignal): Promise<void> {
    await this.store.put(manifestFolder(this.id) + leaseMarkerText(term), new Uint8Array(), signal)
  }

  /** Deletes the markers of terms whose manifests have all expired. */
  async deleteOldMarkers(signal: AbortSignal): Promise<void> {
    const { names, leasedTerms } = await this.#list(signal)
    for (const term of leasedTerms) {
      if (term >= (names[0]?.term ?? 0)) continue
      await this.store.delete(manifestFolder(this.id) + leaseMarkerText(term), signal)
    }
  }

  /**
   * Reads the chain that ends with `name`. `listed` is the result of `manifests`. If `known` is in
   * that chain, only the manifests after it are read.
   */
  async load(
    name: ManifestName,
    listed: readonly ManifestName[],
    signal: AbortSignal,
    known?: BackupState,
  ): Promise<BackupState> {
    // The list only says what to read ahead. Each manifest names its parent.
    const earlier = listed.filter(each => compareRounds(each, name) <= 0)
    const first = earlier.findLastIndex(each => each.isFull)
    const likely = earlier.slice(Math.max(0, first)).map(manifestText)
    const ahead = new Map<string, Promise<Manifest>>()
    const chain: Manifest[] = []
    const knownText = known && manifestText(known.name)
    let text: string | undefined = manifestText(name)
    while (text !== undefined && text !== knownText) {
      while (ahead.size < chain.length + parallelReads && likely.length > 0) {
        const next = likely.pop() as string
        const reading = this.manifest(next, signal)
        reading.catch(() => undefined)
        ahead.set(next, reading)
      }
      const manifest: Manifest = await (ahead.get(text) ?? this.manifest(text, signal))
      chain.push(manifest)
      assert(manifest.parent === undefined || manifest.parent < text, 'a parent is older')
      text = manifest.parent
    }
    const base = text === undefined ? undefined : known
    const catalogue = new Map<string, StoredLog>(base?.catalogue)
    for (const manifest of chain.toReversed()) applyChanges(catalogue, manifest)
    const image = chain.find(manifest => manifest.image !== undefined)?.image ?? base?.image
    if (image === undefined) throw corrupt(this.store, manifestFolder(this.id) + manifestText(name))
    return { name, image, catalogue }
  }

  async manifest(text: string, signal: AbortSignal): Promise<Manifest> {
    return decode(await readSealed(this.store, manifestFolder(this.id) + text, signal))
  }

  read({ object, position, length, crc }: Piece, signal: AbortSignal): Promise<Uint8Array> {
    const check = (bytes: Uint8Array) => (crc32c(bytes) === crc ? bytes : undefined)
    return checked(this.store, dataFolder(this.id) + object, { position, length }, check, signal)
  }

  /** The extents in an index page. */
  async page(extent: Extent, signal: AbortSignal): Promise<readonly Extent[]> {
    const extents = decode<Extent[]>(await this.read(extent, signal))
    return extents.filter(({ from }) => from < extent.to).map(each => clipped(each, extent.to))
  }

  /** Yields the extents of all levels that end after `offset`, each page before its contents. */
  async *extents(
    extents: readonly Extent[],
    offset: number,
    signal: AbortSignal,
  ): AsyncGenerator<Extent> {
    for (const extent of extents) {
      if (extent.to <= offset) continue
      yield extent
      if (extent.level > 0) yield* this.extents(await this.page(extent, signal), offset, signal)
    }
  }

  async #list(signal: AbortSignal): Promise<{ names: ManifestName[]; leasedTerms: Set<number> }> {
    const found: ManifestName[] = []
    const leasedTerms = new Set<number>()
    for await (const page of this.store.list(manifestFolder(this.id), signal)) {
      for (const text of page) {
        const [name, term] = [parseManifest(text), termOfLeaseMarker(text)]
        if (name !== undefined) found.push(name)
        if (term !== undefined) leasedTerms.add(term)
      }
    }
    const names = found.map(name =>
      leasedTerms.has(name.term) ? { ...name, isLeased: true } : name,
    )
    return { names: names.sort(compareRounds), leasedTerms }
  }
}

/** Reads an object that was stored with `sealed`, and resolves with its contents. */
export function readSealed(
  store: ObjectStore,
  key: string,
  signal: AbortSignal,
): Promise<Uint8Array> {
  return checked(store, key, undefined, unsealed, signal)
}

async function checked(
  store: ObjectStore,
  key: string,
  range: ObjectRange | undefined,
  check: (bytes: Uint8Array) => Uint8Array | undefined,
  signal: AbortSignal,
): Promise<Uint8Array> {
  for (let attempt = 0; attempt < readAttempts; attempt++) {
    const bytes = check(await store.get(key, range, signal))
    if (bytes !== undefined) return bytes
  }
  throw corrupt(store, key)
}

function corrupt({ location }: ObjectStore, key: string): ObjectStoreError {
  return new ObjectStoreError('corrupt', `the object ${key} in ${location} is corrupt`)
}
