import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { learningRuns } from './compiled-code.ts'

const sources = fileURLToPath(new URL('.', import.meta.url))
let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'klamm-compiled-'))
  file('main.cjs', `require('${sources}compiled-code.ts').start(require.resolve('./body.cjs'))`)
  file('body.cjs', "console.log(require('./beside.cjs').sum(2))")
  file('beside.cjs', 'exports.sum = n => n + 1')
})

afterEach(() => rmSync(directory, { recursive: true }))

test('the next start has what this one compiled', () => {
  expect(run()).toBe('3')
  const kept = keptFiles()
  expect(kept).toHaveLength(1)
  expect(run()).toBe('3')
  expect(keptFiles()).toEqual(kept)
})

test('a program that has changed is compiled anew, though it is as long', () => {
  run()
  const kept = keptFiles()
  file('beside.cjs', 'exports.sum = n => n + 5')
  expect(run()).toBe('7')
  expect(keptFiles()).not.toEqual(kept)
})

test('what is damaged is not run', () => {
  run()
  const [{ path } = { path: '' }] = keptFiles()
  const bytes = readFileSync(path)
  for (let at = 100; at < bytes.length; at += 100) bytes[at] = ~(bytes[at] ?? 0)
  writeFileSync(path, bytes)
  expect(run()).toBe('3')
  expect(readFileSync(path)).not.toEqual(bytes)
})

test('programs that change how V8 collects memory find theirs again', () => {
  file('body.cjs', `require('${sources}collector.ts').collectAfterStart(); console.log('done')`)
  expect(run()).toBe('done')
  const kept = keptFiles()
  expect(run()).toBe('done')
  expect(keptFiles()).toEqual(kept)
})

test('each command has its own', () => {
  run('broker')
  run('topic')
  run('--version')
  expect(keptFiles()).toHaveLength(3)
})

test('a program that ended early leaves room for some that run', () => {
  const keep = (isWhole: boolean): void =>
    file(
      'main.cjs',
      `const { CompiledFiles } = require('${sources}compiled-code.ts')
      const files = new CompiledFiles('${directory}/cache/klamm/own')
      files.load(require.resolve('./body.cjs'))
      files.keep(${isWhole})`,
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

test('of programs that start together the one is kept that has needed more', () => {
  file(
    'main.cjs',
    `const { CompiledFiles } = require('${sources}compiled-code.ts')
    const { execFileSync } = require('node:child_process')
    const place = '${directory}/cache/klamm/own'
    const files = new CompiledFiles(place)
    const { sum } = files.load(require.resolve('./beside.cjs'))
    if (process.argv[2] === 'more') sum(1)
    else execFileSync(process.execPath, [__filename, 'more'], { stdio: 'inherit' })
    files.keep(true)
    console.log(require('node:fs').statSync(place).size)`,
  )
  const [ofMore, afterLess] = run('less').split('\n')
  expect(afterLess).toBe(ofMore)
})

test('a file may be of any size', () => {
  file('beside.cjs', `${' '.repeat(3_000_000)}exports.sum = n => n + 2`)
  expect(run()).toBe('4')
})

test('a file that failed is tried again', () => {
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

test('what Node loads afterwards is there once, too', () => {
  file(
    'body.cjs',
    `require('./beside.cjs').sum = () => 9
    console.log(require('node:module').createRequire(__filename)('./beside.cjs').sum())`,
  )
  expect(run()).toBe('9')
})

test('what Node has loaded is there once', () => {
  file(
    'main.cjs',
    `require('./beside.cjs').sum = () => 9; ${readFileSync(join(directory, 'main.cjs'))}`,
  )
  expect(run()).toBe('9')
})

test('nothing is kept when Node is to keep nothing', () => {
  expect(run('broker', { NODE_DISABLE_COMPILE_CACHE: '1' })).toBe('3')
  expect(keptFiles()).toEqual([])
})

function file(name: string, content: string): void {
  writeFileSync(join(directory, name), content)
}

function run(command = 'broker', more: NodeJS.ProcessEnv = {}): string {
  const env = { ...process.env, NODE_COMPILE_CACHE: join(directory, 'cache'), ...more }
  const args = [join(directory, 'main.cjs'), command]
  return execFileSync(process.execPath, args, { env, encoding: 'utf8' }).trim()
}

/** Files are written anew, never changed: so another number means another content. */
function keptFiles(): readonly { readonly path: string; readonly inode: number }[] {
  const cache = join(directory, 'cache')
  const paths = readdirSync(directory).includes('cache')
    ? readdirSync(cache, { recursive: true, encoding: 'utf8' })
    : []
  return paths
    .filter(path => /klamm\/[^/]+$/.test(path))
    .map(path => join(cache, path))
    .map(path => ({ path, inode: statSync(path).ino }))
}
