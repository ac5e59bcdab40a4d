// What has changed in the checkout, and the sources among which its tests are found.

import { execFileSync, spawnSync } from 'node:child_process'
import { filesBelow, readFile } from '../repository.ts'
import type { Sources } from './tests.ts'

/**
 * The files that differ from where the branch left `base`, with deleted and untracked ones. The
 * default is `origin/main`, or `main` without that. Throws if git does not know `base`.
 */
export function changedFiles(cwd: string, base: string | undefined): string[] {
  const candidates = base === undefined ? ['origin/main', 'main'] : [base]
  const commit = candidates
    .map(each => spawnSync('git', ['merge-base', '--', each, 'HEAD'], { cwd, encoding: 'utf8' }))
    .find(({ status }) => status === 0 || status === 1)
  if (commit === undefined)
    throw new Error(`--changed needs a commit to compare with, and git has no '${candidates[0]}'`)
  if (commit.status === 1)
    throw new Error(
      '--changed finds no common commit; in a shallow clone, run `git fetch --unshallow`',
    )
  const list = (...args: string[]): string[] =>
    execFileSync('git', args, { cwd, encoding: 'utf8' }).split('\0').filter(Boolean)
  return [
    ...list('diff', '-z', '--name-only', '--no-renames', commit.stdout.trim()),
    ...list('ls-files', '-z', '--others', '--exclude-standard'),
  ]
}

export function readSources(): Sources {
  const paths = filesBelow(['.'], ['.ts', '.tsx', 'package.json'])
  return new Map(paths.map(path => [path, readFile(path)]))
}
