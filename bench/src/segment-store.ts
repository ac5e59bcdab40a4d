// Compares the segment store with one plain file: group appends at equal durability ('os' or
// 'fsync'), and reads that miss the store's cache.

import { Buffer } from 'node:buffer'
import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { seededRandom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { openLmdbEngine, openSegmentStore } from '@klamm/broker'
import { BatchBuilder, crc32c, patchBatchStart } from '@klamm/protocol'
import type { Comparison, Variant } from './compare.ts'

type Durability = 'os' | 'fsync'
type Store = Awaited<ReturnType<typeof openSegmentStore>>
type Log = ReturnType<Store['log']>

const kibibyte = 1024
const mebibyte = 1024 * kibibyte

/** Bytes appended per run. */
const runBytes = 16 * mebibyte
/** The size of a group commit, and the limit of queued bytes, in both variants. */
const groupBytes = mebibyte
const maxQueuedBytes = 4 * mebibyte
/**
 * Appended and deleted before measuring, so that the store reuses segment files as a broker under
 * retention does. This takes several rounds, because each file is flushed before its reuse.
 */
const settlingBytes = 2_048 * mebibyte
/** Bytes read per run, and per call. */
const storedBytes = 64 * mebibyte
const readBytes = mebibyte

/** Created just before use: some hosts evict unused pages from the page cache. */
export async function* comparisons(): AsyncGenerator<Comparison> {
  yield appending('os', 16 * kibibyte)
  yield appending('os', 128 * kibibyte)
  yield appending('fsync', 16 * kibibyte)
  yield reading(2 * kibibyte)
  yield reading(16 * kibibyte)
  yield reading(128 * kibibyte)
}

/** Both variants use the system's temporary directory. */
export async function openBoth(durability: Durability, cacheBytes?: number) {
  const directory = await mkdtemp(join(tmpdir(), 'klamm-bench-'))
  const file = await open(join(directory, 'plain'), 'w+')
  const engine = openLmdbEngine({ directory: join(directory, 'store'), durability })
  const store = await openSegmentStore(engine, {
    log: silentLogger,
    ...(cacheBytes === undefined ? {} : { cacheBytes }),
    onFailure: error => {
      throw error
    },
  })
  const close = async (): Promise<void> => {
    await store.close()
    await engine.close()
    await file.close()
    await rm(directory, { recursive: true, force: true })
  }
  return { directory, file, engine, store, close }
}

async function appending(durability: Durability, batchBytes: number): Promise<Comparison> {
  const { file, store, close } = await openBoth(durability)
  let batches: readonly Buffer[] = []
  const variant = (name: string, run: () => Promise<void>): Variant => ({
    name,
    prepare: () => {
      batches = received(batchBytes, runBytes)
    },
    run,
  })
  const segments = (count: number): Variant => {
    const logs = Array.from({ length: count }, (_, i) => store.log(`bench-${count}-${i}`))
    return variant(`segment store, ${count} partition${count === 1 ? '' : 's'}`, () =>
      appendAndExpire(store, logs, batches),
    )
  }
  const log = store.log('settling')
  for (let bytes = 0; bytes < settlingBytes; bytes += runBytes) {
    await appendAndExpire(store, [log], received(batchBytes, runBytes))
  }
  return {
    name: `append 16 MiB in batches of ${batchBytes / kibibyte} KiB, ${durability}`,
    variants: [
      variant('plain file', () => appendToFile(file, durability, batches)),
      segments(1),
      segments(64),
    ],
    close,
  }
}

/** Includes retention: all data is deleted at the end. */
async function appendAndExpire(
  store: Store,
  logs: readonly Log[],
  batches: readonly Buffer[],
): Promise<void> {
  await appendToStore(store, logs, batches)
  await Promise.all(logs.map(log => log.setLogStartOffset(log.logEndOffset)))
}

/** As if read from a socket: each batch has its own buffer, which is not in the CPU cache. */
export function received(batchBytes: number, bytes: number): readonly Buffer[] {
  const batch = oneBatch(batchBytes)
  return Array.from({ length: bytes / batchBytes }, () => Buffer.from(batch))
}

/** Writes batches of one size from the start of the file, in the same groups as the store. */
export async function appendToFile(
  file: FileHandle,
  durability: Durability,
  batches: readonly Buffer[],
): Promise<void> {
  const batchBytes = batches[0]?.length ?? 0
  const perGroup = Math.ceil(groupBytes / batchBytes)
  await file.truncate(0)
  for (let i = 0; i < batches.length; i += perGroup) {
    await file.writev(batches.slice(i, i + perGroup), i * batchBytes)
    if (durability === 'fsync') await file.datasync()
  }
}

/** Resolves when the data has the same durability as in the store. */
export async function appendToStore(
  store: Store,
  logs: readonly Log[],
  batches: readonly Buffer[],
): Promise<void> {
  let next = 0
  for (const batch of batches) {
    const log = logs[next++ % logs.length] as Log
    log.append(batch, patchBatchStart(batch, log.logEndOffset, 1))
    if (store.queuedBytes >= maxQueuedBytes) await log.whenDurable(log.logEndOffset)
  }
  await Promise.all(logs.map(log => log.whenDurable(log.logEndOffset)))
}

async function reading(batchBytes: number): Promise<Comparison> {
  const { file, store, close } = await openBoth('os', 0)
  const segments = async (name: string, count: number): Promise<Variant> => {
    const logs = Array.from({ length: count }, (_, i) => store.log(`bench-${count}-${i}`))
    await appendToStore(store, logs, received(batchBytes, storedBytes))
    return { name, run: () => logs.forEach(readAll) }
  }
  await file.write(Buffer.alloc(storedBytes, 1))
  const readFile = async (use: (bytes: Buffer) => void): Promise<void> => {
    for (let position = 0; position < storedBytes; position += readBytes) {
      const bytes = Buffer.allocUnsafeSlow(readBytes)
      await file.read(bytes, 0, readBytes, position)
      use(bytes)
    }
  }
  return {
    name: `read ${storedBytes / mebibyte} MiB in batches of ${batchBytes / kibibyte} KiB`,
    variants: [
      { name: 'plain file', run: () => readFile(() => {}) },
      // The store verifies the checksum of everything that it returns.
      { name: 'plain file, with checksums', run: () => readFile(bytes => crc32c(bytes)) },
      await segments('segment store', 1),
      await segments('segment store, 64 partitions', 64),
    ],
    close,
  }
}

function readAll(log: Log): void {
  for (let offset = 0; offset < log.logEndOffset;) {
    offset = log.read(offset, readBytes, log.logEndOffset, true).nextOffset
  }
}

export function oneBatch(batchBytes: number): Uint8Array {
  const builder = new BatchBuilder({ initialBytes: batchBytes })
  const value = seededRandom('segment').bytes(1000)
  while (builder.sizeInBytes < batchBytes - 1024) {
    builder.append({ key: null, value, timestamp: 1_700_000_000_000 })
  }
  const rest = new Uint8Array(batchBytes - builder.sizeInBytes - 10)
  builder.append({ key: null, value: rest, timestamp: 1_700_000_000_000 })
  return builder.build()
}
