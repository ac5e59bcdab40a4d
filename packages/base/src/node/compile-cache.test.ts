import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { temporaryDirectory } from '../testing/fixture.ts'

const source = new URL('compile-cache.ts', import.meta.url).href
const name = `klamm-code-${process.getuid?.()}`
let directory: string

beforeEach(() => {
  directory = temporaryDirectory()
})

test('stores the compile cache in a per-user temporary directory', () => {
  expect(place()).toContain(join(directory, name))
  expect(place()).toContain(join(directory, name))
})

test('does not use a directory that is world-writable or is a symlink', () => {
  mkdirSync(join(directory, name))
  chmodSync(join(directory, name), 0o777)
  expect(place()).toBe('none')
  rmSync(join(directory, name), { recursive: true })
  symlinkSync(directory, join(directory, name))
  expect(place()).toBe('none')
})

test('uses the directory in NODE_COMPILE_CACHE if it is set', () => {
  expect(place({ NODE_COMPILE_CACHE: join(directory, 'named') })).toContain('named')
})

test('disables the cache if the temporary directory does not exist', () => {
  expect(place({ TMPDIR: join(directory, 'missing') })).toBe('none')
})

function place(more: NodeJS.ProcessEnv = {}): string {
  const { NODE_COMPILE_CACHE: _, ...others } = process.env
  const program = `const { openCompileCache } = await import('${source}')
    openCompileCache()
    const { getCompileCacheDir } = await import('node:module')
    console.log(getCompileCacheDir() ?? 'none')`
  const env = { ...others, TMPDIR: directory, ...more }
  const args = ['--input-type=module', '--eval', program]
  return execFileSync(process.execPath, args, { env, encoding: 'utf8' }).trim()
}
