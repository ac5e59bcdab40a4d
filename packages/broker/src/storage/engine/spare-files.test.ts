// How many files are kept for reuse, and how much disk space they may use.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { beforeEach, expect, test } from 'vitest'
import { DiskThreads } from './disk-threads.ts'
import { SpareFiles } from './spare-files.ts'

const fileBytes = 200_000
const enough = 20 * fileBytes

let directory = ''
let freeBytes = enough
beforeEach(async () => {
  freeBytes = enough
  directory = temporaryDirectory()
})

const disk = new DiskThreads('memory', silentLogger)
const open = (): SpareFiles => new SpareFiles(directory, disk, () => freeBytes)
const kept = (): readonly string[] => readdirSync(directory).filter(name => name !== 'empty')

/** The directory of an environment that was dropped. */
function dropped(name: string): string {
  const path = join(directory, name)
  mkdirSync(path)
  writeFileSync(join(path, 'data.mdb'), new Uint8Array(fileBytes).fill(7))
  for (const file of ['born', 'lock.mdb']) writeFileSync(join(path, file), '')
  return path
}

/**
 * Returns a `SpareFiles` that has seen the contents of an empty LMDB file, so it can reuse files.
 */
function knowing(): SpareFiles {
  const spares = open()
  mkdirSync(join(directory, 'empty'))
  writeFileSync(join(directory, 'empty', 'data.mdb'), new Uint8Array(8_192).fill(1))
  spares.opened(join(directory, 'empty'))
  return spares
}

test('a reused file starts with the pages of an empty file, and has the spare marker', async () => {
  const spares = knowing()
  expect(await spares.keep(dropped('.dropped-a-1'))).toBe(true)
  expect(spares.take(join(directory, 'b'))).toBe(true)
  expect(readdirSync(join(directory, 'b')).sort()).toEqual(['data.mdb', 'spare'])
  const content = readFileSync(join(directory, 'b', 'data.mdb'))
  expect(content).toHaveLength(fileBytes)
  expect([content[0], content[8_191], content[8_192]]).toEqual([1, 1, 7])
  expect(spares.take(join(directory, 'c'))).toBe(false)
})

test('keeps at most four files, also across a restart, and another once one is reused', async () => {
  const before = open()
  for (const name of ['a', 'b', 'c', 'd']) expect(await before.keep(dropped(name))).toBe(true)
  const spares = knowing()
  expect(await spares.keep(dropped('e'))).toBe(false)
  spares.take(join(directory, 'f'))
  expect(await spares.keep(join(directory, 'e'))).toBe(true)
})

test('when disk space is low, keeps no further files and can remove all spares', async () => {
  const spares = open()
  await spares.keep(dropped('a'))
  await spares.keep(dropped('b'))
  expect(spares.isSpaceLow).toBe(false)
  freeBytes -= 1
  expect(spares.isSpaceLow).toBe(true)
  expect(await spares.keep(dropped('c'))).toBe(false)
  await spares.removeAll()
  expect(kept()).toEqual(['c'])
  expect(spares.isSpaceLow).toBe(false)
})

test('does not reuse a file whose creation was not durable, or that lacks its marker', async () => {
  const spares = open()
  const unborn = dropped('a')
  await rm(join(unborn, 'born'))
  expect(await spares.keep(unborn)).toBe(false)
  await spares.keep(dropped('b'))
  await rm(join(directory, '.spare-1', 'spare'))
  open()
  expect(kept()).toEqual(['a'])
})
