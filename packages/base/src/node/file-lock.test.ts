import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { tryLockExclusive } from './file-lock.ts'

test('the warning of older Node.js versions about SQLite is dropped, and no other', () => {
  const directory = mkdtempSync(join(tmpdir(), 'klamm-file-lock-'))
  onTestFinished(() => {
    vi.restoreAllMocks()
    rmSync(directory, { recursive: true })
  })
  const sqlite = process.getBuiltinModule('node:sqlite')
  const warning = 'SQLite is an experimental feature and might change at any time'
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  vi.spyOn(process, 'getBuiltinModule').mockImplementation(() => {
    process.emitWarning(warning, 'ExperimentalWarning')
    return sqlite
  })
  using lock = tryLockExclusive(directory)
  expect(lock).toBeDefined()
  process.emitWarning('another warning')
  expect(emitWarning.mock.calls).toEqual([['another warning']])
})
