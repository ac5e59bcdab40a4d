// Repeatedly kills a process that writes to a store, then opens the store from another process.

import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { seededRandom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { seeds } from '@klamm/base/testing'
import { splitBatches } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openLmdbEngine } from '../engine/lmdb-engine.ts'
import { crashBatch, crashLogs } from '../testing/crash-writer.ts'
import { openSegmentStore } from './segment-store.ts'

const writer = fileURLToPath(new URL('../testing/crash-writer.ts', import.meta.url))

for (const durability of ['fsync', 'os'] as const) {
  test(`a killed writer loses nothing that was durable (${durability})`, async () => {
    const directory = temporaryDirectory()
    const random = seededRandom(durability)
    for (const _round of seeds(2)) {
      const durable = await writeAndKill(directory, durability, 50 + random.below(400))
      await check(directory, durability, durable)
    }
  }, 60_000)
}

/**
 * Kills the writer after `reports` reports. Returns each log's last reported durable end offset.
 */
async function writeAndKill(
  directory: string,
  durability: string,
  reports: number,
): Promise<ReadonlyMap<string, number>> {
  const child = spawn(process.execPath, [writer, directory, durability], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exited = new Promise<void>(resolve => child.once('exit', () => resolve()))
  const durable = new Map<string, number>()
  let lines = 0
  for await (const line of createInterface(child.stdout)) {
    const [id = '', end] = line.split(' ')
    durable.set(id, Number(end))
    lines += 1
    if (lines === reports) child.kill('SIGKILL')
  }
  await exited
  expect(lines).toBeGreaterThanOrEqual(reports)
  return durable
}

async function check(
  directory: string,
  durability: 'fsync' | 'os',
  durable: ReadonlyMap<string, number>,
): Promise<void> {
  const engine = openLmdbEngine({ directory, durability })
  const store = await openSegmentStore(engine, {
    log: silentLogger,
    onFailure: error => {
      throw error
    },
  })
  expect(store.corruptLogs.size).toBe(0)
  for (const id of crashLogs) {
    const log = store.log(id)
    expect(log.logEndOffset).toBeGreaterThanOrEqual(durable.get(id) ?? 0)
    let offset = log.logStartOffset
    while (offset < log.logEndOffset) {
      const { chunks, nextOffset } = log.read(offset, 1_000_000, log.logEndOffset, true)
      let baseOffset = log.batchAt(offset)?.baseOffset ?? -1
      for (const batch of chunks.flatMap(splitBatches)) {
        const { bytes, header } = crashBatch(id, baseOffset)
        expect(Buffer.compare(batch, bytes)).toBe(0)
        baseOffset += header.lastOffsetDelta + 1
      }
      offset = nextOffset
    }
  }
  await store.close()
  await engine.close()
}
