import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { temporaryDirectory } from '../testing/fixture.ts'
import { renameFile, syncFile } from './durable-files.ts'

let directory = ''
let file = ''

beforeEach(() => {
  directory = temporaryDirectory()
  file = join(directory, 'a')
  fs.writeFileSync(file, 'text')
})

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

test('on Windows, a file is flushed through a descriptor for writing, and a directory is not', () => {
  // Fails for a descriptor that is only for reading, as Windows does.
  const flush = vi.spyOn(fs, 'fsyncSync').mockImplementation(fd => fs.ftruncateSync(fd, 4))
  syncBuiltinESMExports()
  syncFile(file, 'win32')
  syncFile(directory, 'win32')
  expect(flush).toHaveBeenCalledOnce()
  expect(() => syncFile(join(directory, 'missing'), 'win32')).toThrow('ENOENT')
})

function refuseRenames(count: number, code: string) {
  const rename = vi.spyOn(fs, 'renameSync')
  for (let i = 0; i < count; i++) {
    rename.mockImplementationOnce(() => {
      throw Object.assign(new Error(code), { code })
    })
  }
  vi.spyOn(Atomics, 'wait').mockReturnValue('timed-out')
  syncBuiltinESMExports()
}

test('on Windows, a rename waits for a program that has the file open', () => {
  refuseRenames(3, 'EPERM')
  renameFile(file, join(directory, 'b'), 'win32')
  expect(fs.readdirSync(directory)).toEqual(['b'])
})

test.each([
  [100, 'EBUSY', 'win32'],
  [1, 'EIO', 'win32'],
  [1, 'EPERM', 'linux'],
] as const)('a rename fails after %i × %s on %s', (count, code, platform) => {
  refuseRenames(count, code)
  expect(() => renameFile(file, join(directory, 'b'), platform)).toThrow(code)
})
