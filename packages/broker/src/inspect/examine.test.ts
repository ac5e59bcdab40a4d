// Tests the offline inspection of a stopped broker's data directory, both intact and corrupt.

import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { openLmdbEngine } from '../storage/engine/lmdb-engine.ts'
import { checkDataDirectory } from './check.ts'
import { type DumpedBatch, type DumpOptions, dumpLog } from './dump.ts'
import { recordCount, storedDirectory } from './testing/stored-directory.ts'

let directory: string

beforeEach(async () => {
  directory = await storedDirectory()
})

/** All files but the lock tables of LMDB. */
function files(): ReadonlyMap<string, string> {
  const names = readdirSync(directory, { recursive: true }).map(String).sort()
  const data = names.filter(name => name.endsWith('.mdb') && !name.endsWith('lock.mdb'))
  return new Map(data.map(name => [name, readFileSync(join(directory, name), 'latin1')]))
}

/** Flips a bit in every occurrence of `text` in the environment's data file. */
function flip(environment: string, text: string): void {
  const path = join(directory, environment, 'data.mdb')
  const file = readFileSync(path)
  let count = 0
  for (let at = file.indexOf(text); at >= 0; at = file.indexOf(text, at + 1)) {
    file[at] = (file[at] ?? 0) ^ 1
    count += 1
  }
  expect(count).toBeGreaterThan(0)
  writeFileSync(path, file)
}

/** The segment that holds this text. */
function segmentWith(text: string): string {
  const found = readdirSync(directory).find(name => {
    const path = join(directory, name, 'data.mdb')
    return name.startsWith('segment') && existsSync(path) && readFileSync(path).includes(text)
  })
  return found ?? ''
}

async function dumped(options: DumpOptions = {}): Promise<DumpedBatch[]> {
  const batches: DumpedBatch[] = []
  for await (const batch of dumpLog(directory, options)) batches.push(batch)
  return batches
}

test('reports no problems for an intact directory, and does not modify it', async () => {
  const before = files()
  const progress: string[] = []
  const report = await checkDataDirectory(directory, {
    onProgress: (done, total) => progress.push(`${done}/${total}`),
  })
  expect(report).toMatchObject({ brokerId: 1, partitions: 2, batches: 100, problems: [] })
  expect(progress).toEqual(['1/2', '2/2'])
  expect(files()).toEqual(before)
})

test('flipped bits are reported by topic, partition and offset', async () => {
  const text = 'orders number 123'
  flip(segmentWith(text), text)
  const { problems, batches } = await checkDataDirectory(directory)
  expect(problems).toEqual([
    { topic: 'orders', partition: 0, firstOffset: 120, lastOffset: 129, message: 'damaged' },
  ])
  expect(batches).toBe(99)
  const damaged = (await dumped({ topic: 'orders' })).filter(({ isDamaged }) => isDamaged)
  expect(damaged.map(({ firstOffset }) => firstOffset)).toEqual([120])
})

test('reports the offset ranges of a deleted segment as missing', async () => {
  const name = segmentWith('orders number 123')
  const within = (await dumped()).filter(({ segment }) => segment === name)
  rmSync(join(directory, name), { recursive: true })
  const { problems } = await checkDataDirectory(directory)
  const expected = ['letters', 'orders'].map(topic => {
    const batches = within.filter(batch => batch.topic === topic)
    const [first, last] = [batches[0]?.firstOffset, batches.at(-1)?.lastOffset]
    return { topic, partition: 0, firstOffset: first, lastOffset: last, message: 'missing' }
  })
  expect(problems).toEqual(expected)
})

test('detects the loss of the newest segment if the directory was closed cleanly', async () => {
  rmSync(join(directory, segmentWith(`number ${recordCount - 1}`)), { recursive: true })
  const { problems } = await checkDataDirectory(directory)
  expect(problems).toEqual([
    { message: 'the newest writes are missing: any partition may have lost its latest records' },
  ])
})

test('shows topic ids instead of names if the Raft state is corrupt', async () => {
  flip('raft', 'letters')
  const { problems, partitions } = await checkDataDirectory(directory)
  expect(problems).toEqual([{ message: 'the Raft snapshot is corrupt' }])
  expect(partitions).toBe(2)
  expect((await dumped())[0]?.topic).toMatch(/^[\w-]{22}$/)
})

test('reports a truncated segment and corrupt directory metadata', async () => {
  const path = join(directory, segmentWith('orders number 0'), 'data.mdb')
  writeFileSync(path, readFileSync(path).subarray(0, 16_384))
  flip('meta', 'MkU3OEVB')
  const withCopy = await checkDataDirectory(directory)
  expect(withCopy.brokerId).toBe(1)
  expect(withCopy.problems[0]?.message).toMatch(/is corrupt; the next start restores it from/)
  flip('meta-copy', 'MkU3OEVB')
  const { problems, brokerId } = await checkDataDirectory(directory)
  expect(brokerId).toBeUndefined()
  expect(problems[0]?.message).toBe(
    'the metadata of the data directory (cluster id, broker id, directory id) is corrupt',
  )
  expect(problems[1]?.message).toMatch(/^segment-0000000000 is truncated to 16384 bytes/)
  expect(problems.slice(2)).toMatchObject([
    { topic: 'letters', firstOffset: 0, message: 'missing' },
    { topic: 'orders', firstOffset: 0, message: 'missing' },
  ])
})

test('dumps batches from a given offset, optionally with their records', async () => {
  const batches = await dumped({ topic: 'letters', partition: 0, offset: 485, withRecords: true })
  expect(batches).toMatchObject([
    { topic: 'letters', firstOffset: 480, lastOffset: 489, leaderEpoch: 3, compression: 'none' },
    { firstOffset: 490, recordCount: 10, isDamaged: false },
  ])
  const values = batches[1]?.records?.map(({ value }) => `${Buffer.from(value ?? [])}`)
  expect(values?.[9]).toBe('letters number 499')
  expect(await dumped({ topic: 'bills' })).toEqual([])
})

test('rejects a directory that is in use or is not a broker’s data directory', async () => {
  const engine = openLmdbEngine({ directory, durability: 'os' })
  const inUse = {
    code: 'inUse',
    message: `${directory} is open in this thread: stop the broker first`,
  }
  await expect(checkDataDirectory(directory)).rejects.toMatchObject(inUse)
  await engine.close()
  await expect(checkDataDirectory(join(directory, 'raft'))).rejects.toMatchObject({
    code: 'foreign',
  })
  expect(await dumped()).toHaveLength(100)
  await expect(checkDataDirectory(join(directory, 'none'))).rejects.toThrow('does not exist')
})
