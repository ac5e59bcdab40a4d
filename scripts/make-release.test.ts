// Tests `npm run release` in a small repository, whose build and recording are stand-ins.

import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryDirectory } from '../packages/base/src/testing/fixture.ts'
import { makeRelease, setVersion, versionMention } from './make-release.ts'
import { manifestIn } from './package/entries.ts'
import { filesBelow, readFile } from './repository.ts'

const recorder = `const { mkdirSync, readFileSync, writeFileSync } = await import('node:fs')
  const folder = 'test/compatibility/releases/' + process.argv[2]
  mkdirSync(folder, { recursive: true })
  writeFileSync(folder + '/contents.json', readFileSync('dist/version'))`
const builder = `const { mkdirSync, readFileSync, writeFileSync } = await import('node:fs')
  mkdirSync('dist')
  writeFileSync('dist/version', JSON.parse(readFileSync('package.json', 'utf8')).version)`
const page = (version: string): string =>
  [`klamm-${version}.tgz`, `images/klamm:${version}`, 'Brokers before 1.9.0'].join('\n')

function repository(changes: Readonly<Record<string, string>> = {}) {
  const root = temporaryDirectory()
  const files = {
    '.gitignore': 'dist',
    'package.json': '{ "version": "1.9.0", "type": "module" }',
    'README.md': page('1.9.0'),
    'CHANGELOG.md': '## 1.10.0 (unreleased)',
    'scripts/build.ts': builder,
    'test/long/main.ts': '',
    'test/compatibility/main.ts': recorder,
    ...changes,
  }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim()
  git('init', '--quiet')
  git('config', 'user.name', 'test')
  git('config', 'user.email', 'test@example.com')
  for (const kind of ['commit', 'tag']) git('config', `${kind}.gpgSign`, 'false')
  git('add', '.')
  git('commit', '--message', 'Begin')
  const state = () => [git('log', '--format=%s'), git('tag'), git('status', '--porcelain')]
  return { root, git, state }
}

test('a release is built and recorded with its version, and then committed and tagged', () => {
  const { root, git, state } = repository()
  makeRelease(root, '1.10.0')
  expect(state()).toEqual(['Release 1.10.0\nBegin', 'v1.10.0', ''])
  expect(git('show', 'v1.10.0:test/compatibility/releases/1.10.0/contents.json')).toBe('1.10.0')
  expect(git('show', 'v1.10.0:README.md')).toBe(page('1.10.0'))
  expect(git('show', 'v1.10.0:CHANGELOG.md')).toBe('## 1.10.0 (v1.10.0)')
  expect(() => makeRelease(root, '1.10.0')).toThrow('already released')
})

test.each([
  ['v1.10.0', 'must be three numbers'],
  ['1.10', 'must be three numbers'],
  ['1.010.0', 'must be three numbers'],
  ['1.8.0', 'must be 1.9.0 or higher'],
  ['1.11.0', "the heading '## 1.11.0 (unreleased)'"],
])('the version %s is rejected, and nothing changes', (version, message) => {
  const { root, state } = repository()
  expect(() => makeRelease(root, version)).toThrow(message)
  expect(state()).toEqual(['Begin', '', ''])
})

test.each(['README.md', 'new.txt'])('an uncommitted %s stops the release, and is kept', name => {
  const { root } = repository()
  writeFileSync(join(root, name), 'mine')
  expect(() => makeRelease(root, '1.10.0')).toThrow(name)
  expect(readFileSync(join(root, name), 'utf8')).toBe('mine')
})

test('a step that fails leaves no change, commit or tag', () => {
  const { root, state } = repository({
    'test/compatibility/main.ts': `${recorder}\nprocess.exit(1)`,
  })
  expect(() => makeRelease(root, '1.10.0')).toThrow('test/compatibility/main.ts')
  expect(state()).toEqual(['Begin', '', ''])
})

test('a failure in the full tier stops the release', () => {
  const { root, state } = repository({ 'test/long/main.ts': 'process.exit(1)' })
  expect(() => makeRelease(root, '1.10.0')).toThrow('test/long/main.ts --full')
  expect(state()).toEqual(['Begin', '', ''])
})

test('work during the tests stops the release, and is kept', () => {
  const work = 'git commit -q --allow-empty -m Mine && echo mine > README.md'
  const { root, git, state } = repository({
    'test/long/main.ts': `(await import('node:child_process')).execSync('${work}')`,
  })
  expect(() => makeRelease(root, '1.10.0')).toThrow('the checkout changed')
  expect(state()).toEqual(['Mine\nBegin', '', ''])
  expect(git('show', 'stash:README.md')).toBe('mine')
})

test('setting the version commits nothing', () => {
  const { root, state } = repository()
  setVersion(root, '2.0.0')
  expect(state()).toEqual(['Begin', '', 'M README.md\n M package.json'])
})

test('only the top manifest has a version, and every mention agrees with it', () => {
  const manifests = filesBelow(['.'], ['package.json'])
  expect(manifests.filter(path => 'version' in manifestIn(dirname(path)))).toEqual(['package.json'])
  const files = [...manifests, ...filesBelow(['.'], ['.md', '.yaml', 'Dockerfile'])]
  const mentions = files.flatMap(path =>
    [...readFile(path).matchAll(versionMention)].map(([version]) => ({ path, version })),
  )
  expect(mentions.length).toBeGreaterThan(5)
  expect(mentions.filter(({ version }) => version !== manifestIn('.').version)).toEqual([])
})
