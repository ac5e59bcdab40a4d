// The job store into which a migration imports.

import type { Leaders } from '../../store/leaders.ts'
import type { Operations } from '../../store/operations.ts'

export interface Destination {
  readonly leaders: Leaders
  readonly operations: Operations
}

/** A page may have more records than `Operations` buffers, or than one query may name. */
const chunkLength = 100

export function* chunksOf<T>(items: readonly T[]): Generator<readonly T[]> {
  for (let i = 0; i < items.length; i += chunkLength) yield items.slice(i, i + chunkLength)
}
