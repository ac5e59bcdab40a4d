// One pass over everything that a restore of one point would read: the claim, the manifests, the
// index pages, and the data objects. Each costs one read, of its last byte or of its contents.

import { ObjectStoreError } from '@klamm/base/env'
import { crc32c } from '@klamm/protocol'
import { readClaim } from './claim.ts'
import type { Catalogue, Extent, Piece } from './core/catalogue.ts'
import { claimKey, dataFolder, manifestFolder } from './core/names.ts'
import type { History } from './history.ts'

/** All that comes before `offset` in the log `id`, and all logs with a smaller id, are checked. */
export interface PassPosition {
  readonly id: string
  readonly offset: number
}

export interface ChainLink {
  /** The manifest's name in the store. */
  readonly text: string
  readonly length: number
}

export interface PassOptions {
  readonly history: History
  readonly catalogue: Catalogue
  readonly chain: readonly ChainLink[]
  /** Where an earlier controller has left off. */
  readonly position: PassPosition | undefined
  /** Runs a read when its turn has come, and again until the store has responded to it. */
  readonly paced: <T>(read: () => Promise<T>) => Promise<T>
  /** Decides whether to download and checksum this many bytes, or only to read the last one. */
  readonly mayDownload: (bytes: number) => boolean
  /** The pass ends after this, because the prefix may have been emptied. */
  readonly onBadClaim: (problem: string) => void
  readonly onBadManifest: (text: string, problem: string) => void
  /** `piece` is an extent at any depth, or the log's retained headers. */
  readonly onBadPiece: (id: string, piece: Piece | Extent, problem: string) => Promise<void>
  /** The damaged piece of a marked extent is readable again. */
  readonly onReturned: (id: string, extent: Extent) => void
  readonly onPosition: (position: PassPosition) => void
  readonly signal: AbortSignal
}

interface Named {
  readonly id: string
  readonly piece: Piece | Extent
}

/**
 * An object has pieces of many logs, so pieces are gathered until one of these limits is reached,
 * which is a few MB. An object that has pieces in several such groups is read once for each.
 */
const maxGathered = { pieces: 16_384, objects: 2_048 }

/** A read can be damaged on its way. `History` repeats its own reads. */
const claimAttempts = 3

export class VerificationPass {
  readonly #options: PassOptions
  /** By object. */
  readonly #gathered = new Map<string, Named[]>()
  #pieceCount = 0

  constructor(options: PassOptions) {
    this.#options = options
  }

  async run(): Promise<void> {
    const { catalogue, chain, position = { id: '', offset: 0 } } = this.#options
    const problem = await this.#claimProblem()
    if (problem !== undefined) return this.#options.onBadClaim(problem)
    for (const link of chain) await this.#checkManifest(link)
    for (const id of [...catalogue.keys()].sort()) {
      const log = catalogue.get(id)
      if (log === undefined || id < position.id) continue
      if (log.headers !== undefined) this.#gather(id, log.headers)
      const from = Math.max(log.startOffset, id === position.id ? position.offset : 0)
      await this.#walk(id, log.extents, from)
    }
    await this.#checkGathered()
  }

  async #claimProblem(): Promise<string | undefined> {
    const { history, signal } = this.#options
    for (let attempt = 1; ; attempt++) {
      const found = await this.#read(() => readClaim(history.store, signal))
      if (found === undefined) return `${claimKey} in ${history.store.location} is missing`
      if (!(found instanceof ObjectStoreError)) return undefined
      if (attempt === claimAttempts) return found.message
    }
  }

  async #checkManifest({ text, length }: ChainLink): Promise<void> {
    const { history, mayDownload, onBadManifest, signal } = this.#options
    const key = manifestFolder(history.id) + text
    const found = await this.#read<unknown>(
      mayDownload(length)
        ? () => history.manifest(text, signal)
        : () => history.store.get(key, { position: length - 1, length: 1 }, signal),
    )
    if (found instanceof ObjectStoreError) onBadManifest(text, found.message)
  }

  async #walk(id: string, extents: readonly Extent[], from: number): Promise<void> {
    const { history, onBadPiece, onReturned, onPosition, signal } = this.#options
    for (const extent of extents) {
      const { damage } = extent
      if (extent.to <= from) continue
      if (damage !== undefined) {
        const found = await this.#read(() => history.read(damage, signal))
        if (!(found instanceof ObjectStoreError)) onReturned(id, extent)
      } else if (extent.level > 0) {
        const page = await this.#read(() => history.page(extent, signal))
        if (page instanceof ObjectStoreError) await onBadPiece(id, extent, page.message)
        else await this.#walk(id, page, from)
      } else {
        this.#gather(id, extent)
        const isFull =
          this.#pieceCount >= maxGathered.pieces || this.#gathered.size >= maxGathered.objects
        if (!isFull) continue
        await this.#checkGathered()
        onPosition({ id, offset: extent.to })
      }
    }
  }

  #gather(id: string, piece: Piece | Extent): void {
    const named = { id, piece }
    if (this.#gathered.get(piece.object)?.push(named) === undefined) {
      this.#gathered.set(piece.object, [named])
    }
    this.#pieceCount += 1
  }

  async #checkGathered(): Promise<void> {
    for (const [object, all] of this.#gathered) await this.#checkObject(object, all)
    this.#gathered.clear()
    this.#pieceCount = 0
  }

  async #checkObject(object: string, all: readonly Named[]): Promise<void> {
    const { history, mayDownload, onBadPiece, signal } = this.#options
    const start = Math.min(...all.map(({ piece }) => piece.position))
    const end = Math.max(...all.map(({ piece }) => piece.position + piece.length))
    const position = mayDownload(end - start) ? start : end - 1
    const range = { position, length: end - position }
    const key = dataFolder(history.id) + object
    const found = await this.#read(() => history.store.get(key, range, signal))
    for (const { id, piece } of all) {
      if (found instanceof ObjectStoreError && found.code === 'missing') {
        await onBadPiece(id, piece, found.message)
        continue
      }
      if (found instanceof Uint8Array) {
        const at = piece.position - position
        if (at < 0 || crc32c(found.subarray(at, at + piece.length)) === piece.crc) continue
      }
      // The bytes may have changed on their way, and a short object still has its first pieces.
      const again = await this.#read(() => history.read(piece, signal))
      if (again instanceof ObjectStoreError) await onBadPiece(id, piece, again.message)
    }
  }

  /** Resolves with the error if the object is missing or corrupt. */
  #read<T>(read: () => Promise<T>): Promise<T | ObjectStoreError> {
    return this.#options.paced(() => read().catch(ifDamage))
  }
}

/** Returns an error that describes the object, and throws one that describes the store. */
export function ifDamage(error: unknown): ObjectStoreError {
  const isDamage = error instanceof ObjectStoreError && ['missing', 'corrupt'].includes(error.code)
  if (!isDamage) throw error
  return error
}
