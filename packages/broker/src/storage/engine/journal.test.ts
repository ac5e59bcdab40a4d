// The journal in front of an append-only environment: reads, order, crashes, damage and a full
// disk. test/power-cuts explores the states that power cuts leave.

import fs, { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { type Random, seededRandom } from '@klamm/base'
import { type Environment, type StorageEngine, silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { seeds } from '@klamm/base/testing'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { openSegmentStore } from '../segments/segment-store.ts'
import { segmentName, sequenceKey, sequenceOfKey } from '../segments/segments.ts'
import { makeBatch } from '../testing/batches.ts'
import { failReads } from '../testing/failing-reads.ts'
import { DiskThreads } from './disk-threads.ts'
import { journalsIn, readJournals } from './journal-records.ts'
import { type LmdbEngineOptions, openLmdbEngine } from './lmdb-engine.ts'
import { LmdbPages } from './lmdb-pages.ts'
import { openLmdbReader } from './lmdb-reader.ts'

let cleanUp = new AsyncDisposableStack()
afterEach(async () => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
  await cleanUp.disposeAsync()
  cleanUp = new AsyncDisposableStack()
})

type Mode = 'fsync' | 'os'
const name = segmentName(0)
const appendOnly = { appendOnly: true }
const patient = { timeout: 20_000 }

function open(directory: string, durability: Mode, more: Partial<LmdbEngineOptions> = {}) {
  const journalSizes = { fileBytes: 16_384, afterCommits: 1 }
  const clock = { monotonicMs: () => 0 }
  const engine = openLmdbEngine({ directory, durability, journalSizes, clock, ...more })
  return cleanUp.adopt(engine, () => engine.close())
}

/**
 * A copy of the directory as a killed process would leave it. No write may be in flight. Recovery
 * takes the arbitrary values of most tests here for torn commits, so `.unsynced` is left out.
 */
function killed(directory: string, without = /\.(lock|new|unsynced)$/): string {
  const copy = temporaryDirectory()
  cpSync(directory, copy, { recursive: true, filter: path => !without.test(path) })
  return copy
}

function recordsIn(directory: string, of = name): number {
  return readJournals(join(directory, of))?.records.length ?? 0
}

function journalOf(directory: string): string {
  return journalsIn(join(directory, name))[0] ?? ''
}

/** An environment, and the values that it must hold under the keys 0, 1, 2 and so on. */
class Writer {
  readonly values: Buffer[] = []
  readonly environment: Environment
  readonly #directory: string
  readonly #random = seededRandom('values')

  constructor(engine: StorageEngine, directory: string, of = name) {
    engine.allowJournal?.()
    this.environment = engine.open(of, appendOnly)
    this.#directory = directory
  }

  commit(...sizes: number[]): Promise<void> {
    const puts = sizes.map(size => {
      const value = Buffer.from(this.#random.bytes(size))
      const key = sequenceKey(this.values.push(value) - 1)
      return { key, value: size % 3 === 0 ? [value.subarray(0, 5), value.subarray(5)] : value }
    })
    return this.environment.commit(puts)
  }

  /** Commits until the journal has its first record. */
  async start(): Promise<this> {
    while (recordsIn(this.#directory, this.environment.name) === 0) await this.commit(50)
    return this
  }
}

async function started(durability: Mode, more: Partial<LmdbEngineOptions> = {}) {
  const directory = temporaryDirectory()
  const engine = open(directory, durability, more)
  return { directory, engine, writer: await new Writer(engine, directory).start() }
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

function visited(environment: Environment, from?: number, to?: number, most = 1e9): string[] {
  const found: string[] = []
  const [start, end] = [from, to].map(each => (each === undefined ? each : sequenceKey(each)))
  environment.visit(start, end, (key, value) => {
    return found.push(`${sequenceOfKey(key)} ${hex(value)}`) < most
  })
  return found
}

const listed = (values: readonly Buffer[]): string[] => values.map((each, i) => `${i} ${hex(each)}`)

async function storedIn(engine: StorageEngine): Promise<string[]> {
  const found = visited(engine.open(name, appendOnly))
  await engine.close()
  return found
}

function checkReads({ environment, values }: Writer, random: Random): void {
  const from = Math.max(0, values.length - 1 - random.below(12))
  const [to, most] = [from + random.below(14), 1 + random.below(14)]
  const expected = values.slice(from, to).map((each, i) => `${from + i} ${hex(each)}`)
  expect(visited(environment, from, to, most)).toEqual(expected.slice(0, most))
  const value = values[from] as Buffer
  expect(hex(environment.get(sequenceKey(from)) ?? Uint8Array.of(0))).toBe(hex(value))
  expect(environment.get(sequenceKey(values.length))).toBeUndefined()
  const skipped = random.below(value.length + 1)
  const target = new Uint8Array(value.length - skipped)
  expect(environment.copy(sequenceKey(from), skipped, target)).toBe(true)
  expect(hex(target)).toBe(hex(value.subarray(skipped)))
  expect(environment.copy(sequenceKey(from), skipped + 1, target)).toBe(false)
}

function sizesOfCommit(random: Random): number[] {
  const size = (): number => random.below(random.chance(0.03) ? 50_000 : 1_200)
  return Array.from({ length: 1 + random.below(3) }, size)
}

function fillDisk(): () => void {
  const { statfsSync } = fs
  const full = (path: fs.PathLike) => ({ ...statfsSync(path), bavail: 0 })
  const spy = vi.spyOn(fs, 'statfsSync').mockImplementation(full as typeof statfsSync)
  syncBuiltinESMExports()
  return () => {
    spy.mockRestore()
    syncBuiltinESMExports()
  }
}

describe.each(['fsync', 'os'] as const)('with durability %s', durability => {
  test.each(seeds(2))('reads and kills find every commit, in order (seed %i)', async seed => {
    const random = seededRandom(`journal ${seed}`)
    const { directory, engine, writer } = await started(durability)
    for (let step = 0; step < 60; step++) {
      const order: number[] = []
      const count = random.chance(0.8) ? 1 : 3
      const work = Array.from({ length: count }, (_, i) => {
        const committed = writer.commit(...sizesOfCommit(random)).then(() => order.push(i))
        return Promise.all([committed, random.chance(0.05) && writer.environment.sync()])
      })
      await Promise.all(work)
      expect(order).toEqual([0, 1, 2].slice(0, count))
      checkReads(writer, random)
      if (!random.chance(0.1)) continue
      const copy = killed(directory)
      expect(await storedIn(openLmdbReader(copy))).toEqual(listed(writer.values))
      expect(journalOf(copy)).not.toBe('')
      const next = open(copy, random.pick(['fsync', 'os']))
      expect(journalOf(copy)).toBe('')
      expect(await storedIn(next)).toEqual(listed(writer.values))
    }
    await engine.close()
    expect(journalOf(directory)).toBe('')
    expect(await storedIn(open(directory, durability))).toEqual(listed(writer.values))
  })

  test('a torn record is dropped whole, also over the records of an earlier round', async () => {
    const { directory, writer } = await started(durability)
    for (let i = 0; i < 22; i++) await writer.commit(500, 400)
    const [before, kept] = [readFileSync(journalOf(directory)), listed(writer.values)]
    await writer.commit(300, 700)
    const after = readFileSync(journalOf(directory))
    const start = after.findIndex((byte, i) => byte !== before[i])
    const end = after.findLastIndex((byte, i) => byte !== before[i]) + 1
    expect(end - start).toBeGreaterThan(1_000)
    for (const at of [start + 1, start + 9, start + 400, end - 1]) {
      for (const [head, tail] of [
        [after, before],
        [before, after],
      ] as const) {
        const copy = killed(directory)
        writeFileSync(journalOf(copy), Buffer.concat([head.subarray(0, at), tail.subarray(at)]))
        expect(await storedIn(open(copy, durability))).toEqual(kept)
      }
    }
  })

  test('a small commit does not touch LMDB', async () => {
    const { directory, writer } = await started(durability)
    const before = readFileSync(join(directory, name, 'data.mdb'))
    for (let i = 0; i < 10; i++) await writer.commit(200, 100)
    expect(readFileSync(join(directory, name, 'data.mdb')).equals(before)).toBe(true)
    expect(recordsIn(directory)).toBe(11)
  })

  test('the journal moves to the environment that is written to', async () => {
    const { directory, engine, writer } = await started(durability)
    await new Writer(engine, directory, segmentName(1)).start()
    await expect.poll(() => journalOf(directory), patient).toBe('')
    expect(visited(writer.environment)).toEqual(listed(writer.values))
    await engine.close()
    expect(await storedIn(open(directory, durability))).toEqual(listed(writer.values))
  })

  test('on a full disk the journal stays, is read, and is applied by the next commit', async () => {
    const { directory, engine, writer } = await started(durability)
    const before = readFileSync(join(directory, name, 'data.mdb'))
    const free = fillDisk()
    await writer.environment.sync()
    await engine.close()
    const again = open(directory, durability)
    const environment = again.open(name, appendOnly)
    await environment.sync()
    expect(visited(environment)).toEqual(listed(writer.values))
    expect(readFileSync(join(directory, name, 'data.mdb')).equals(before)).toBe(true)
    free()
    const value = Buffer.from('after')
    await environment.commit([{ key: sequenceKey(writer.values.push(value) - 1), value }])
    await expect.poll(() => journalOf(directory), patient).toBe('')
    expect(visited(environment)).toEqual(listed(writer.values))
  })

  test('commits go to LMDB if the journal cannot be created', async () => {
    const directory = temporaryDirectory()
    const warn = vi.fn()
    const writer = new Writer(open(directory, durability, { log: { ...silentLogger, warn } }), '')
    const { change } = DiskThreads.prototype
    vi.spyOn(DiskThreads.prototype, 'change').mockImplementation(async function (
      this: DiskThreads,
      ...steps
    ) {
      await change.apply(this, steps)
      if (steps[0]?.[0] === 'fill') throw new Error('no space left')
    })
    while (warn.mock.calls.length === 0) await writer.commit(10)
    for (let i = 0; i < 5; i++) await writer.commit(10)
    await expect.poll(() => journalOf(directory), patient).toBe('')
    expect(warn).toHaveBeenCalledOnce()
    expect(visited(writer.environment)).toEqual(listed(writer.values))
  })
})

test('there is no journal before it is allowed, or for large commits', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory, 'fsync')
  const environment = engine.open(name, appendOnly)
  const change = vi.spyOn(DiskThreads.prototype, 'change')
  for (let i = 0; i < 10; i++) {
    if (i === 5) engine.allowJournal?.()
    await environment.commit([{ key: sequenceKey(i), value: new Uint8Array(i < 5 ? 9 : 40_000) }])
  }
  await environment.close()
  expect(change).not.toHaveBeenCalled()
})

test('a commit to LMDB is not acknowledged before an earlier one to the journal', async () => {
  const { writer } = await started('fsync')
  const slow = Promise.withResolvers<void>()
  vi.spyOn(DiskThreads.prototype, 'writeAt').mockReturnValueOnce(slow.promise)
  const order: string[] = []
  const work = [10, 40_000, 20].map(size => writer.commit(size).then(() => order.push(`${size}`)))
  const last = sequenceKey(writer.values.length - 1)
  await expect.poll(() => writer.environment.get(last), patient).toBeDefined()
  expect(visited(writer.environment)).toEqual(listed(writer.values))
  expect(order).toEqual([])
  slow.resolve()
  await Promise.all(work)
  expect(order).toEqual(['10', '40000', '20'])
})

test('a failed write to the journal fails all later reads and writes', async () => {
  const { directory, engine, writer } = await started('fsync')
  const acknowledged = listed(writer.values)
  vi.spyOn(DiskThreads.prototype, 'writeAt').mockRejectedValueOnce(new Error('I/O error'))
  const failure = { code: 'io' }
  await expect(writer.commit(10)).rejects.toMatchObject(failure)
  await expect(writer.commit(10)).rejects.toMatchObject(failure)
  await expect(writer.environment.sync()).rejects.toMatchObject(failure)
  expect(() => writer.environment.get(sequenceKey(acknowledged.length))).toThrow('failed')
  await engine.close()
  expect(await storedIn(open(directory, 'fsync'))).toEqual(acknowledged)
})

test('a reused file does not bring back the journal of the deleted environment', async () => {
  const { directory, engine, writer } = await started('fsync')
  const free = fillDisk()
  await writer.environment.close()
  free()
  await engine.drop(name)
  await engine.open(segmentName(1), appendOnly).sync()
  expect(fs.readdirSync(directory).filter(each => each.startsWith('.spare'))).toEqual([])
  expect(journalsIn(join(directory, segmentName(1)))).toEqual([])
})

test('a journal is not applied to a damaged leaf before the last', async () => {
  const { directory, writer } = await started('fsync')
  const first = writer.values.length
  for (let i = 0; i < 12; i++) await writer.commit(1_000)
  await writer.environment.sync()
  const copy = killed(directory)
  const file = join(copy, name, 'data.mdb')
  using pages = new LmdbPages(file)
  const leaves = [...pages.leavesBelow(pages.metas[0]!.tree.page)]
  const { page, entries } = leaves.at(-2)!
  expect(sequenceOfKey(entries[0]!.key)).toBeGreaterThan(first)
  const damaged = readFileSync(file).fill(0, page * pages.pageBytes, (page + 1) * pages.pageBytes)
  writeFileSync(file, damaged)

  const engine = open(copy, 'fsync')
  const environment = engine.open(name, appendOnly)
  const read = writer.values.map((_, i) => environment.get(sequenceKey(i)))
  expect(listed(read as Buffer[])).toEqual(listed(writer.values))
  expect(environment.isWritable?.()).toBe(false)
  const put = { key: sequenceKey(read.length), value: Uint8Array.of(1) }
  await expect(environment.commit([put])).rejects.toMatchObject({ code: 'corrupt' })
  await engine.close()
  expect(readFileSync(file).equals(damaged)).toBe(true)
})

describe('a segment store', () => {
  const onFailure = (error: unknown): never => {
    throw error
  }
  const batchAt = (baseOffset: number) => makeBatch({ baseOffset, sizeBytes: 200 })

  /** The directory of a killed store whose journal has the last five of `end` records. */
  async function killedStore(durability: Mode): Promise<{ copy: string; end: number }> {
    const directory = temporaryDirectory()
    const engine = open(directory, durability, { bootId: 'before' })
    engine.allowJournal?.()
    const store = await openSegmentStore(engine, { log: silentLogger, onFailure })
    cleanUp.defer(() => store.close())
    const log = store.log('log')
    do {
      const { bytes, header } = batchAt(log.logEndOffset)
      log.append(bytes, header)
      await log.whenDurable(log.logEndOffset)
    } while (recordsIn(directory) < 5)
    return { copy: killed(directory, /\.(lock|new)$/), end: log.logEndOffset }
  }

  function damage(directory: string, offset: number): void {
    const bytes = readFileSync(journalOf(directory))
    const at = bytes.indexOf(batchAt(offset).bytes) + 100
    expect(at).toBeGreaterThan(100)
    writeFileSync(journalOf(directory), bytes.fill(~(bytes[at] as number), at, at + 1))
  }

  async function recovered(directory: string, durability: Mode) {
    const engine = open(directory, durability, { bootId: 'after' })
    const store = await openSegmentStore(engine, { log: silentLogger, onFailure })
    cleanUp.defer(() => store.close())
    expect(journalOf(directory)).toBe('')
    return { end: store.find('log')?.logEndOffset, hasLoss: store.lostTail !== undefined }
  }

  test('reports a damaged record before an intact one as corruption', async () => {
    const { copy, end } = await killedStore('fsync')
    damage(copy, end - 3)
    expect(await recovered(copy, 'fsync')).toEqual({ end: end - 3, hasLoss: true })
  })

  test('reports a bad block of the journal only if records may have been there', async () => {
    const { copy, end } = await killedStore('fsync')
    const other = killed(copy)
    failReads(journalOf(copy), 16_000)
    expect(await recovered(copy, 'fsync')).toEqual({ end, hasLoss: false })
    vi.restoreAllMocks()
    failReads(journalOf(other), 0)
    expect(await recovered(other, 'fsync')).toEqual({ end: end - 5, hasLoss: true })
  })

  test("with durability 'os', keeps the journal's records up to the first gap after a reboot", async () => {
    const { copy, end } = await killedStore('os')
    const torn = killed(copy, /\.(lock|new)$/)
    damage(torn, end - 3)
    expect(await recovered(copy, 'os')).toEqual({ end, hasLoss: false })
    expect(await recovered(torn, 'os')).toEqual({ end: end - 3, hasLoss: false })
  })
})
