import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { temporaryDirectory } from '../testing/fixture.ts'
import { replaceFile } from './replace-file.ts'

test('the content is flushed before the rename, and the directory after it', () => {
  const directory = temporaryDirectory()
  const path = join(directory, 'state.json')
  replaceFile(path, 'old')
  const flushed: string[] = []
  const spy = vi.spyOn(fs, 'fsyncSync').mockImplementation(descriptor => {
    const kind = fs.fstatSync(descriptor).isDirectory() ? 'directory' : 'file'
    flushed.push(`${kind} while it reads ${fs.readFileSync(path, 'utf8')}`)
  })
  onTestFinished(() => {
    spy.mockRestore()
    syncBuiltinESMExports()
  })
  syncBuiltinESMExports()
  replaceFile(path, 'new')
  expect(flushed).toEqual(['file while it reads old', 'directory while it reads new'])
  expect(fs.readdirSync(directory)).toEqual(['state.json'])
})
