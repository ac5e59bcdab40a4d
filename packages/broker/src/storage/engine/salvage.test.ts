// A data directory that was written with durability 'os', and is opened after a reboot. Arbitrary
// torn states are explored in test/power-cuts; this file covers specific cases.

import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { seededRandom } from '@klamm/base'
import { type StorageEngine, silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { TestClock } from '@klamm/base/testing'
import { afterEach, expect, test, vi } from 'vitest'
import { seal } from '../sealed-value.ts'
import { inspectStore } from '../segments/load-store.ts'
import { openSegmentStore } from '../segments/segment-store.ts'
import { segmentName } from '../segments/segments.ts'
import { makeBatch } from '../testing/batches.ts'
import { failReads } from '../testing/failing-reads.ts'
import { openLmdbEngine } from './lmdb-engine.ts'
import { LmdbPages } from './lmdb-pages.ts'
import { openLmdbReader } from './lmdb-reader.ts'
import { MemoryEngine } from './memory-engine.ts'
import { readMarker } from './unsynced-marker.ts'

let cleanUp = new AsyncDisposableStack()

afterEach(async () => {
  await cleanUp.disposeAsync()
  cleanUp = new AsyncDisposableStack()
})

const dataFile = (directory: string, id = 0): string => join(directory, segmentName(id), 'data.mdb')
const batchAt = (baseOffset: number) => {
  return makeBatch({ baseOffset, sizeBytes: baseOffset % 5 === 0 ? 6_000 : 200 })
}
const onFailure = (error: unknown): never => {
  throw error
}
const factKey = Uint8Array.of(1)

/** A running store with one log, and an environment such as that of the Raft state. */
async function running(segmentBytes = 10_000_000) {
  const directory = temporaryDirectory()
  const clock = new TestClock()
  const engine = openLmdbEngine({ directory, durability: 'os', bootId: 'before' })
  cleanUp.defer(() => engine.close())
  const facts = engine.open('facts')
  await facts.reserve(20_000)
  for (const fact of ['old', 'new']) {
    await facts.commit([{ key: factKey, value: seal(factKey, `the ${fact} fact`) }])
  }
  const store = await openSegmentStore(engine, {
    log: silentLogger,
    onFailure,
    clock,
    segmentBytes,
  })
  cleanUp.defer(() => store.close())
  const log = store.log('log')
  return {
    /** Appends `count` records, each in its own commit. */
    async append(count: number): Promise<void> {
      for (let i = 0; i < count; i++) {
        const { bytes, header } = batchAt(log.logEndOffset)
        log.append(bytes, header)
        await log.whenDurable(log.logEndOffset)
      }
    },
    async passOneSecond(): Promise<void> {
      clock.advance(1_000)
      const isFlushed = () => expect(readMarker(directory)?.flushed?.edge.length).toBeGreaterThan(0)
      await vi.waitFor(isFlushed, 30_000)
    },
    /**
     * Returns a copy of the directory as a killed process would leave it, provided that the page
     * cache reaches the disk. `marker` replaces the contents of `.unsynced`.
     */
    killed(marker?: string): string {
      const copy = temporaryDirectory()
      cpSync(directory, copy, { recursive: true, filter: path => !/\.(lock|new)$/.test(path) })
      if (marker !== undefined) writeFileSync(join(copy, '.unsynced'), marker)
      return copy
    },
  }
}

/**
 * Returns the recovered log end offset, after verifying every batch and that appends still work.
 */
async function recoveredEnd(
  directory: string,
  durability: 'os' | 'fsync' = 'os',
  bootId = 'after',
): Promise<number> {
  const engine = openLmdbEngine({ directory, durability, bootId })
  await using stack = new AsyncDisposableStack()
  stack.defer(() => engine.close())
  const store = await openSegmentStore(engine, { log: silentLogger, onFailure })
  stack.defer(() => store.close())
  expect([store.lostTail, store.corruptLogs.size]).toEqual([undefined, 0])
  const log = store.log('log')
  const end = log.logEndOffset
  for (let offset = 0; offset < end; offset++) {
    const [chunk = new Uint8Array()] = log.read(offset, 1, end, true).chunks
    expect(Buffer.compare(chunk, batchAt(offset).bytes)).toBe(0)
  }
  log.append(batchAt(end).bytes, batchAt(end).header)
  await log.whenDurable(end + 1)
  return end
}

function change(file: string, how: (bytes: Buffer) => void): void {
  const bytes = readFileSync(file)
  how(bytes)
  writeFileSync(file, bytes)
}

/** Simulates a torn write by zeroing every occurrence of these bytes in the file. */
function tear(file: string, torn: Uint8Array): void {
  const part = Buffer.from(torn)
  change(file, bytes => {
    expect(bytes.includes(part)).toBe(true)
    for (let at = bytes.indexOf(part); at >= 0; at = bytes.indexOf(part)) {
      bytes.fill(0, at, at + part.length)
    }
  })
}

function factIn(engine: StorageEngine): Uint8Array | undefined {
  cleanUp.defer(() => engine.close())
  return engine.open('facts').get(factKey)
}

const nothingFlushed = JSON.stringify({ bootId: 'before', flushed: { segment: '', edge: [] } })
const markerOf010 = JSON.stringify({ suspects: [], bootId: 'before' })

test.each([
  ['this version', 'os', undefined],
  ['this version', 'fsync', undefined],
  ['0.1.0', 'os', markerOf010],
  ['0.1.0 after it refused to start', 'fsync', JSON.stringify({ suspects: ['facts'] })],
  ['an unreadable kind', 'os', '{'],
] as const)(
  'a reboot alone loses nothing (marker of %s, reopened with durability %s)',
  async (_, next, marker) => {
    const writer = await running()
    await writer.append(200)
    const directory = writer.killed(marker)
    expect(await recoveredEnd(directory, next)).toBe(200)
    expect(readdirSync(directory).sort()).toEqual(['.klamm.lock', 'facts', segmentName(0)])
    expect(await recoveredEnd(directory, next)).toBe(201)
    expect(factIn(openLmdbEngine({ directory, durability: next }))).toEqual(
      seal(factKey, 'the new fact'),
    )
  },
)

test('a commit is flushed after a second, and survives whatever later commits write', async () => {
  const writer = await running()
  await writer.append(150)
  await writer.passOneSecond()
  const flushed = readFileSync(dataFile(writer.killed()))
  await writer.append(50)
  const directory = writer.killed()
  const random = seededRandom('torn')
  change(dataFile(directory), bytes => {
    for (let at = 0; at < bytes.length; at += 512) {
      const isSame = bytes.subarray(at, at + 512).equals(flushed.subarray(at, at + 512))
      if (!isSame) bytes.set(random.bytes(512), at)
    }
  })
  expect(await recoveredEnd(directory)).toBe(150)
})

test('the log ends before the first torn batch', async () => {
  const writer = await running()
  await writer.append(100)
  const directory = writer.killed()
  tear(dataFile(directory), batchAt(70).bytes.subarray(3_000, 3_100))
  expect(await recoveredEnd(directory)).toBe(70)
})

test('the log ends before a bad block among the unflushed writes', async () => {
  const writer = await running()
  await writer.append(100)
  const directory = writer.killed(nothingFlushed)
  const file = dataFile(directory)
  failReads(file, readFileSync(file).indexOf(batchAt(70).bytes) + 3_000)
  expect(await recoveredEnd(directory)).toBe(70)
})

test('a torn tail behind a damaged flushed batch is lost, and is not written to', async () => {
  const writer = await running()
  await writer.append(50)
  await writer.passOneSecond()
  await writer.append(50)
  const [intactTail, tornTail] = [writer.killed(), writer.killed()]
  const lostTailIn = async (directory: string) => {
    const engine = openLmdbEngine({ directory, durability: 'os', bootId: 'after' })
    const store = await openSegmentStore(engine, { log: silentLogger, onFailure })
    const log = store.log('other')
    const { bytes, header } = batchAt(log.logEndOffset)
    log.append(bytes, header)
    await store.close()
    await engine.close()
    return store.lostTail
  }
  for (const directory of [intactTail, tornTail]) {
    tear(dataFile(directory), batchAt(20).bytes.subarray(3_000, 3_100))
  }
  expect(await lostTailIn(intactTail)).toBeUndefined()
  tear(dataFile(tornTail), batchAt(70).bytes.subarray(3_000, 3_100))
  const before = readFileSync(dataFile(tornTail))
  // The loss is still known after a start that ends before the store is open.
  await openLmdbEngine({ directory: tornTail, durability: 'os', bootId: 'after' }).close()
  expect(await lostTailIn(tornTail)).toMatchObject({ code: 'corrupt' })
  expect(await lostTailIn(tornTail)).toBeUndefined()
  expect(readFileSync(dataFile(tornTail)).equals(before)).toBe(true)
})

test('a volume that lost its page cache without a reboot is recovered as after one', async () => {
  const writer = await running()
  await writer.append(50)
  await writer.passOneSecond()
  await writer.append(50)
  const [intact, torn] = [writer.killed(), writer.killed()]
  const { ino } = statSync(dataFile(intact))
  expect(await recoveredEnd(intact, 'os', 'before')).toBe(100)
  expect(statSync(dataFile(intact)).ino).toBe(ino)
  tear(dataFile(torn), batchAt(70).bytes.subarray(3_000, 3_100))
  expect(await recoveredEnd(torn, 'os', 'before')).toBe(70)
})

test.each(['before', 'after'])(
  'the loss of flushed writes is corruption, not a torn tail, with the boot id %s',
  async bootId => {
    const writer = await running()
    await writer.append(100)
    await writer.passOneSecond()
    await vi.waitFor(
      () => expect(readMarker(writer.killed())?.flushed?.edge).toHaveLength(2),
      30_000,
    )
    for (const share of [0, 0.5]) {
      const directory = writer.killed()
      truncateSync(dataFile(directory), Math.floor(statSync(dataFile(directory)).size * share))
      const engine = openLmdbEngine({ directory, durability: 'os', bootId })
      const store = await openSegmentStore(engine, { log: silentLogger, onFailure })
      await store.close()
      await engine.close()
      expect(store.lostTail).toMatchObject({ code: 'corrupt' })
    }
  },
)

test('recovers commits even if the B-tree root pages are lost', async () => {
  const writer = await running()
  await writer.append(100)
  const directory = writer.killed(markerOf010)
  using pages = new LmdbPages(dataFile(directory))
  const { pageBytes, metas } = pages
  change(dataFile(directory), bytes => {
    for (const { tree } of metas) bytes.fill(0, tree.page * pageBytes, (tree.page + 1) * pageBytes)
  })
  expect(await recoveredEnd(directory)).toBe(100)
})

test('recovers a prefix from a truncated file, and never less from a longer file', async () => {
  const writer = await running()
  await writer.append(100)
  const { length } = readFileSync(dataFile(writer.killed()))
  const ends: number[] = []
  for (const bytes of [0, 100, 8_192, length / 2 + 1, length - 4_096, length]) {
    const directory = writer.killed(nothingFlushed)
    truncateSync(dataFile(directory), bytes)
    ends.push(await recoveredEnd(directory))
  }
  expect(ends).toEqual(ends.toSorted((a, b) => a - b))
  expect([ends[0], (ends[3] ?? 0) > 10, ends[5]]).toEqual([0, true, 100])
})

test('segments after a torn one belong to the lost tail, also in read-only inspection', async () => {
  const writer = await running(50_000)
  await writer.append(100)
  const directory = writer.killed(markerOf010)
  expect(existsSync(dataFile(directory, 2))).toBe(true)
  tear(dataFile(directory, 1), batchAt(50).bytes.subarray(3_000, 3_100))
  const before = readFileSync(dataFile(directory, 1))

  const reader = openLmdbReader(directory)
  const options = { log: silentLogger, segmentBytes: 0 }
  const { recovered: found } = await inspectStore(reader, () => new MemoryEngine(), options)
  await reader.close()
  expect(found.logs.map(({ state, error }) => [state.endOffset, error])).toEqual([[50, undefined]])
  expect(readFileSync(dataFile(directory, 1)).equals(before)).toBe(true)

  expect(await recoveredEnd(directory)).toBe(50)
})

test('a recovery that was interrupted continues with its complete copy', async () => {
  const writer = await running()
  await writer.append(100)
  await writer.passOneSecond()
  const [done, directory] = [writer.killed(), writer.killed()]
  await openLmdbEngine({ directory: done, durability: 'os', bootId: 'after' }).close()
  cpSync(dataFile(done), join(directory, segmentName(0), 'salvaged.mdb'))
  truncateSync(dataFile(directory), 8_192)
  expect(await recoveredEnd(directory)).toBe(100)
})

test('a recovery that fails removes its partial copies, and the next one loses nothing', async () => {
  const writer = await running(50_000)
  await writer.append(100)
  const directory = writer.killed(markerOf010)
  const obstacle = join(directory, segmentName(1), 'salvaged.mdb')
  mkdirSync(obstacle)
  expect(() => openLmdbEngine({ directory, durability: 'os' })).toThrow('the recovery continues')
  expect(readdirSync(directory).filter(name => name.startsWith('.dropped'))).toEqual([])
  rmSync(obstacle, { recursive: true })
  expect(await recoveredEnd(directory)).toBe(100)
})

test('restores state that 0.1.0 did not flush to its last intact version, or sets it aside', async () => {
  const writer = await running()
  const tornBy = (facts: readonly string[]): string => {
    const directory = writer.killed(markerOf010)
    for (const fact of facts) tear(join(directory, 'facts', 'data.mdb'), Buffer.from(fact))
    return directory
  }
  const older = openLmdbEngine({ directory: tornBy(['new fact']), durability: 'os' })
  expect(factIn(older)).toEqual(seal(factKey, 'the old fact'))
  const directory = tornBy(['new fact', 'old fact'])
  expect(factIn(openLmdbEngine({ directory, durability: 'os' }))).toBeUndefined()
  expect(existsSync(join(directory, 'facts', 'torn.mdb'))).toBe(true)
})

test("a start with 'fsync' before the reboot leaves nothing to recover", async () => {
  const writer = await running()
  await writer.append(10)
  const directory = writer.killed()
  const engine = openLmdbEngine({ directory, durability: 'fsync', bootId: 'before' })
  expect(readMarker(directory)).toBeUndefined()
  await engine.close()
  expect(await recoveredEnd(directory)).toBe(10)
})
