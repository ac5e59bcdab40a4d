import { chmodSync, mkdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { keepPrivate } from './private-directory.ts'

test.each([
  ['keeps only its group', 0o775, 0o770, 0o755],
  ['for all users has its folders closed', 0o1777, 0o1777, 0o750],
])('an open directory with data %s', (_name, before, after, folderAfter) => {
  const directory = join(temporaryDirectory(), 'data')
  const folder = join(directory, 'meta')
  mkdirSync(folder, { recursive: true })
  chmodSync(folder, 0o755)
  chmodSync(directory, before)
  keepPrivate(directory)
  const modes = [directory, folder].map(path => statSync(path).mode & 0o7777)
  expect(modes).toEqual([after, folderAfter])
})
