// Reads and writes the `surface.txt` of releases, each of which builds on the earlier ones.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { changesBetween, parseSurface, type Surface, surfaceText, withChanges } from './surface.ts'

const releases = join(import.meta.dirname, 'releases')
const { compare } = new Intl.Collator('en', { numeric: true })
const names = readdirSync(releases).sort(compare)

/** A release between two recorded ones would change the surface of the later one. */
export function isAfterRecorded(release: string): boolean {
  return names.every(name => compare(name, release) < 0)
}

export function recordedSurface(release: string): Surface {
  return surfaceOf(names.filter(name => compare(name, release) <= 0))
}

/** The contents of the release's `surface.txt`. */
export function surfaceFile(release: string, surface: Surface): string {
  const earlier = surfaceOf(names.filter(name => compare(name, release) < 0))
  return surfaceText(changesBetween(earlier, surface))
}

function surfaceOf(versions: readonly string[]): Surface {
  const texts = versions.map(name => readFileSync(join(releases, name, 'surface.txt'), 'utf8'))
  // The order of the names must not depend on the release that has added them.
  return parseSurface(surfaceText(texts.map(parseSurface).reduce(withChanges, new Map())))
}
