// Extracts an earlier commit of this repository and installs its dependencies.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const root = join(import.meta.dirname, '..')

/** The commit or tag of each release, oldest first, from the headings of the changelog. */
export function releaseCommits(): ReadonlyMap<string, string> {
  const page = readFileSync(join(root, 'CHANGELOG.md'), 'utf8')
  const headings = [...page.matchAll(/^## (\d+\.\d+\.\d+) \(([0-9a-f]{7,40}|v\1)\)$/gm)]
  return new Map(headings.reverse().map(([, version, commit]) => [version!, commit!]))
}

/** The only release from which a cluster can be upgraded while it runs. */
export function lastRelease(): { readonly version: string; readonly commit: string } {
  const [version, commit] = [...releaseCommits()].at(-1)!
  return { version, commit }
}

/** False in a shallow clone that ends after the commit, and in a copy without git history. */
export function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status === 0
}

/** Returns the directory, which later tests and benchmarks share. */
export function checkOut(commit: string): string {
  const git = (...args: readonly string[]): Buffer =>
    execFileSync('git', args, { cwd: root, maxBuffer: 2 ** 30 })
  const id = `${git('rev-parse', '--verify', '--end-of-options', `${commit}^{commit}`)}`.trim()
  const cwd = join(root, '.cache', 'releases', id)
  const done = join(cwd, 'node_modules', '.checked-out')
  if (existsSync(done)) return cwd
  mkdirSync(cwd, { recursive: true })
  execFileSync('tar', ['-x'], { cwd, input: git('archive', id) })
  execFileSync('node', ['scripts/setup.cjs'], { cwd, stdio: ['ignore', 'ignore', 'inherit'] })
  writeFileSync(done, '')
  return cwd
}
