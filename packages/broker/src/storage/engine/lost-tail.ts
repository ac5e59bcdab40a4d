// Marks a segment whose last writes cannot be trusted, although reading its index records would not
// show that. The segment store then reports a lost tail, and goes on in a new segment.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { changeFiles } from './file-steps.ts'

/** Has the segment's name, because an older release may reuse the directory for another one. */
const markerOf = (name: string): string => `${name}.lost-tail`

/** `path` is the directory of the segment `name`. Returns when the mark is durable. */
export function markLostTail(path: string, name: string): void {
  changeFiles([
    ['create', join(path, markerOf(name))],
    ['sync', path],
  ])
}

export function hasLostTail(path: string, name: string): boolean {
  return existsSync(join(path, markerOf(name)))
}
