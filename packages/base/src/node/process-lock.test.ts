// Tests that only one process at a time can lock a directory, and that a kill frees the lock.

import { once } from 'node:events'
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { spawn, temporaryDirectory } from '../testing/fixture.ts'
import { lockDirectory } from './process-lock.ts'

const inUse = { name: 'StorageError', code: 'inUse' }

test('a locked directory cannot be locked again, even through a symlink', async () => {
  const directory = temporaryDirectory()
  const alias = join(temporaryDirectory(), 'alias')
  symlinkSync(directory, alias)
  const lock = await lockDirectory(directory)
  await expect(lockDirectory(directory)).rejects.toMatchObject(inUse)
  await expect(lockDirectory(alias)).rejects.toMatchObject(inUse)
  await lock[Symbol.asyncDispose]()
  const again = await lockDirectory(alias)
  await again[Symbol.asyncDispose]()
  await again[Symbol.asyncDispose]()
})

test('locks different directories independently and creates missing ones', async () => {
  const parent = temporaryDirectory()
  await using first = await lockDirectory(join(parent, 'a', 'b'))
  await using second = await lockDirectory(join(parent, 'a', 'c'))
  expect(first.directory).not.toBe(second.directory)
})

test('the lock is released when its process is killed', async () => {
  const directory = temporaryDirectory()
  const module = new URL('./process-lock.ts', import.meta.url).href
  const program = `
    const { lockDirectory } = await import(${JSON.stringify(module)})
    await lockDirectory(${JSON.stringify(directory)})
    process.stdout.write('locked')
    setInterval(() => {}, 1000)`
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  await once(child.stdout, 'data')
  await expect(lockDirectory(directory)).rejects.toMatchObject(inUse)
  child.kill('SIGKILL')
  await once(child, 'exit')
  const lock = await lockDirectory(directory)
  await lock[Symbol.asyncDispose]()
})
