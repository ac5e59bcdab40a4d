// Erasures that are running when the power is cut. Each stores a secret in a log and in a job
// table, deletes it, and rewrites the files in the order of the broker's `FileRewrites`.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { StorageEngine } from '@klamm/base/env'
import { batchHeaderBytes } from '@klamm/protocol'
import { tableFormat } from '../../packages/broker/src/jobs/table/table-replica.ts'
import { IndexStore } from '../../packages/broker/src/log-index/index-store.ts'
import type { SegmentStore } from '../../packages/broker/src/storage/segments/segment-store.ts'
import { makeBatch } from '../../packages/broker/src/storage/testing/batches.ts'
import type { ErasureGuarantee } from './guarantees.ts'

const logId = 'erased'
/** Enough for two steps of a copy. The first and the last page change between the steps. */
const pageKeys = Array.from({ length: 20 }, (_, i) => `page ${10 + i}`)
const changingKeys = ['page 10', 'page 29']

const pageOf = (key: string, version: number): Buffer =>
  Buffer.alloc(16_000, `${key} ${changingKeys.includes(key) ? version : 0} `)
const secretBatch = (baseOffset: number) => makeBatch({ baseOffset, seed: -1 })
const secretOf = (number: number): Buffer =>
  Buffer.from(secretBatch(number).bytes.subarray(batchHeaderBytes))

/** Yields after each step, so that the caller can write to the other logs in between. */
export async function* erase(
  count: number,
  engine: StorageEngine,
  segments: SegmentStore,
  report: (line: string) => void,
): AsyncGenerator<void, void> {
  if (count === 0) return
  await using tables = new IndexStore(engine, tableFormat)
  const table = tables.table(logId)
  const log = segments.log(logId)
  let version = 0
  const commit = async (secret: Uint8Array | null): Promise<void> => {
    version += 1
    const changes = new Map([['secret', secret]])
    for (const key of version > 1 ? changingKeys : pageKeys) changes.set(key, pageOf(key, version))
    await tables.commit(new Map([[table, changes]]))
    report(`table erasure ${version}`)
  }
  for (let number = 0; number < count; number++) {
    const { bytes, header } = secretBatch(number)
    log.append(bytes, header)
    await log.whenDurable(number + 1)
    await commit(secretOf(number))
    yield
    await log.setLogStartOffset(number + 1)
    await commit(null)
    for await (const _ of tables.rewrite()) yield await commit(null)
    const isChosen = (id: string): boolean => id === logId
    for await (const _ of segments.rewrite(isChosen, () => 1e9)) yield
    await engine.removeKeptFiles?.()
    report(`done erasure ${number + 1}`)
    segments.setQuiet(false)
  }
}

/** Call before the recovery, which removes files. */
export function checkErased(directory: string, { count }: ErasureGuarantee): void {
  if (count === 0) return
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const path = join(entry.parentPath, entry.name)
    const content = readFileSync(path)
    for (let number = 0; number < count; number++) {
      if (content.includes(secretOf(number))) throw new Error(`${path} has erased secret ${number}`)
    }
  }
}

/** The table must be whole, as its last acknowledged commit or the next one has left it. */
export async function checkTable(engine: StorageEngine, { version }: ErasureGuarantee) {
  if (version === 0) return
  await using tables = new IndexStore(engine, tableFormat)
  const table = tables.table(logId)
  const hasVersion = (wanted: number): boolean =>
    pageKeys.every(key => pageOf(key, wanted).equals(table.get(key) ?? new Uint8Array(0)))
  if (hasVersion(version) || hasVersion(version + 1)) return
  throw new Error(`the job table is neither at version ${version} nor at the next`)
}
