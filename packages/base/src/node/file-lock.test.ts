import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { temporaryDirectory } from '../testing/fixture.ts'
import { tryLockExclusive, tryLockShared } from './file-lock.ts'

let directory = ''

beforeEach(() => {
  directory = temporaryDirectory()
})

test('a lock also excludes its own thread, even after other code has read the file', () => {
  const lock = tryLockExclusive(directory)
  readFileSync(join(directory, '.klamm.lock'))
  expect([tryLockExclusive(directory), tryLockShared(directory)]).toEqual([undefined, undefined])
  lock?.[Symbol.dispose]()
  using again = tryLockExclusive(directory)
  expect(again).toBeDefined()
  // The new lock may have the same descriptor number.
  lock?.[Symbol.dispose]()
  expect(tryLockExclusive(directory)).toBeUndefined()
})

test('readers share the lock, and create no file', () => {
  using _early = tryLockShared(directory)
  expect(readdirSync(directory)).toEqual([])
  tryLockExclusive(directory)?.[Symbol.dispose]()
  using first = tryLockShared(directory)
  using second = tryLockShared(directory)
  expect([first, second]).not.toContain(undefined)
  expect(tryLockExclusive(directory)).toBeUndefined()
})

test('throws an error with the path if the lock file cannot be opened', () => {
  mkdirSync(join(directory, '.klamm.lock'))
  expect(() => tryLockExclusive(directory)).toThrow(/cannot lock .*\.klamm\.lock \(EISDIR\)/)
})
