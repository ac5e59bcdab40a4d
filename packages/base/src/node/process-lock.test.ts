// Tests that only one process at a time can lock a directory, and that a kill frees the lock.

import { once } from 'node:events'
import { readdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { spawn, temporaryDirectory } from '../testing/fixture.ts'
import { lockDirectory } from './process-lock.ts'

const inUse = { name: 'StorageError', code: 'inUse' }

test('a locked directory cannot be locked again, even through a symlink', () => {
  const directory = temporaryDirectory()
  const alias = join(temporaryDirectory(), 'alias')
  symlinkSync(directory, alias)
  const lock = lockDirectory(directory)
  expect(() => lockDirectory(directory)).toThrow(expect.objectContaining(inUse))
  expect(() => lockDirectory(alias)).toThrow(expect.objectContaining(inUse))
  lock[Symbol.dispose]()
  const again = lockDirectory(alias)
  again[Symbol.dispose]()
  again[Symbol.dispose]()
})

test('locks different directories independently and creates missing ones', () => {
  const parent = temporaryDirectory()
  using _first = lockDirectory(join(parent, 'a', 'b'))
  using _second = lockDirectory(join(parent, 'a', 'c'))
  expect(readdirSync(join(parent, 'a')).sort()).toEqual(['b', 'c'])
})

test('the lock is released when its process is killed', async () => {
  const directory = temporaryDirectory()
  const module = new URL('./process-lock.ts', import.meta.url).href
  const program = `
    const { lockDirectory } = await import(${JSON.stringify(module)})
    lockDirectory(${JSON.stringify(directory)})
    process.stdout.write('locked')
    setInterval(() => {}, 1000)`
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  await once(child.stdout, 'data')
  expect(() => lockDirectory(directory)).toThrow(expect.objectContaining(inUse))
  child.kill('SIGKILL')
  await once(child, 'exit')
  const lock = lockDirectory(directory)
  lock[Symbol.dispose]()
})
