// The published pages follow from the stored results, and never pass off two builds as one.

import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readFile, repositoryRoot } from '../../../scripts/repository.ts'
import { lineOf } from '../comparison.ts'
import { headlinesOf, withHeadlines } from './headlines.ts'
import { pagesOf } from './pages.ts'
import { prepare } from './prerequisites.ts'
import { isCurrent, originOf, resultsIn, type Stored } from './stored.ts'

const origin = { build: '1.0.0 (aaaaaaa)', code: 'a', machine: 'a machine' }
const stored: Stored = { ...origin, date: '2027-01-01', command: 'client', versions: [], lines: [] }
const resultsWith = (changes: Partial<Stored>) =>
  new Map(Object.entries({ streams: stored, clients: { ...stored, ...changes } }))

test('the pages are what `npm run bench -- publish --pages-only` writes', () => {
  const results = resultsIn(join(repositoryRoot, 'bench'))
  for (const [name, text] of pagesOf(results)) expect(readFile(`bench/${name}`)).toBe(text)
  expect(readFile('README.md')).toBe(withHeadlines(readFile('README.md'), results))
})

test('a part is skipped only with the same code, machine and arguments', () => {
  expect(isCurrent(stored, { ...origin, build: 'rebased' }, 'client')).toBe(true)
  expect(isCurrent(stored, { ...origin, code: 'b' }, 'client')).toBe(false)
  expect(isCurrent(stored, { ...origin, machine: 'another' }, 'client')).toBe(false)
  expect(isCurrent(stored, origin, 'client --rounds 1')).toBe(false)
})

test.for([{ code: 'b' }, { machine: 'another' }])('every page warns of a part with %o', changes => {
  const textsOf = (results: Map<string, Stored>) => [
    headlinesOf(results),
    ...pagesOf(results).values(),
  ]
  for (const text of textsOf(resultsWith(changes))) expect(text).toContain('different builds')
  for (const text of textsOf(resultsWith({}))) expect(text).not.toContain('different builds')
})

test("the README shows the fastest other client, a part's caveats, and what is missing", () => {
  const speeds = { klamm: [20], kafkajs: [10], platformatic: [30], confluent: [15] }
  const lines = [lineOf('produce 1 KiB, none: MB/s', 'more', Object.entries(speeds))]
  const text = headlinesOf(resultsWith({ lines, caveats: ['A caveat.'] }))
  expect(text).toContain('producing: MB/s | 20 | Platformatic: **30** |')
  expect(text).toContain('consuming: MB/s | not measured |')
  expect(text).toContain('A caveat.')
})

test.for([
  { klamm: [104, 104], platformatic: [100, 100] },
  { klamm: [150, 90], platformatic: [100, 100] },
])('a tie is not bold: %o', speeds => {
  const lines = [lineOf('produce 1 KiB, none: MB/s', 'more', Object.entries(speeds))]
  expect(headlinesOf(resultsWith({ lines }))).toMatch(/producing: MB\/s \| \d+ \| \w+: 100 \|/)
})

test('all missing prerequisites are named at once', async () => {
  vi.stubEnv('PATH', import.meta.dirname)
  onTestFinished(() => void vi.unstubAllEnvs())
  await expect(prepare(['cc', 'openssl'])).rejects.toThrow(/- a C compiler: .*\n- openssl: /)
})

test('only a change to the product makes another build, and it must be committed', () => {
  const cwd = temporaryDirectory()
  const config = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false']
  const git = (...args: string[]) =>
    execFileSync('git', [...config.flatMap(each => ['-c', each]), ...args], { cwd })
  const commit = (path: string) => {
    writeFileSync(join(cwd, path), '{}')
    git('add', '.')
    git('commit', '-m', path)
    return originOf(cwd)
  }
  git('init', '-q')
  mkdirSync(join(cwd, 'packages'))
  commit('package.json')
  const first = commit('packages/a.ts')
  expect([commit('packages/a.test.ts'), commit('README.md')]).toEqual([first, first])
  expect(commit('packages/b.ts').code).not.toBe(first.code)
  writeFileSync(join(cwd, 'packages/c.ts'), '')
  expect(() => originOf(cwd)).toThrow('uncommitted changes')
})
