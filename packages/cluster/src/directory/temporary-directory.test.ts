import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { tryLockExclusive } from '@klamm/base/node'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { sweepTemporaryDirectories, TemporaryDirectory } from './temporary-directory.ts'

let parent = ''

beforeEach(() => {
  parent = fs.mkdtempSync(join(tmpdir(), 'klamm-sweep-'))
})

afterEach(() => {
  vi.restoreAllMocks()
  fs.rmSync(parent, { recursive: true })
})

/** A directory as a killed cluster leaves it. */
function abandoned(name: string): string {
  const path = join(parent, name)
  fs.mkdirSync(join(path, 'broker-1'), { recursive: true, mode: 0o700 })
  fs.writeFileSync(join(path, '.klamm-temporary'), '')
  return path
}

async function sweep(): Promise<string[]> {
  await sweepTemporaryDirectories(parent)
  return fs.readdirSync(parent).sort()
}

test('a directory is removed only when neither its owner nor a broker holds it', async () => {
  abandoned('klamm.killed')
  const owned = await TemporaryDirectory.adopt(abandoned('klamm.active'))
  const broker = tryLockExclusive(join(abandoned('klamm.orphan'), 'broker-1'))
  expect(await sweep()).toEqual(['klamm.active', 'klamm.orphan'])
  broker?.[Symbol.dispose]()
  await owned[Symbol.asyncDispose]()
  expect(await sweep()).toEqual([])
})

test('a directory that is being created, or was handed over, is left alone', async () => {
  fs.mkdirSync(join(parent, 'klamm.making'), { mode: 0o700 })
  await (await TemporaryDirectory.adopt(abandoned('klamm.handed'))).disown()
  expect(await sweep()).toEqual(['klamm.handed', 'klamm.making'])
  expect(fs.readdirSync(join(parent, 'klamm.making'))).toEqual([])
})

test('other names, shared directories and the targets of links are left alone', async () => {
  const kept = abandoned('klamm-backup')
  fs.symlinkSync(kept, join(parent, 'klamm.linked'))
  fs.symlinkSync(kept, join(abandoned('klamm.killed'), 'broker-2'))
  fs.chmodSync(abandoned('klamm.shared'), 0o777)
  expect(await sweep()).toEqual(['klamm-backup', 'klamm.linked', 'klamm.shared'])
  expect(fs.readdirSync(kept).sort()).toEqual(['.klamm-temporary', 'broker-1'])
})

test('the directory of another user is left alone', async () => {
  const { uid } = fs.statSync(abandoned('klamm.killed'))
  vi.spyOn(process, 'geteuid').mockReturnValue(uid + 1)
  expect(await sweep()).toEqual(['klamm.killed'])
})

test.each(['names', 'examined', 'removed'])('a sweep stops at its limit of %s', async limit => {
  for (const i of [1, 2, 3]) abandoned(`klamm.00000${i}`)
  await sweepTemporaryDirectories(parent, { names: 9, examined: 9, removed: 9, [limit]: 2 })
  expect(fs.readdirSync(parent)).toHaveLength(1)
})

test('a temporary directory that does not exist is no error', async () => {
  await expect(sweepTemporaryDirectories(join(parent, 'missing'))).resolves.toBeUndefined()
})
