// The last completed erasure of each topic, without the erased names. A disk or a backup
// that knows only an earlier one may have erased records.

import type { ConfigRecord } from '../records/records.ts'
import type { MetadataImage } from './image.ts'

/** A broker resource that no request can name. Its configs are named by topic ids. */
const resourceName = 'erasures'

/** Stored as JSON. */
export interface RecordedErasure {
  /** Rises with each erasure in the cluster. */
  readonly number: number
  /** The random token of its purge, by which a broker knows that it has taken part. */
  readonly token: string
}

/** By topic id. */
export function erasuresOf({ configs }: MetadataImage): Map<string, RecordedErasure> {
  return new Map(
    [...configs.of('broker', resourceName)].map(([id, text]) => [id, JSON.parse(text)]),
  )
}

export function haveSameErasures(a: MetadataImage, b: MetadataImage): boolean {
  return a.configs.of('broker', resourceName) === b.configs.of('broker', resourceName)
}

/** 0 if there was none. */
export function lastErasureOf(image: MetadataImage): number {
  return [...erasuresOf(image).values()].reduce((last, { number }) => Math.max(last, number), 0)
}

/** Also drops the entries of deleted topics. */
export function erasureRecords(
  image: MetadataImage,
  topics: readonly string[],
  token: string,
): ConfigRecord[] {
  const before = erasuresOf(image)
  const ids = topics.flatMap(name => image.topics.byName(name)?.id ?? [])
  if (ids.every(id => before.get(id)?.token === token)) return []
  const resource = { kind: 'config', resourceType: 'broker', resourceName } as const
  const value = JSON.stringify({ number: lastErasureOf(image) + 1, token })
  const deleted = [...before.keys()].filter(id => image.topics.byId(id) === undefined)
  return [
    ...ids.map(name => ({ ...resource, name, value })),
    ...deleted.map(name => ({ ...resource, name, value: undefined })),
  ]
}
