import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { temporaryDirectory } from '../testing/fixture.ts'
import { learningRuns } from './compiled-code.ts'

const sources = fileURLToPath(new URL('.', import.meta.url))
/** Shared, so that Node strips the types of the source only once. Klamm's files are removed. */
const cache = temporaryDirectory()
let directory: string

beforeEach(() => {
  directory = temporaryDirectory()
  file('main.cjs', `require('${sources}compiled-code.ts').start(require.resolve('./body.cjs'))`)
  file('body.cjs', "console.log(require('./beside.cjs').sum(2))")
  file('beside.cjs', 'exports.sum = n => n + 1')
})

afterEach(() => {
  for (const { path } of keptFiles()) rmSync(path)
})

test('a second run reuses the code cache of the first', () => {
  expect(run()).toBe('3')
  const kept = keptFiles()
  expect(kept).toHaveLength(1)
  expect(run()).toBe('3')
  expect(keptFiles()).toEqual(kept)
})

test('recompiles a changed file even if its length is the same', () => {
  run()
  const kept = keptFiles()
  file('beside.cjs', 'exports.sum = n => n + 5')
  expect(run()).toBe('7')
  expect(keptFiles()).not.toEqual(kept)
})

test('ignores and replaces a corrupt cache file', () => {
  run()
  const [{ path } = { path: '' }] = keptFiles()
  const bytes = readFileSync(path)
  for (let at = 100; at < bytes.length; at += 100) bytes[at] = ~(bytes[at] ?? 0)
  writeFileSync(path, bytes)
  expect(run()).toBe('3')
  expect(readFileSync(path)).not.toEqual(bytes)
})

test('a program that changes V8’s garbage collection flags still reuses its cache', () => {
  file('body.cjs', `require('${sources}own-process.ts').configureOwnProcess(); console.log('done')`)
  expect(run()).toBe('done')
  const kept = keptFiles()
  expect(run()).toBe('done')
  expect(keptFiles()).toEqual(kept)
})

test('each command has its own cache file', () => {
  run('broker')
  run('topic')
  run('--version')
  expect(keptFiles()).toHaveLength(3)
})

test('a limited number of full runs replace the cache of a run that exited early', () => {
  const keep = (isWhole: boolean): void =>
    file(
      'main.cjs',
      `const { CompiledFiles } = require('${sources}compiled-code.ts')
      const files = new CompiledFiles('${cache}/klamm/own')
      files.load(require.resolve('./body.cjs'))
      files.saveCache(${isWhole})`,
    )
  keep(false)
  run()
  const early = keptFiles()
  run()
  expect(keptFiles()).toEqual(early)
  keep(true)
  run()
  expect(keptFiles()).not.toEqual(early)
  for (let runs = 1; runs < learningRuns; runs++) {
    const before = keptFiles()
    run()
    expect(keptFiles()).not.toEqual(before)
  }
  const whole = keptFiles()
  run()
  keep(false)
  run()
  expect(keptFiles()).toEqual(whole)
})

test('of two concurrent runs, the one that compiled more code provides the cache', () => {
  file(
    'main.cjs',
    `const { CompiledFiles } = require('${sources}compiled-code.ts')
    const { execFileSync } = require('node:child_process')
    const place = '${cache}/klamm/own'
    const files = new CompiledFiles(place)
    const { sum } = files.load(require.resolve('./beside.cjs'))
    if (process.argv[2] === 'more') sum(1)
    else execFileSync(process.execPath, [__filename, 'more'], { stdio: 'inherit' })
    files.saveCache(true)
    console.log(require('node:fs').statSync(place).size)`,
  )
  const [ofMore, afterLess] = run('less').split('\n')
  expect(afterLess).toBe(ofMore)
})

test('loads a source file of several megabytes', () => {
  file('beside.cjs', `${' '.repeat(3_000_000)}exports.sum = n => n + 2`)
  expect(run()).toBe('4')
})

test('a module that threw while loading is evaluated again by the next require()', () => {
  file(
    'fails.cjs',
    "exports.count = globalThis.count = (globalThis.count ?? 0) + 1; if (count < 2) throw 'no'",
  )
  file(
    'body.cjs',
    "try { require('./fails.cjs') } catch {} console.log(require('./fails.cjs').count)",
  )
  expect(run()).toBe('2')
})

test('Node’s require() reuses a module that the caching loader has loaded', () => {
  file(
    'body.cjs',
    `require('./beside.cjs').sum = () => 9
    console.log(require('node:module').createRequire(__filename)('./beside.cjs').sum())`,
  )
  expect(run()).toBe('9')
})

test('the caching loader reuses a module that Node has already loaded', () => {
  file(
    'main.cjs',
    `require('./beside.cjs').sum = () => 9; ${readFileSync(join(directory, 'main.cjs'))}`,
  )
  expect(run()).toBe('9')
})

test('writes no cache if NODE_DISABLE_COMPILE_CACHE is set', () => {
  expect(run('broker', { NODE_DISABLE_COMPILE_CACHE: '1' })).toBe('3')
  expect(keptFiles()).toEqual([])
})

function file(name: string, content: string): void {
  writeFileSync(join(directory, name), content)
}

function run(command = 'broker', more: NodeJS.ProcessEnv = {}): string {
  const env = { ...process.env, NODE_COMPILE_CACHE: cache, ...more }
  const args = [join(directory, 'main.cjs'), command]
  return execFileSync(process.execPath, args, { env, encoding: 'utf8' }).trim()
}

/** Cache files are replaced and never modified, so a new inode number shows a rewrite. */
function keptFiles(): readonly { readonly path: string; readonly inode: number }[] {
  return readdirSync(cache, { recursive: true, encoding: 'utf8' })
    .filter(path => /klamm\/[^/]+$/.test(path))
    .map(path => join(cache, path))
    .map(path => ({ path, inode: statSync(path).ino }))
}
