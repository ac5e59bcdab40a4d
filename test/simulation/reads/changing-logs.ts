// Readers of a segment store, while the batches that are being loaded for them are truncated,
// deleted, compacted, moved, erased and damaged. A read must return what the log has then (STO-13).

import { BufferOwner, compareBytes, concatBytes, type Random } from '@klamm/base'
import { type Env, StorageError, silentLogger } from '@klamm/base/env'
import { SimWorld } from '@klamm/sim'
import {
  openSegmentStore,
  type SegmentStore,
} from '../../../packages/broker/src/storage/segments/segment-store.ts'
import type {
  BatchInfo,
  PartitionLog,
  ReadRequest,
} from '../../../packages/broker/src/storage/segments/store-api.ts'
import { makeBatch } from '../../../packages/broker/src/storage/testing/batches.ts'
import { demand } from '../violation.ts'

const ids = ['a', 'b']

const keyOf = ({ baseOffset, crc }: BatchInfo): string => `${baseOffset} ${crc}`

/** Reads as pushes and share fetches do: it first asks how much needs no wait. */
function readLoaded(log: PartitionLog, request: ReadRequest, onLoad: () => void) {
  const { fromOffset, maxBytes } = request
  const { endOffset, isWhole } = log.loader.loaded(request, onLoad)
  const mustWait = !isWhole && endOffset <= fromOffset
  return { ...log.read(fromOffset, maxBytes, endOffset, true), mustWait }
}

/** Reads as a fetch does. */
function readCached(log: PartitionLog, request: ReadRequest, onLoad: () => void) {
  const result = log.readCached(request, new BufferOwner(), onLoad)
  return { ...result, mustWait: result.stop === 'disk' && result.sizeBytes === 0 }
}

class Run {
  readonly #env: Env
  readonly #store: SegmentStore
  readonly #random: Random
  /** The batches that were written and not compacted since, by their offset and checksum. */
  readonly #written = new Map<string, Uint8Array>()
  isDamaged = false
  isOver = false
  readCount = 0

  constructor(env: Env, store: SegmentStore) {
    this.#env = env
    this.#store = store
    this.#random = env.random
  }

  async change(): Promise<void> {
    const [random, store] = [this.#random, this.#store]
    const log = store.log(random.pick(ids))
    const offset = log.logStartOffset + random.below(log.logEndOffset - log.logStartOffset + 1)
    const choice = random.below(100)
    if (choice < 4) await log.truncate(Math.max(offset, log.logEndOffset - 8))
    else if (choice < 7) await log.setLogStartOffset(Math.min(offset, log.logStartOffset + 8))
    else if (choice < 17) {
      const old = [...log.batches(offset, offset + 12)]
      const kept = old.filter(each => each === old.at(-1) || random.chance(0.7))
      const isReplaced = await log.replace(
        old,
        kept.map(({ baseOffset }) => this.#batch(baseOffset)),
      )
      if (isReplaced) for (const batch of old) this.#written.delete(keyOf(batch))
    } else if (choice < 18 && random.chance(0.3)) {
      await (random.chance(0.5) ? store.deleteLog(log.id) : log.restart(offset))
    } else {
      const { bytes, header } = this.#batch(log.logEndOffset)
      log.append(bytes, header)
      await log.whenDurable(log.logEndOffset)
    }
  }

  async move(): Promise<void> {
    const store = this.#store
    while (!this.isDamaged) {
      await this.#env.clock.sleep(this.#random.below(150))
      await store.regroup(this.#random.pick(ids), 0, 1e9, () => true)
      await store.reclaim()
      if (!this.#random.chance(0.2)) continue
      for await (const _ of store.rewrite(
        () => true,
        () => 1e9,
      )) {
        if (this.isDamaged) return
        await this.#env.clock.sleep(1)
      }
    }
  }

  async read(id: string): Promise<void> {
    const random = this.#random
    for (let offset = 0; !this.isOver;) {
      const log = this.#store.log(id)
      if (offset < log.logStartOffset || offset >= log.logEndOffset) offset = log.logStartOffset
      const maxBytes = random.pick([0, 1_000, 20_000])
      const request = {
        fromOffset: offset,
        maxBytes,
        endOffset: log.logEndOffset,
        atLeastOne: true,
      }
      const { promise, resolve } = Promise.withResolvers<void>()
      let mustWait = false
      try {
        const result = random.pick([readLoaded, readCached])(log, request, resolve)
        const { chunks, nextOffset } = result
        mustWait = result.mustWait
        const infos = nextOffset > offset ? [...log.batches(offset, nextOffset)] : []
        const expected = infos.flatMap(each => this.#written.get(keyOf(each)) ?? [])
        const isSame = compareBytes(concatBytes(chunks), concatBytes(expected)) === 0
        demand('STO-13', isSame, () => `log ${id} returned other batches at offset ${offset}`)
        this.readCount += infos.length
        offset = nextOffset
      } catch (error) {
        if (!(this.isDamaged && error instanceof StorageError && error.code === 'corrupt'))
          throw error
        offset += 1
      }
      await (mustWait ? promise : this.#env.clock.sleep(1 + random.below(5)))
    }
  }

  #batch(baseOffset: number) {
    const sizeBytes = this.#random.chance(0.03) ? 9_000 : 70 + this.#random.below(300)
    const batch = makeBatch({ baseOffset, count: 2, sizeBytes, seed: this.#random.u32() })
    this.#written.set(`${baseOffset} ${batch.header.crc}`, batch.bytes)
    return batch
  }
}

/** Resolves to the numbers of batches that were read, and of reads in threads. */
export async function readChangingLogs(seed: number): Promise<{ read: number; loaded: number }> {
  const reads = { cacheBytes: 5_000, readMs: 0.3, canAsk: seed % 3 !== 0 }
  const world = new SimWorld({ seed, disk: { reads } })
  const node = world.node('broker')
  const env = node.start()
  const { random, clock, storage } = env
  const failed = Promise.withResolvers<never>()
  const main = async () => {
    const store = await openSegmentStore(storage, {
      ...{ clock, log: silentLogger, onFailure: failed.reject, checkpointRows: 40, pageRows: 16 },
      segmentBytes: random.pick([10_000, 100_000]),
      cacheBytes: random.pick([0, 3_000]),
      indexCacheBytes: random.pick([0, 5_000, 1e6]),
      readAheadBytes: random.pick([0, 100_000, 1e7]),
    })
    const run = new Run(env, store)
    const others = Promise.all([run.move(), ...[...ids, ...ids].map(id => run.read(id))])
    others.catch(failed.reject)
    for (let step = 0; step < 500; step++) {
      await run.change()
      if (step < 400 || step % 5 > 0) continue
      run.isDamaged = true
      node.disk.flipBit(random.pick(node.disk.names.filter(name => name.startsWith('segment'))))
    }
    run.isOver = true
    await others
    await store.close()
    return { read: run.readCount, loaded: store.readCounts.count }
  }
  return world.scheduler.settle(Promise.race([main(), failed.promise]), 600_000)
}
