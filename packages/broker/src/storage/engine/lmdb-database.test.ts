import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test } from 'vitest'
import { close, open, transact } from './lmdb-database.ts'
import { LmdbPages } from './lmdb-pages.ts'

test.each([
  ['darwin', 'flushed', [1]],
  ['darwin', 'unflushed', []],
  ['linux', 'flushed', []],
] as const)('on %s, a %s commit is followed by flushes of %j entries', (platform, use, flushes) => {
  const path = temporaryDirectory()
  const database = open({ path, use }, platform)
  onTestFinished(() => {
    close(database)
  })
  const native = Reflect.get(database, 'env')
  const sync = native.sync.bind(native)
  const entriesInMetaPage: unknown[] = []
  const recorded = () => {
    using pages = new LmdbPages(join(path, 'data.mdb'))
    entriesInMetaPage.push(pages.metas[0]?.tree.entryCount)
    sync()
  }
  Object.defineProperty(native, 'sync', { value: recorded, configurable: true })
  transact(database, () => database.putSync(Uint8Array.of(1), Uint8Array.of(2)))
  expect(entriesInMetaPage).toEqual(flushes)
})
