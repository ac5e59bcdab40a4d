// The stored result of each part, with the build and the machine that it came from.

import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Comparison } from '../comparison.ts'
import { thisMachine } from '../report.ts'
import { parts } from './parts.ts'

export interface Origin {
  /** Klamm's version, and the last commit that changed the product. */
  readonly build: string
  /** A hash of the product's files. Unlike the commit, it survives a rebase. */
  readonly code: string
  /** With the version of Node. */
  readonly machine: string
}

export interface Stored extends Origin, Comparison {
  readonly date: string
  /** What followed `npm run bench --`. */
  readonly command: string
}

/** By the name of the part. */
export type Results = ReadonlyMap<string, Stored>

/** What the package's code is built from. A change to tests or pages keeps the results valid. */
const product = [
  ...['packages', 'scripts/package', 'scripts/release.ts', 'pnpm-lock.yaml'],
  ...[':!*.test.ts', ':!*.snap', ':!*.md', ':!*/scripts/*.txt'],
]

function git(cwd: string, ...args: string[]): string {
  return execFileSync('git', [...args, '--', ...product], { cwd, encoding: 'utf8' }).trim()
}

/** Throws if the product has uncommitted changes, because no commit would name that build. */
export function originOf(checkout: string): Origin {
  const changes = git(checkout, 'status', '--porcelain')
  if (changes !== '') throw new Error(`the product has uncommitted changes:\n${changes}`)
  const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'))
  return {
    build: `${version} (${git(checkout, 'log', '-1', '--abbrev=7', '--format=%h')})`,
    code: hash('sha256', git(checkout, 'ls-files', '--stage')).slice(0, 16),
    machine: `${thisMachine()}, Node ${process.version}`,
  }
}

/** Figures with the same key are from one build on one machine. */
export function keyOf({ code, machine }: Origin): string {
  return `${code} ${machine}`
}

export function isCurrent(stored: Stored | undefined, origin: Origin, command: string): boolean {
  return stored !== undefined && keyOf(stored) === keyOf(origin) && stored.command === command
}

export function pathOf(directory: string, part: string): string {
  return join(directory, 'results', `${part}.json`)
}

export function resultsIn(directory: string): Results {
  const names = parts.map(({ name }) => name).filter(name => existsSync(pathOf(directory, name)))
  return new Map(
    names.map(name => [name, JSON.parse(readFileSync(pathOf(directory, name), 'utf8'))]),
  )
}
