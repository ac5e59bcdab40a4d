import * as fs from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { tryLockExclusive } from '@klamm/base/node'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { sweepTemporaryDirectories, TemporaryDirectory } from './temporary-directory.ts'

let parent = ''

beforeEach(() => {
  parent = temporaryDirectory()
})

afterEach(() => {
  vi.restoreAllMocks()
})

/** Creates a directory like one that a killed cluster leaves behind. */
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

test('a directory is removed only when neither its owner nor a broker holds a lock', async () => {
  abandoned('klamm.killed')
  const owned = await TemporaryDirectory.adopt(abandoned('klamm.active'))
  const broker = tryLockExclusive(join(abandoned('klamm.orphan'), 'broker-1'))
  expect(await sweep()).toEqual(['klamm.active', 'klamm.orphan'])
  broker?.[Symbol.dispose]()
  await owned[Symbol.asyncDispose]()
  expect(await sweep()).toEqual([])
})

test('a directory that is being created, or was disowned, is left alone', async () => {
  fs.mkdirSync(join(parent, 'klamm.making'), { mode: 0o700 })
  await (await TemporaryDirectory.adopt(abandoned('klamm.handed'))).disown()
  expect(await sweep()).toEqual(['klamm.handed', 'klamm.making'])
  expect(fs.readdirSync(join(parent, 'klamm.making'))).toEqual([])
})

test('a sweep skips non-matching names, shared directories and symlink targets', async () => {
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

test.each(['names', 'examined', 'removed'])(
  'a sweep stops when it reaches the "%s" limit',
  async limit => {
    for (const i of [1, 2, 3]) abandoned(`klamm.00000${i}`)
    await sweepTemporaryDirectories(parent, { names: 9, examined: 9, removed: 9, [limit]: 2 })
    expect(fs.readdirSync(parent)).toHaveLength(1)
  },
)

test('sweeping a directory that does not exist is not an error', async () => {
  await expect(sweepTemporaryDirectories(join(parent, 'missing'))).resolves.toBeUndefined()
})
