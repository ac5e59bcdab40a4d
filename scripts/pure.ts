// Which files are pure: synchronous, without Node's types, and importing only other pure code.
// tsconfig.pure.json is the one list of them.

import { matchesGlob } from 'node:path'
import { readFile } from './repository.ts'

const { include, exclude } = JSON.parse(readFile('tsconfig.pure.json')) as {
  readonly include: readonly string[]
  readonly exclude: readonly string[]
}

/** `path` is relative to the repository. */
export function isPure(path: string): boolean {
  const matches = (glob: string): boolean => matchesGlob(path, glob)
  return include.some(matches) && !exclude.some(matches)
}
