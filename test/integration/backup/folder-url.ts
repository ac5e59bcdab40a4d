// The URL of a backup in a directory, which Klamm does not create.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

/** Creates the folder unless it exists. */
export function folderUrl(...segments: readonly string[]): string {
  const path = join(...segments)
  mkdirSync(path, { recursive: true })
  return pathToFileURL(path).href
}
