// Reads that fail with EIO: a bad block is damage, and a volume that is away is not.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test, vi } from 'vitest'
import { eio, failReads } from '../testing/failing-reads.ts'
import { openLmdbEngine } from './lmdb-engine.ts'

const key = Uint8Array.of(1)

/** An engine whose store `a` has one large value, which begins at `valueAt` in `file`. */
async function stored() {
  const directory = temporaryDirectory()
  const engine = openLmdbEngine({ directory, durability: 'memory' })
  onTestFinished(async () => {
    await engine.close()
  })
  const environment = engine.open('a', { appendOnly: true })
  const value = new Uint8Array(10_000).fill(7)
  await environment.commit([{ key, value }])
  const file = join(directory, 'a', 'data.mdb')
  return { engine, environment, value, file, valueAt: fs.readFileSync(file).indexOf(value) }
}

test('one failed read is repeated', async () => {
  const { environment, value, file, valueAt } = await stored()
  const failures = failReads(file, valueAt, 1)
  expect(environment.get(key)).toEqual(value)
  expect(failures.count).toBe(1)
})

test('a block that stays unreadable is corrupt only if the volume accepts a write', async () => {
  const { environment, file, valueAt } = await stored()
  const names = fs.readdirSync(join(file, '..'))
  failReads(file, valueAt)
  expect(() => environment.get(key)).toThrow(expect.objectContaining({ code: 'corrupt' }))
  expect(fs.readdirSync(join(file, '..'))).toEqual(names)
  vi.spyOn(fs, 'writeFileSync').mockImplementation(eio)
  syncBuiltinESMExports()
  expect(() => environment.get(key)).toThrow(expect.objectContaining({ code: 'io' }))
})

test('a file with an unreadable header counts with its whole size', async () => {
  const { engine, file } = await stored()
  failReads(file, 0)
  expect(engine.usage().usedBytes).toBe(fs.statSync(file).blocks * 512)
})
