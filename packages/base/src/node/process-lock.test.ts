// Tests that only one process at a time can lock a directory, and that a kill frees the lock.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { lockDirectory } from './process-lock.ts'

const directories: string[] = []
afterEach(() => {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true })
})

const inUse = { name: 'StorageError', code: 'inUse' }

test('a locked directory cannot be locked again, even through a symlink', async () => {
  const directory = temporary()
  const alias = join(temporary(), 'alias')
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
  const parent = temporary()
  await using first = await lockDirectory(join(parent, 'a', 'b'))
  await using second = await lockDirectory(join(parent, 'a', 'c'))
  expect(first.directory).not.toBe(second.directory)
})

test('the lock is released when its process is killed', async () => {
  const directory = temporary()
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

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'klamm-'))
  directories.push(directory)
  return directory
}
