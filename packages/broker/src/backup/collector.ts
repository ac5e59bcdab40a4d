// Deletes expired restore points, and then the data that only they needed.
//
// It runs beside the rounds. A manifest names only objects that the manifest before it named, and
// objects of later rounds. So an object from before the oldest retained manifest is garbage unless
// that manifest names it, and newer objects are left alone.

import { ObjectStoreError } from '@klamm/base/env'
import type { Extent } from './core/catalogue.ts'
import { firstRetained, NamedObjects } from './core/expiry.ts'
import {
  compareRounds,
  dataFolder,
  type ManifestName,
  manifestFolder,
  manifestText,
  type Round,
  roundOfData,
} from './core/names.ts'
import { isTakeOver } from './core/owners.ts'
import type { History, Manifest } from './history.ts'

export interface Collection {
  readonly history: History
  readonly term: number
  /** The manifest that this controller's next one is derived from, if any. */
  readonly basis: Round | undefined
  /** A restore to this time must stay possible. */
  readonly oldestMs: number
  /** For the Bloom filter. A new one each time frees what the last filter kept by mistake. */
  readonly seed: number
  /** Rejects unless this broker is still the controller of `term`. */
  readonly confirm: () => Promise<void>
}

const parallelDeletes = 8

/** Resolves with the oldest manifest that is left. */
export async function collect(
  { history, term, basis, oldestMs, seed, confirm }: Collection,
  signal: AbortSignal,
): Promise<Round | undefined> {
  const { store, id } = history
  const names = await history.manifests(signal)
  const own = names.filter(name => name.term <= term)
  // What a later owner needs from this one is named by its take-over, which is read below.
  const next = names[own.length]
  if (next !== undefined && !isTakeOver(next)) throw takenOver(history)
  // A later controller now sees at least these manifests, so it builds on none that is deleted.
  await confirm()
  // A manifest that arrived after the basis need not name the objects that the next one will.
  const known = own.filter(name => basis === undefined || compareRounds(name, basis) <= 0)
  const first = firstRetained(known, oldestMs)
  const oldest = own[first]
  if (oldest === undefined || !oldest.isFull) return oldest
  const named = new NamedObjects(seed)
  for (const name of names.slice(first).filter(each => each.isFull)) {
    const manifest = await history.manifest(manifestText(name), signal)
    // A deposed controller's last manifest can arrive after its successor has read the one before.
    if (compareRounds(manifest.basis, oldest) < 0) await addNamed(history, manifest, named, signal)
  }
  // Newest first, so that every manifest that is left has its parent.
  for (const name of names.slice(0, first).toReversed()) {
    await store.delete(manifestFolder(id) + manifestText(name), signal)
  }
  await sweep(history, oldest, named, signal)
  return oldest
}

export function takenOver({ store, id }: History): ObjectStoreError {
  const message = `a newer copy of this cluster writes to the history "${id}" in ${store.location}`
  return new ObjectStoreError('foreign', `${message}: stop one of them, or use another prefix`)
}

/** Adds the objects that a full manifest needs to `named`. */
async function addNamed(
  history: History,
  { changed }: Manifest,
  named: NamedObjects,
  signal: AbortSignal,
): Promise<void> {
  for (const { extents, startOffset, headers } of changed) {
    if (headers !== undefined) named.add(headers.object)
    await addExtents(history, extents, startOffset, named, signal)
  }
}

async function addExtents(
  history: History,
  extents: readonly Extent[],
  startOffset: number,
  named: NamedObjects,
  signal: AbortSignal,
): Promise<void> {
  for (const extent of extents) {
    if (extent.to <= startOffset) continue
    named.add(extent.object)
    if (extent.level === 0) continue
    const page = await history.page(extent, signal).catch((error: unknown) => {
      const round = roundOfData(extent.object)
      const isLost =
        error instanceof ObjectStoreError && ['missing', 'corrupt'].includes(error.code)
      if (!isLost || round === undefined) throw error
      // The page may be put back. It names no object of a later round, so those can still expire.
      named.addUpTo(round)
      return []
    })
    await addExtents(history, page, startOffset, named, signal)
  }
}

/** An object of `oldest`'s round or later may belong to a manifest that is still to come. */
async function sweep(
  { store, id }: History,
  oldest: ManifestName,
  named: NamedObjects,
  signal: AbortSignal,
): Promise<void> {
  for await (const page of store.list(dataFolder(id), signal)) {
    const garbage = page.filter(text => {
      const round = roundOfData(text)
      return round !== undefined && compareRounds(round, oldest) < 0 && !named.mayHave(text)
    })
    for (let i = 0; i < garbage.length; i += parallelDeletes) {
      const some = garbage.slice(i, i + parallelDeletes)
      await Promise.all(some.map(text => store.delete(dataFolder(id) + text, signal)))
    }
  }
}
