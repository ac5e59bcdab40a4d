// The catalogue of a controller that cannot read the newest manifest. The leaders upload their logs
// again, so it needs only the tiers, and takes them from the manifests that are still readable.

import { ObjectStoreError } from '@klamm/base/env'
import type { MetadataImage } from '../metadata/index.ts'
import { type Catalogue, emptyLog, type StoredLog } from './core/catalogue.ts'
import { tierEndOf, tierOnly, withChangeByOffsets } from './core/damage.ts'
import { type ManifestName, manifestText } from './core/names.ts'
import type { History, Manifest } from './history.ts'
import { ifDamage } from './verification-pass.ts'

/** A manifest that is given up loses records, so its checksum must fail more often than usual. */
const attempts = 3

/** `names` are in round order. Rejects with ObjectStoreError if the store is unavailable. */
export async function salvagedTiers(
  history: History,
  names: readonly ManifestName[],
  image: MetadataImage,
  wallMs: number,
  signal: AbortSignal,
): Promise<Catalogue> {
  const logs = new Map<string, StoredLog>()
  if (!hasTiers(image)) return logs
  const chain: Manifest[] = []
  for (const name of names.toReversed()) {
    const manifest = await readable(history, name, signal)
    if (manifest === undefined) continue
    chain.push(manifest)
    if (name.isFull) break
  }
  for (const change of chain.toReversed().flatMap(({ changed }) => changed)) {
    const { id } = change
    if (tierEndOf(image, id) === 0) continue
    logs.set(id, withChangeByOffsets(logs.get(id) ?? emptyLog, change, wallMs))
  }
  return new Map([...logs].map(([id, log]) => [id, tierOnly(log, tierEndOf(image, id))]))
}

async function readable(
  history: History,
  name: ManifestName,
  signal: AbortSignal,
): Promise<Manifest | undefined> {
  for (let attempt = 0; attempt < attempts; attempt++) {
    const found = await history.manifest(manifestText(name), signal).catch(ifDamage)
    if (!(found instanceof ObjectStoreError)) return found
  }
  return undefined
}

function hasTiers({ topics }: MetadataImage): boolean {
  return [...topics.values()].some(({ partitions }) =>
    partitions.some(({ tier }) => tier !== undefined && tier.startOffset < tier.endOffset),
  )
}
