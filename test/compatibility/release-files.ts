// Unpacks the recorded releases for a test, and sets the time at which it opens them.

import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, vi } from 'vitest'

const releases = join(import.meta.dirname, 'releases')

export const releaseNames: readonly string[] = readdirSync(releases)

export function readRecorded(release: string, name: string): string {
  return readFileSync(join(releases, release, name), 'utf8')
}

/** Returns a new temporary directory with the release's data. */
export function unpack(release: string): string {
  const directory = temporaryDirectory()
  execFileSync('tar', ['-xzf', join(releases, release, 'data.tar.gz'), '-C', directory])
  replaceBootIds(directory)
  return directory
}

/** Makes the data look as it does after a reboot, also on the machine that recorded it. */
function replaceBootIds(directory: string): void {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  const withBootId = files.filter(file => ['.lock', '.unsynced'].includes(basename(file)))
  expect(withBootId).toContain(join('os', 'broker-1', '.unsynced'))
  for (const file of withBootId) {
    const path = join(directory, file)
    const stored: object = JSON.parse(readFileSync(path, 'utf8'))
    writeFileSync(path, JSON.stringify({ ...stored, bootId: 'an earlier boot' }))
  }
}

/** Lets this process's time continue from `startMs`, until the result is disposed of. */
export function timeFrom(startMs: number): Disposable {
  const offsetMs = startMs - performance.now()
  return vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(performance.now() + offsetMs))
}
