// Helpers that open, fill and read a store for the recovery tests.

import { seededRandom } from '@klamm/base'
import { type StorageEngine, silentLogger } from '@klamm/base/env'
import { splitBatches } from '@klamm/protocol'
import { expect } from 'vitest'
import {
  openSegmentStore,
  type PartitionLog,
  type SegmentStore,
  type SegmentStoreOptions,
} from '../segments/segment-store.ts'
import { makeBatch } from './batches.ts'
import type { CrashEngine } from './crash-engine.ts'

export type OpenOptions = Partial<SegmentStoreOptions>

export async function open(
  engine: StorageEngine,
  options: OpenOptions = {},
): Promise<SegmentStore> {
  return openSegmentStore(engine, {
    log: silentLogger,
    cacheBytes: 0,
    onFailure: error => {
      throw error
    },
    ...options,
  })
}

/** Simulates a crash with a fixed seed. Intended for use when all writes are durable. */
export function crashed(engine: CrashEngine): Promise<CrashEngine> {
  return engine.crash(seededRandom('crash'))
}

export function fill(log: PartitionLog, count: number, sizeBytes = 100): void {
  for (let i = 0; i < count; i++) {
    const { bytes, header } = makeBatch({ baseOffset: log.logEndOffset, count: 1, sizeBytes })
    log.append(bytes, header)
  }
}

/**
 * Simulates compaction of the batches in [from, to): only those whose base offset is in `offsets`
 * remain.
 */
export function keepOnly(
  log: PartitionLog,
  from: number,
  to: number,
  offsets: readonly number[],
): Promise<boolean> {
  const replaced = [...log.batches(from, to)]
  const batches = replaced
    .filter(({ baseOffset }) => offsets.includes(baseOffset))
    .map(header => {
      const bytes = log.read(header.baseOffset, 1, log.logEndOffset, true).chunks[0]
      return { bytes: bytes ?? new Uint8Array(), header }
    })
  return log.replace(replaced, batches)
}

/** Appends in many commits, so that segments fill up one after the other. */
export async function fillSegments(
  store: SegmentStore,
  logs: readonly PartitionLog[],
  rounds: number,
): Promise<void> {
  for (let i = 0; i < rounds; i++) {
    for (const log of logs) fill(log, 3)
    for (const log of logs) await log.whenDurable(log.logEndOffset)
  }
  expect(store.queuedBytes).toBe(0)
}

export async function settled(): Promise<void> {
  for (let i = 0; i < 50; i++) await new Promise<void>(resolve => setImmediate(resolve))
}

export type Contents = Map<
  string,
  { readonly start: number; readonly batches: readonly Uint8Array[] }
>

export async function contents(store: SegmentStore): Promise<Contents> {
  const found: Contents = new Map()
  for (const id of store.logIds().sort()) {
    const log = store.log(id)
    await log.whenDurable(log.logEndOffset)
    const { chunks, sizeBytes } = log.read(log.logStartOffset, 1e9, log.logEndOffset, true)
    expect(sizeBytes).toBe(log.sizeBytes)
    found.set(id, { start: log.logStartOffset, batches: chunks.flatMap(splitBatches) })
  }
  return found
}
