import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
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

test.each([
  ['a folder', (path: string) => mkdirSync(join(path, 'site'))],
  ['a dotfile', (path: string) => writeFileSync(join(path, '.profile'), '')],
])("a directory with %s that is not Klamm's has only Klamm's folders closed", (_name, add) => {
  const directory = temporaryDirectory()
  add(directory)
  const own = ['segment-0000000001', 'raft', 'raft-1', 'meta', 'meta-copy', 'index', 'jobs-1b']
  own.push('schedule-1', '.spare-1', '.dropped-index-1', '.damaged', '.replaced', '.replacing')
  for (const name of own) mkdirSync(join(directory, name))
  const names = ['.', ...readdirSync(directory)]
  for (const name of names) chmodSync(join(directory, name), 0o755)
  keepPrivate(directory)
  const closed = names.filter(name => (statSync(join(directory, name)).mode & 0o777) === 0o750)
  expect(closed.sort()).toEqual(own.sort())
})
