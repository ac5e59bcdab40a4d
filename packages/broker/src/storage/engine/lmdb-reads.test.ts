// Tests reads that do not wait, and loads, on real files. The tests evict only their own files.

import fs, { closeSync, existsSync, fsyncSync, openSync, readdirSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { BufferOwner, concatBytes, seededRandom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { loadGlibc } from '@klamm/base/glibc'
import { TestClock } from '@klamm/base/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openSegmentStore } from '../segments/segment-store.ts'
import { sequenceKey } from '../segments/segments.ts'
import { makeBatch } from '../testing/batches.ts'
import { openLmdbEngine } from './lmdb-engine.ts'
import { pageCache } from './page-cache.ts'
import { ReadableFile } from './readable-file.ts'
import { TreeReader } from './tree-reader.ts'

const fadvise = loadGlibc()?.func('int posix_fadvise(int, long, long, int)')
/** POSIX_FADV_DONTNEED */
const dontNeed = 4
const cannotTell = 'this system does not tell what its page cache has'

function withFile<T>(path: string, use: (descriptor: number) => T): T {
  const descriptor = openSync(path, 'r+')
  try {
    return use(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

function evict(directory: string): void {
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('data.mdb')) continue
    withFile(join(directory, name), descriptor => {
      fsyncSync(descriptor)
      fadvise?.(descriptor, 0, 0, dontNeed)
    })
  }
}

/** What the kernel says of an evicted file below `parent`. */
function answerIn(parent?: string) {
  const directory = temporaryDirectory(parent)
  const path = join(directory, 'data.mdb')
  writeFileSync(path, new Uint8Array(1 << 20))
  evict(directory)
  const target = new Uint8Array(1 << 20)
  return withFile(path, descriptor => pageCache()?.read(descriptor, 0, target) ?? 'unknown')
}

/** An engine with one closed segment, and parts of its values. */
async function filled(parent?: string) {
  const directory = temporaryDirectory(parent)
  const engine = openLmdbEngine({ directory, durability: 'fsync' })
  onTestFinished(() => engine.close())
  const store = engine.open('segment', { appendOnly: true })
  const random = seededRandom('parts')
  const values = Array.from({ length: 200 }, () => random.bytes(random.pick([50, 3_000, 20_000])))
  await store.commit(values.map((value, i) => ({ key: sequenceKey(i), value })))
  await store.close()
  const parts = values.map(({ length }, i) => {
    return { name: 'segment', key: sequenceKey(i), from: 7, length: length - 9 }
  })
  const reads = engine.reads!
  /** Copies all parts, checks their bytes, and returns the distinct results. */
  const copyAll = (mayWait: boolean): string[] => {
    const results = parts.map((part, i) => {
      const target = Buffer.alloc(part.length)
      const result = reads.copy(part, target, mayWait)
      return result !== 'copied' || target.equals(values[i]!.subarray(7, -2)) ? result : 'wrong'
    })
    return [...new Set(results)].sort()
  }
  return { directory, engine, reads, parts, copyAll }
}

test.for(['open', 'not open'])('an evicted segment that is %s needs a load', async (state, t) => {
  t.skip(answerIn() !== 'uncached', cannotTell)
  const { directory, engine, reads, parts, copyAll } = await filled()
  if (state === 'open') engine.open('segment', { appendOnly: true })
  evict(directory)
  const { count } = reads.waits
  // A refused read starts the disk, which may be done before the next one.
  const largest = parts.findLast(({ length }) => length > 10_000)!
  expect(reads.copy(largest, new Uint8Array(largest.length), false)).toBe('uncached')
  evict(directory)
  await reads.load(parts)
  expect(copyAll(false)).toEqual(['copied'])
  expect(reads.waits.count).toBe(count)
})

test('a load skips the parts that do not exist, and they are never copied', async () => {
  const { reads, parts, copyAll } = await filled()
  const missing = [
    { name: 'segment', key: sequenceKey(200), from: 0, length: 1 },
    { name: 'segment', key: sequenceKey(0), from: 0, length: 30_000 },
    { name: 'other', key: sequenceKey(0), from: 0, length: 1 },
  ]
  await reads.load([...missing, ...parts])
  for (const part of missing) {
    expect(reads.copy(part, new Uint8Array(part.length), true)).toBe('uncached')
  }
  expect(copyAll(true)).toEqual(['copied'])
})

test('a dropped segment is neither read nor created again', async () => {
  const { engine, reads, parts, copyAll } = await filled()
  expect(copyAll(true)).toEqual(['copied'])
  await Promise.all([reads.load(parts), engine.drop('segment')])
  await reads.load(parts)
  expect(copyAll(true)).toEqual(['uncached'])
  expect(copyAll(false)).not.toContain('copied')
  expect(engine.list()).toEqual([])
})

const tmpfs = '/dev/shm'
const refuses = (): boolean => existsSync(tmpfs) && answerIn(tmpfs) === 'unknown'
const noTmpfs = `${tmpfs} is missing, or tells what is cached`

test('a file system that refuses the call confirms nothing, even after a load', async t => {
  t.skip(!refuses(), noTmpfs)
  const { reads, parts, copyAll } = await filled(tmpfs)
  await reads.load(parts)
  expect(copyAll(false)).toEqual(['unknown'])
  expect(copyAll(true)).toEqual(['copied'])
})

test.for(['answers', 'refuses'])(
  'where the kernel %s, a thread loads all old batches',
  async (kind, t) => {
    if (kind === 'answers') t.skip(answerIn() !== 'uncached', cannotTell)
    else t.skip(!refuses(), noTmpfs)
    const directory = temporaryDirectory(kind === 'refuses' ? tmpfs : undefined)
    const engine = openLmdbEngine({ directory, durability: 'fsync' })
    onTestFinished(() => engine.close())
    const options = {
      ...{ clock: new TestClock(), log: silentLogger, segmentBytes: 400_000, cacheBytes: 0 },
      onFailure: (error: unknown) => expect.unreachable(`${error}`),
    }
    const batches = Array.from({ length: 100 }, (_, baseOffset) =>
      makeBatch({ baseOffset, count: 1, sizeBytes: 20_000, seed: baseOffset }),
    )
    const writer = await openSegmentStore(engine, options)
    for (const { bytes, header } of batches) {
      writer.log('a').append(bytes, header)
      if (header.baseOffset % 10 === 9) await writer.log('a').whenDurable(header.baseOffset + 1)
    }
    await writer.close()
    const store = await openSegmentStore(engine, options)
    evict(directory)
    const load = vi.spyOn(engine.reads!, 'load')
    const chunks: Uint8Array[] = []
    for (let fromOffset = 0; fromOffset < 100; options.clock.advance(0)) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const request = { fromOffset, endOffset: 100, maxBytes: 100_000, atLeastOne: true }
      const result = store.log('a').readCached(request, new BufferOwner(), resolve)
      chunks.push(...result.chunks)
      fromOffset = result.nextOffset
      if (result.sizeBytes === 0) await promise
    }
    await store.close()
    expect(Buffer.concat(chunks).equals(concatBytes(batches.map(({ bytes }) => bytes)))).toBe(true)
    const loaded = load.mock.calls.flat(2).filter(({ name }) => name.startsWith('segment'))
    const loadedBytes = loaded.reduce((sum, { length }) => sum + length, 0)
    // The kernel may have read some batches by itself, or have been unable to evict them.
    if (kind === 'answers') expect(loadedBytes).toBeGreaterThan(0)
    else expect(loadedBytes).toBe(100 * 20_000)
  },
)

test('lookups reuse the memory of leaves, but not while a range has views of it', async () => {
  const directory = temporaryDirectory()
  const engine = openLmdbEngine({ directory, durability: 'os' })
  onTestFinished(() => engine.close())
  const store = engine.open('segment', { appendOnly: true })
  const random = seededRandom('leaves')
  const values = Array.from({ length: 2_000 }, () => random.bytes(1_000))
  await store.commit(values.map((value, i) => ({ key: sequenceKey(i), value })))
  const lookUpAll = () => concatBytes(values.map((_, i) => store.get(sequenceKey(i)) as Uint8Array))
  using file = new ReadableFile(join(directory, 'segment', 'data.mdb'))
  const range = new TreeReader(file, {}).range(sequenceKey(0), sequenceKey(20))
  const views = Array.from(range, ([, value]) => value)
  lookUpAll()
  const allocate = vi.spyOn(Buffer, 'allocUnsafeSlow')
  onTestFinished(() => allocate.mockRestore())
  expect(Buffer.compare(lookUpAll(), concatBytes(values))).toBe(0)
  expect(allocate.mock.calls.filter(([size]) => size === 64 * 1024)).toEqual([])
  expect(views).toEqual(values.slice(0, 20))
  await store.close()
})

test('reads that may wait, new files and removals outlast a shortage of descriptors', async () => {
  const directory = temporaryDirectory()
  const engine = openLmdbEngine({ directory, durability: 'memory', ownsThread: true })
  onTestFinished(() => engine.close())
  const part = { name: 'old', key: sequenceKey(0), from: 0, length: 1 }
  const old = engine.open('old', { appendOnly: true })
  await old.commit([{ key: part.key, value: Uint8Array.of(7) }])
  await old.close()
  const open = fs.openSync
  let refusals = 0
  const spy = vi.spyOn(fs, 'openSync').mockImplementation((...args) => {
    if (refusals === 0) return open(...args)
    refusals--
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' })
  })
  syncBuiltinESMExports()
  onTestFinished(() => {
    spy.mockRestore()
    syncBuiltinESMExports()
  })
  const target = new Uint8Array(1)
  refusals = 10
  expect(engine.reads?.copy(part, target, false)).toBe('uncached')
  expect([engine.reads?.copy(part, target, true), target[0]]).toEqual(['copied', 7])
  refusals = 10
  engine.open('new', { appendOnly: true })
  refusals = 10
  await engine.drop('old')
  expect([refusals, engine.list()]).toEqual([0, ['new']])
})
