// Reads one history of a backup: its manifests, and the pieces that they name. Everything that is
// read is checked, and a failure is an ObjectStoreError that names the object.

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
  type ManifestName,
  manifestFolder,
  manifestText,
  parseManifest,
  type Round,
} from './core/names.ts'

export interface StoredImage {
  readonly position: LogPosition
  /** From `encodeImage`. */
  readonly data: Uint8Array
}

export interface Manifest extends CatalogueChanges {
  /** Undefined in a full manifest. */
  readonly parent: string | undefined
  /** The manifest whose catalogue this one was derived from; term -1 if there was none. */
  readonly basis: Round
  /** Undefined if it is the parent's. */
  readonly image: StoredImage | undefined
}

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
    const names: ManifestName[] = []
    for await (const page of this.store.list(manifestFolder(this.id), signal)) {
      for (const text of page) {
        const name = parseManifest(text)
        if (name !== undefined) names.push(name)
      }
    }
    return names.sort(compareRounds)
  }

  /** Reads the chain that ends with `name`. `listed` is the result of `manifests`. */
  async load(
    name: ManifestName,
    listed: readonly ManifestName[],
    signal: AbortSignal,
  ): Promise<BackupState> {
    // The list only says what to read ahead. Each manifest names its parent.
    const earlier = listed.filter(each => compareRounds(each, name) <= 0)
    const first = earlier.findLastIndex(each => each.isFull)
    const likely = earlier.slice(Math.max(0, first)).map(manifestText)
    const ahead = new Map<string, Promise<Manifest>>()
    const chain: Manifest[] = []
    for (let text: string | undefined = manifestText(name); text !== undefined; ) {
      while (ahead.size < chain.length + parallelReads && likely.length > 0) {
        const next = likely.pop() as string
        const reading = this.manifest(next, signal)
        reading.catch(() => undefined)
        ahead.set(next, reading)
      }
      const manifest: Manifest = await (ahead.get(text) ?? this.manifest(text, signal))
      chain.push(manifest)
      text = manifest.parent
    }
    const catalogue = new Map<string, StoredLog>()
    for (const manifest of chain.toReversed()) applyChanges(catalogue, manifest)
    const image = chain.find(manifest => manifest.image !== undefined)?.image
    if (image === undefined) throw this.#corrupt(manifestFolder(this.id) + manifestText(name))
    return { name, image, catalogue }
  }

  async manifest(text: string, signal: AbortSignal): Promise<Manifest> {
    return decode(await this.#checked(manifestFolder(this.id) + text, undefined, unsealed, signal))
  }

  read({ object, position, length, crc }: Piece, signal: AbortSignal): Promise<Uint8Array> {
    const check = (bytes: Uint8Array) => (crc32c(bytes) === crc ? bytes : undefined)
    return this.#checked(dataFolder(this.id) + object, { position, length }, check, signal)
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

  async #checked(
    key: string,
    range: ObjectRange | undefined,
    check: (bytes: Uint8Array) => Uint8Array | undefined,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    for (let attempt = 0; attempt < readAttempts; attempt++) {
      const bytes = check(await this.store.get(key, range, signal))
      if (bytes !== undefined) return bytes
    }
    throw this.#corrupt(key)
  }

  #corrupt(key: string): ObjectStoreError {
    return new ObjectStoreError('corrupt', `the object ${key} in ${this.store.location} is corrupt`)
  }
}
