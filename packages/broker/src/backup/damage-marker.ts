// Puts the findings of a verification into the controller's catalogue, where the rounds see them.

import { present } from '@klamm/base'
import { ObjectStoreError } from '@klamm/base/env'
import type { MetadataImage } from '../metadata/index.ts'
import type { Extent, Piece } from './core/catalogue.ts'
import { damageOf, isSamePiece, tierEndOf, unmarked, withExtents } from './core/damage.ts'
import type { ManifestWriter } from './manifest-writer.ts'
import { ifDamage, type PassOptions } from './verification-pass.ts'

export interface DamageMarkerOptions extends Pick<PassOptions, 'paced' | 'signal'> {
  readonly manifests: ManifestWriter
  readonly image: () => MetadataImage
}

export class DamageMarker {
  readonly #options: DamageMarkerOptions

  constructor(options: DamageMarkerOptions) {
    this.#options = options
  }

  /**
   * Resolves with false if the damage is known, or if the catalogue no longer names the piece: a
   * pass reads an older catalogue, whose objects may have expired.
   */
  async mark(id: string, piece: Piece | Extent): Promise<boolean> {
    if ('from' in piece) return await this.#markExtent(id, piece)
    const { manifests } = this.#options
    const log = manifests.catalogue.log(id)
    if (!isSamePiece(piece, log.headers)) return false
    manifests.catalogue.replace(id, { ...log, headers: undefined, lacksHeaders: true })
    return true
  }

  /** Returns false if the catalogue no longer has the marked extent. */
  unmark(id: string, extent: Extent): boolean {
    const { manifests } = this.#options
    const log = manifests.catalogue.log(id)
    if (!log.extents.includes(extent)) return false
    manifests.catalogue.replace(id, withExtents(log, extent, [unmarked(extent)]))
    return true
  }

  async #markExtent(id: string, piece: Extent): Promise<boolean> {
    const { manifests, image, paced, signal } = this.#options
    const { startOffset, extents } = manifests.catalogue.log(id)
    const offset = Math.max(piece.from, startOffset)
    const covers = ({ from, to }: Extent) => from <= offset && offset < Math.min(to, piece.to)
    const top = extents.find(covers)
    if (top === undefined || top.damage !== undefined) return false
    // The index pages on the way from the log's own extent down to the piece.
    const pages: (readonly Extent[])[] = []
    let bad = top
    while (!isSamePiece(bad, piece)) {
      const parent = bad
      if (parent.level === 0) return false
      const page = await paced(() => manifests.history.page(parent, signal).catch(ifDamage))
      if (page instanceof ObjectStoreError) break
      pages.push(page.filter(({ to }) => to > startOffset))
      bad = present(page.find(covers), 'an index page covers its offsets')
    }
    let log = manifests.catalogue.log(id)
    // A round has changed the list meanwhile.
    if (!log.extents.includes(top)) return await this.#markExtent(id, piece)
    // A page gives way to its contents, so that only the piece is uploaded again. Nothing of a
    // tier is, so there the page gets the mark, and the list cannot grow with the damage.
    let marked = top
    for (const page of pages) {
      if (marked.to <= tierEndOf(image(), id)) break
      log = withExtents(log, marked, page)
      marked = present(page.find(covers), 'an index page covers its offsets')
    }
    manifests.catalogue.replace(
      id,
      withExtents(log, marked, [{ ...marked, damage: damageOf(bad) }]),
    )
    return true
  }
}
