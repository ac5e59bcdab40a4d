import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test, vi } from 'vitest'
import { sequenceKey } from '../segments/segments.ts'
import { writeDatabase } from './lmdb-environment.ts'
import { loadParts } from './load-parts.ts'
import { pageCache } from './page-cache.ts'
import { ReadableFile } from './readable-file.ts'
import { TreeReader } from './tree-reader.ts'

test('a disk that shortens advice to 128 KiB is asked for every page of a value', t => {
  t.skip(pageCache() === undefined, 'this system takes no advice')
  const path = join(temporaryDirectory(), 'segment')
  const part = { key: sequenceKey(0), from: 7, length: 900_000 }
  writeDatabase(path, [[{ key: part.key, value: new Uint8Array(1_000_000) }]])
  const pageOf = (position: number) => Math.floor(position / 4_096)
  const requested = new Set<number>()
  const advice = vi.spyOn(pageCache()!, 'willNeed').mockImplementation((_, position, length) => {
    const last = Math.min(pageOf(position + length - 1), pageOf(position) + 31)
    for (let page = pageOf(position); page <= last; page++) requested.add(page)
  })
  onTestFinished(() => advice.mockRestore())
  using file = new ReadableFile(join(path, 'data.mdb'))
  loadParts(file, [part])
  const { start, end } = new TreeReader(file, {}).locate(part)!
  const pages = Array.from({ length: pageOf(end - 1) - pageOf(start) + 1 }, (_, i) => {
    return pageOf(start) + i
  })
  expect(pages.length).toBeGreaterThan(200)
  expect(pages.filter(page => !requested.has(page))).toEqual([])
})
