// How many files are kept, and how much room they may take.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { SpareFiles } from './spare-files.ts'

const fileBytes = 200_000
const enough = 20 * fileBytes

let directory = ''
let freeBytes = enough
beforeEach(async () => {
  freeBytes = enough
  directory = await mkdtemp(join(tmpdir(), 'klamm-spare-'))
})
afterEach(() => rm(directory, { recursive: true }))

const open = (): SpareFiles => new SpareFiles(directory, () => freeBytes)
const kept = (): readonly string[] => readdirSync(directory).filter(name => name !== 'empty')

/** The directory of an environment that was dropped. */
function dropped(name: string): string {
  const path = join(directory, name)
  mkdirSync(path)
  writeFileSync(join(path, 'data.mdb'), new Uint8Array(fileBytes).fill(7))
  for (const file of ['born', 'lock.mdb']) writeFileSync(join(path, file), '')
  return path
}

/** Has seen what an empty file looks like. */
function knowing(): SpareFiles {
  const spares = open()
  mkdirSync(join(directory, 'empty'))
  writeFileSync(join(directory, 'empty', 'data.mdb'), new Uint8Array(8_192).fill(1))
  spares.opened(join(directory, 'empty'))
  return spares
}

test('a file that is used again begins as an empty one does, and has its mark', async () => {
  const spares = knowing()
  expect(await spares.keep(dropped('.dropped-a-1'))).toBe(true)
  expect(spares.take(join(directory, 'b'))).toBe(true)
  expect(readdirSync(join(directory, 'b')).sort()).toEqual(['data.mdb', 'spare'])
  const content = readFileSync(join(directory, 'b', 'data.mdb'))
  expect(content).toHaveLength(fileBytes)
  expect([content[0], content[8_191], content[8_192]]).toEqual([1, 1, 7])
  expect(spares.take(join(directory, 'c'))).toBe(false)
})

test('four are kept, also over a restart, and another when one is used', async () => {
  const before = open()
  for (const name of ['a', 'b', 'c', 'd']) expect(await before.keep(dropped(name))).toBe(true)
  const spares = knowing()
  expect(await spares.keep(dropped('e'))).toBe(false)
  spares.take(join(directory, 'f'))
  expect(await spares.keep(join(directory, 'e'))).toBe(true)
})

test('they go when the disk has other use for their room', async () => {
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

test('what was never known to be whole, or lacks a part, is of no use', async () => {
  const spares = open()
  const unborn = dropped('a')
  await rm(join(unborn, 'born'))
  expect(await spares.keep(unborn)).toBe(false)
  await spares.keep(dropped('b'))
  await rm(join(directory, '.spare-1', 'spare'))
  open()
  expect(kept()).toEqual(['a'])
})
