// Checks random histories of operations, crashes and restarts against a model of the logs.
// CrashEngine defines what survives a crash: in each environment, all acknowledged commits and a
// prefix of the others.

import { type Random, seededRandom } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { type MadeBatch, makeBatch } from '../testing/batches.ts'
import { CrashEngine } from '../testing/crash-engine.ts'
import { RebuildLog } from '../testing/rebuild-log.ts'
import { type ModelLog, StoreModel } from '../testing/store-model.ts'
import { indexName } from './index-file.ts'
import { openSegmentStore, type SegmentStore } from './segment-store.ts'

const all = seeds(60)

test('after any crash, the logs match an earlier state and no durable data is lost', async () => {
  let crashes = 0
  let drops = 0
  let replacements = 0
  let moves = 0
  let resumes = 0
  for (const seed of all) {
    const history = new History(seededRandom(`store ${seed}`))
    await history.begin()
    for (let step = 0; step < 150; step++) await history.step()
    const problem = await history.end()
    expect(problem, `seed ${seed}`).toBeUndefined()
    crashes += history.crashes
    drops += history.drops
    replacements += history.replacements
    moves += history.moves
    resumes += history.resumes
  }
  // One seed is a replay, and need not have everything.
  if (all.length === 1) return
  // The histories prove little unless these events occurred often enough.
  expect(crashes).toBeGreaterThan(all.length)
  expect(drops).toBeGreaterThan(all.length)
  expect(replacements).toBeGreaterThan(all.length * 2)
  expect(moves).toBeGreaterThan(all.length / 2)
  expect(resumes).toBeGreaterThan(all.length * 2)
})

test('the model detects a disk that loses acknowledged commits', async () => {
  let problems = 0
  for (let seed = 1; seed <= 10; seed++) {
    const history = new History(seededRandom(`liar ${seed}`), true)
    await history.begin()
    for (let step = 0; step < 50; step++) await history.step()
    if ((await history.end()) !== undefined) problems += 1
  }
  expect(problems).toBeGreaterThan(5)
})

const empty: ModelLog = { startOffset: 0, endOffset: 0, batches: [], remembered: [] }

class History {
  readonly #random: Random
  readonly #model = new StoreModel()
  readonly #segmentBytes: number
  readonly #diskLies: boolean
  #engine = new CrashEngine()
  #store: SegmentStore | undefined
  #problem: string | undefined
  #epoch = 0
  /** The logs with a replacement that is not durable yet. Contains `any` during a reclaim. */
  #replacing = new Set<string>()
  crashes = 0
  drops = 0
  replacements = 0
  moves = 0
  /** How many times the store was opened from an index checkpoint. */
  resumes = 0

  constructor(random: Random, diskLies = false) {
    this.#random = random
    this.#diskLies = diskLies
    this.#segmentBytes = random.pick([5_000, 20_000, 60_000])
  }

  async begin(): Promise<void> {
    await this.#open()
  }

  async step(): Promise<void> {
    if (this.#problem !== undefined) return
    const random = this.#random
    const choice = random.below(100)
    const id = `log-${random.below(4)}`
    if (choice < 45) this.#append(id)
    else if (choice < 52) this.#replace(id)
    else if (choice < 57) this.#truncate(id)
    else if (choice < 68) this.#advance(id)
    else if (choice < 70) this.#restart(id)
    else if (choice < 72) this.#delete(id)
    else if (choice < 76) this.#reclaim()
    else if (choice < 79) this.#uncache(id)
    else if (choice < 90) await turns(1 + random.below(3))
    else if (choice < 96) await this.#settle()
    else if (choice < 98) await this.#crash()
    else await this.#close()
  }

  /** Crashes and restarts once more. Returns the problem that was found, if any. */
  async end(): Promise<string | undefined> {
    await this.#crash()
    await this.#close()
    return this.#problem
  }

  #append(id: string): void {
    const random = this.#random
    const log = this.#log(id)
    for (let i = 1 + random.below(3); i > 0; i--) {
      const gap = random.chance(0.1) ? random.below(10) : 0
      const batch = this.#batch(log.logEndOffset + gap, 1 + random.below(5))
      log.append(batch.bytes, batch.header)
      const model = this.#model.log(id) ?? empty
      const endOffset = log.logEndOffset
      const batches = [...model.batches, batch]
      const durable = this.#model.set(id, { ...model, endOffset, batches })
      log.whenDurable(endOffset).then(durable, () => {})
    }
  }

  #batch(baseOffset: number, count: number): MadeBatch {
    const random = this.#random
    return makeBatch({
      baseOffset,
      count,
      leaderEpoch: this.#epoch,
      maxTimestamp: random.below(1000),
      producerId: random.below(3) - 1,
      baseSequence: random.below(100),
      sizeBytes: random.chance(0.05) ? 61 + random.below(40_000) : 61 + random.below(500),
      seed: random.u32(),
    })
  }

  /** Reclaiming has no effect that is visible to readers, so the model is not updated. */
  #reclaim(): void {
    if (this.#replacing.size > 0) return
    const moving = this.#replacing
    moving.add('any')
    const done = this.#opened.reclaim().then(hasMoved => {
      if (hasMoved) this.moves += 1
    })
    done.finally(() => moving.delete('any')).catch(() => {})
  }

  /** Replaces a range of batches: each batch is kept unchanged, rewritten or removed. */
  #replace(id: string): void {
    const random = this.#random
    const log = this.#log(id)
    const model = this.#model.log(id) ?? empty
    const durable = model.batches.filter(batch => endOf(batch) <= log.durableEndOffset)
    if (durable.length === 0 || this.#replacing.has(id) || this.#replacing.has('any')) return
    const from = random.below(durable.length)
    const old = durable.slice(from, from + 1 + random.below(8))
    const outcome = random.pick(['move', 'compact'])
    const batches = old.flatMap((batch, i) => {
      const { baseOffset, lastOffsetDelta } = batch.header
      if (outcome === 'move' || random.chance(0.3)) return [batch]
      const isNeeded = i === old.length - 1 || random.chance(0.5)
      return isNeeded ? [this.#batch(baseOffset, lastOffsetDelta + 1)] : []
    })
    const infos = [...log.batches(0, log.logEndOffset)].slice(from, from + old.length)
    this.#replacing.add(id)
    const done = log.replace(infos, batches).then(isDone => {
      this.#replacing.delete(id)
      if (!isDone) throw new Error('the batches were not replaced')
      this.replacements += 1
    })
    const rest = [model.batches.slice(0, from), batches, model.batches.slice(from + old.length)]
    done.then(this.#model.set(id, { ...model, batches: rest.flat() }), () => {})
  }

  #uncache(id: string): void {
    const log = this.#log(id)
    log.uncache(log.logEndOffset - this.#random.below(12))
  }

  #truncate(id: string): void {
    const log = this.#log(id)
    const toOffset = log.logEndOffset - this.#random.below(12)
    this.#epoch += 1
    const done = log.truncate(Math.max(0, toOffset))
    this.#changed(id, done)
  }

  #advance(id: string): void {
    const log = this.#log(id)
    const { logStartOffset, durableEndOffset } = log
    const length = Math.max(0, durableEndOffset - logStartOffset)
    const offset = logStartOffset + this.#random.below(length + 1)
    if (offset === logStartOffset) return
    const { batches, remembered } = this.#model.log(id) ?? empty
    const gone = [...remembered, ...batches.filter(batch => endOf(batch) <= offset)]
    const kept = gone.filter(() => this.#random.chance(0.3))
    const done = log.setLogStartOffset(
      offset,
      kept.map(({ header }) => header.baseOffset),
    )
    this.#changed(id, done, kept)
  }

  #restart(id: string): void {
    const log = this.#log(id)
    this.#changed(id, log.restart(this.#random.below(1000)), [])
  }

  #delete(id: string): void {
    if (this.#model.log(id) === undefined) return
    const done = this.#opened.deleteLog(id)
    done.then(this.#model.set(id, undefined), () => {})
  }

  /** Updates the model to the log's new start and end offsets, dropping batches outside them. */
  #changed(id: string, done: Promise<void>, remembered?: readonly MadeBatch[]): void {
    const { logStartOffset: startOffset, logEndOffset: endOffset } = this.#log(id)
    const model = this.#model.log(id) ?? empty
    // A no-op resolves immediately, even if earlier changes are not durable yet.
    const isSame = model.startOffset === startOffset && model.endOffset === endOffset
    if (isSame && remembered === undefined) return
    const batches = model.batches.filter(({ header }) => {
      const lastOffset = header.baseOffset + header.lastOffsetDelta
      return lastOffset >= startOffset && lastOffset < endOffset
    })
    const kept = remembered ?? (startOffset < model.startOffset ? [] : model.remembered)
    done.then(this.#model.set(id, { startOffset, endOffset, batches, remembered: kept }), () => {})
  }

  #log(id: string) {
    const isNew = !this.#opened.logIds().includes(id)
    const log = this.#opened.log(id)
    if (isNew) this.#model.set(id, empty)
    return log
  }

  get #opened(): SegmentStore {
    if (this.#store === undefined) throw new Error('the store must be open')
    return this.#store
  }

  async #settle(): Promise<void> {
    const store = this.#opened
    for (const id of store.logIds()) {
      const log = store.log(id)
      await log.whenDurable(log.logEndOffset)
    }
  }

  async #crash(): Promise<void> {
    if (this.#diskLies) this.#engine.lie()
    this.crashes += 1
    this.drops += this.#engine.dropCount
    const crashed = this.#engine.crash(this.#random)
    this.#model.crashed()
    this.#replacing = new Set()
    this.#engine = await crashed
    await this.#open()
  }

  async #close(): Promise<void> {
    await this.#opened.close()
    if (this.#random.chance(0.2)) await this.#engine.drop(indexName)
    const { reasons } = await this.#open()
    this.#problem ??= reasons[0]
  }

  async #open(): Promise<RebuildLog> {
    const log = new RebuildLog()
    const hasIndex = this.#engine.list().includes(indexName)
    try {
      this.#store = await openSegmentStore(this.#engine, {
        log,
        indexCacheBytes: this.#random.pick([0, 3_000, 1_000_000]),
        pageRows: this.#random.pick([1, 3, 8, 1024]),
        checkpointRows: this.#random.pick([2, 10, 40, 1_000]),
        segmentBytes: this.#segmentBytes,
        commitBytes: 3_000,
        cacheBytes: this.#random.pick([0, 2_000, 1_000_000]),
        onFailure: error => {
          this.#problem = String(error)
        },
      })
      if (hasIndex && log.reasons.length === 0) this.resumes += 1
      this.#problem ??= log.unexpectedAfterCrash[0]
      if (this.#store.corruptLogs.size > 0) {
        this.#problem = [...this.#store.corruptLogs.values()].join()
      } else {
        this.#problem ??= this.#model.adopt(this.#store)
      }
    } catch (error) {
      this.#problem = String(error)
    }
    return log
  }
}

function endOf({ header }: MadeBatch): number {
  return header.baseOffset + header.lastOffsetDelta + 1
}

async function turns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise<void>(resolve => setImmediate(resolve))
}
