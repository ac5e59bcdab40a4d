// Random histories against a model with one entry per offset. The model does not predict which
// records a fetch gets; it checks that each may be delivered, and that all are finished in the end.

import type { Random } from '@klamm/base'
import { seededTest } from '@klamm/base/testing'
import { batchAttribute } from '@klamm/protocol/batch-header'
import { expect } from 'vitest'
import type { ShareState } from '../../coordinator/share/core/share-state.ts'
import type { AcknowledgeType } from './acknowledgements.ts'
import { shareCounts } from './share-counts.ts'
import {
  type LogBatch,
  noKey,
  noRecord,
  type ShareInputs,
  type ShareRules,
} from './share-inputs.ts'
import { SharePartitionState } from './share-partition-state.ts'

interface ModelRecord {
  readonly key: number
  readonly state: 'available' | 'acquired' | 'deadLettering' | 'finished'
  readonly count: number
  readonly member?: string
  readonly dueMs: number
  /** Greater than `Model.storedVersion` if the record's last change is not stored yet. */
  readonly version: number
}

const members = ['a', 'b', 'c']
const wallOffsetMs = 1_000_000

class Model {
  readonly rules: ShareRules
  readonly #random: Random
  readonly #batches: LogBatch[] = []
  /** The records by offset. Contains only offsets that have a record to deliver. */
  #records = new Map<number, ModelRecord>()
  #state: SharePartitionState
  #durable = {
    state: { startOffset: 0, ranges: [] } as ShareState,
    records: new Map(this.#records),
  }
  #write: { state: ShareState; records: Map<number, ModelRecord>; version: number } | undefined
  #version = 0
  #storedVersion = 0
  #logEnd = 0
  #nowMs = 0

  constructor(random: Random) {
    this.#random = random
    const type = random.pick(['none', 'fixed'] as const)
    this.rules = {
      allowsRenewal: true,
      backoff: { type, delayMs: 30, maxDelayMs: 30, jitter: 0, topic: undefined },
      deadLetterTopic: random.chance(0.5) ? 'dlq' : undefined,
      deliveryLimit: random.pick([1, 2, 4]),
      isOrdered: random.chance(0.4),
      isReadCommitted: true,
      lockDurationMs: 100,
      maxRecordLocks: random.pick([3, 10, 100]),
    }
    this.#state = new SharePartitionState(this.#durable.state, 0, this.#moment())
  }

  append(): void {
    const random = this.#random
    const kind = random.pick(['plain', 'plain', 'plain', 'sparse', 'aborted', 'marker', 'gone'])
    const baseOffset = this.#logEnd
    this.#logEnd += 1 + random.below(6)
    let recordCount = 0
    for (let offset = baseOffset; offset < this.#logEnd; offset++) {
      if (kind === 'sparse' && random.chance(0.5)) continue
      recordCount += 1
      const key = random.pick([noKey, 1, 2, 3])
      const record = { key, state: 'available', count: 0, dueMs: 0, version: 0 } as const
      if (kind === 'plain' || kind === 'sparse') this.#records.set(offset, record)
    }
    if (kind === 'gone') return
    this.#batches.push({
      ...{ baseOffset, lastOffset: this.#logEnd - 1, recordCount, sizeInBytes: 10, crc: 0 },
      attributes: kind === 'marker' ? batchAttribute.control : 0,
      maxTimestamp: 0,
      isAborted: kind === 'aborted',
    })
  }

  acquire(member: string): void {
    const random = this.#random
    const maxRecords = 1 + random.below(8)
    const [isExact, maxBytes] = [random.chance(0.7), random.below(50)]
    const limits = { maxRecords, isExact, maxBytes, atLeastOneBatch: true }
    const { acquired, plan } = this.#state.acquire(member, limits, this.#inputs())
    let [count, previous] = [0, -1]
    for (const { firstOffset, lastOffset, deliveryCount } of acquired) {
      expect(firstOffset).toBeGreaterThan(previous)
      previous = lastOffset
      for (let offset = firstOffset; offset <= lastOffset; offset++, count++) {
        const record = this.#records.get(offset)
        if (record === undefined || !this.#isDeliverable(offset, record)) {
          throw new Error(`offset ${offset} must not be delivered: ${JSON.stringify(record)}`)
        }
        expect(deliveryCount).toBe(record.count + 1)
        const dueMs = this.#nowMs + this.rules.lockDurationMs
        this.#records.set(offset, {
          ...record,
          state: 'acquired',
          count: deliveryCount,
          member,
          dueMs,
        })
        const isSent = plan.batches.some(({ batch }) => contains(batch, offset))
        expect(isSent).toBe(true)
      }
    }
    if (isExact) expect(count).toBeLessThanOrEqual(maxRecords)
    expect(plan.batches.length).toBeLessThanOrEqual(Math.max(1, maxBytes / 10))
    // A member that holds no record for a repeated delivery can be given any record.
    const holdsRetry = [...this.#records.values()].some(r => r.member === member && r.count > 1)
    if (plan.hasWithheld) expect(holdsRetry).toBe(true)
    else if (count === 0) this.#expectNothingDeliverable()
  }

  acknowledge(member: string, type: AcknowledgeType, wanted?: number): void {
    const held = [...this.#records].filter(([, record]) => record.state === 'acquired')
    if (held.length === 0) return
    const first = wanted ?? this.#random.pick(held)[0]
    const end = first + 1 + (wanted === undefined ? this.#random.below(2) : 0)
    const offsets = end - first === 1 ? [first] : [first, first + 1]
    const isNotAttempted = this.#random.chance(0.2)
    const acknowledgement = { first, end, type, error: undefined, isNotAttempted }
    const error = this.#state.acknowledge(member, [acknowledgement], this.#inputs())
    const isHeld = offsets.every(offset => this.#records.get(offset)?.member === member)
    expect(error === undefined, `${type} of ${offsets} by ${member}`).toBe(isHeld)
    for (const offset of isHeld ? offsets : []) {
      const { key, count, version } = this.#records.get(offset)!
      const dueMs = this.#nowMs + this.rules.lockDurationMs
      if (type === 'renew') {
        this.#records.set(offset, { key, count, version, state: 'acquired', member, dueMs })
      } else if (type === 'release' && isNotAttempted) {
        this.#records.set(offset, { key, count: count - 1, version, state: 'available', dueMs: 0 })
      } else if (type === 'accept') this.#change(offset, 'finished')
      else this.#fail(offset, type)
    }
  }

  acceptAll(): void {
    for (const [offset, { member }] of this.#records) {
      if (member !== undefined) this.acknowledge(member, 'accept', offset)
    }
  }

  disconnect(member: string): void {
    this.#state.release(member, this.#inputs())
    for (const [offset, record] of this.#records) {
      if (record.member === member) this.#fail(offset, 'disconnect')
    }
  }

  pass(ms: number): void {
    this.#nowMs += ms
    this.#state.advance(this.#inputs())
    for (const [offset, { state, dueMs }] of this.#records) {
      if (state === 'acquired' && dueMs <= this.#nowMs) this.#fail(offset, 'expire')
    }
  }

  copyDeadLetters(): void {
    for (const range of [...this.#state.ranges]) {
      if (range.state !== 'deadLettering' || range.storage !== 'stored') continue
      this.#state.markCopied(range)
      for (let offset = range.first; offset < range.end; offset++) {
        expect(this.#records.get(offset)?.state).toBe('deadLettering')
        this.#change(offset, 'finished')
      }
    }
  }

  /** Also models the retry of a write that failed. */
  startWrite(): void {
    if (this.#write === undefined && !this.#state.hasChanges) return
    const state = this.#state.takeWrite(this.#moment())
    this.#write = { state, records: new Map(this.#records), version: this.#version }
    expect(state.ranges.length).toBeLessThanOrEqual(2 * this.rules.maxRecordLocks + 1)
  }

  completeWrite(): void {
    if (this.#write === undefined) return
    expect(this.#write.state.startOffset).toBeGreaterThanOrEqual(this.#durable.state.startOffset)
    this.#durable = this.#write
    this.#storedVersion = this.#write.version
    this.#write = undefined
    this.#state.stored()
  }

  /** The write in flight may or may not have been committed. */
  changeLeader(): void {
    if (this.#random.chance(0.5)) this.completeWrite()
    this.#write = undefined
    this.#state = new SharePartitionState(this.#durable.state, this.#logEnd, this.#moment())
    for (const [offset, { key }] of this.#records) {
      const { state = 'available', count = 0, dueMs = 0 } = this.#durable.records.get(offset) ?? {}
      const stored = state === 'acquired' ? { count: count - 1, dueMs: 0 } : { count, dueMs }
      const restored = state === 'acquired' ? 'available' : state
      this.#records.set(offset, { key, ...stored, state: restored, version: 0 })
    }
  }

  check(): void {
    const all = [...this.#records]
    const unfinished = all.filter(([, record]) => !this.#isDurablyFinished(record))
    expect(this.#state.startOffset).toBeLessThanOrEqual(unfinished[0]?.[0] ?? this.#logEnd)
    const count = (matches: (record: ModelRecord) => boolean) => {
      return all.filter(([, record]) => matches(record)).length
    }
    const { active, backingOff, deadLettering } = shareCounts(this.#state, this.#inputs())
    expect([active, backingOff, deadLettering]).toEqual([
      count(({ state }) => state === 'acquired'),
      count(({ state, dueMs }) => state === 'available' && dueMs > this.#nowMs),
      count(({ state }) => state === 'deadLettering'),
    ])
    expect(active + backingOff + deadLettering).toBeLessThanOrEqual(this.rules.maxRecordLocks)
  }

  get isComplete(): boolean {
    const { startOffset, ranges } = this.#durable.state
    const areFinished = [...this.#records.values()].every(each => this.#isDurablyFinished(each))
    return areFinished && startOffset === this.#logEnd && ranges.length === 0
  }

  /** A fetch may come back empty only if the window is full or every record has to wait. */
  #expectNothingDeliverable(): void {
    const window = this.#state.ranges.reduce((sum, { first, end }) => sum + end - first, 0)
    const end = window < this.rules.maxRecordLocks ? this.#logEnd : this.#state.endOffset
    for (const [offset, record] of this.#records) {
      if (offset < end && this.#isDeliverable(offset, record)) {
        throw new Error(`offset ${offset} was not delivered`)
      }
    }
  }

  #isDeliverable(offset: number, { key, state, dueMs, version }: ModelRecord): boolean {
    if (state !== 'available' || dueMs > this.#nowMs || version > this.#storedVersion) return false
    if (!this.rules.isOrdered || key === noKey) return true
    return [...this.#records].every(([other, record]) => {
      return other >= offset || record.key !== key || this.#isDurablyFinished(record)
    })
  }

  #isDurablyFinished({ state, version }: ModelRecord): boolean {
    return state === 'finished' && version <= this.#storedVersion
  }

  #fail(offset: number, how: string): void {
    const { deliveryLimit, deadLetterTopic, backoff } = this.rules
    const limit = how === 'release' ? deliveryLimit : Math.max(2, deliveryLimit)
    if (how === 'reject' || this.#records.get(offset)!.count >= limit) {
      this.#change(offset, deadLetterTopic === undefined ? 'finished' : 'deadLettering')
      return
    }
    const waits = backoff.type === 'fixed' && how !== 'disconnect'
    this.#change(offset, 'available', waits ? this.#nowMs + backoff.delayMs : 0)
  }

  #change(offset: number, state: ModelRecord['state'], dueMs = 0): void {
    const { key, count } = this.#records.get(offset)!
    this.#version += 1
    this.#records.set(offset, { key, count, state, dueMs, version: this.#version })
  }

  #moment() {
    return { nowMs: this.#nowMs, wallMs: this.#nowMs + wallOffsetMs }
  }

  #inputs(): ShareInputs {
    const batches = (from: number, to: number) => {
      return this.#batches.filter(batch => batch.lastOffset >= from && batch.baseOffset < to)
    }
    const log = {
      ...{ startOffset: 0, endOffset: this.#logEnd, mayRead: true, batches },
      keyHash: (offset: number) => this.#records.get(offset)?.key ?? noRecord,
      earlierAttempts: () => 0,
      ...{ localStartOffset: 0, loadedEnd: () => Number.POSITIVE_INFINITY },
    }
    return { log, rules: this.rules, isQueue: false, nowMs: this.#nowMs, random: this.#random }
  }
}

function contains({ baseOffset, lastOffset }: LogBatch, offset: number): boolean {
  return baseOffset <= offset && offset <= lastOffset
}

seededTest('every record is finished once, and delivered only when it may be', 40, random => {
  const model = new Model(random)
  const member = () => random.pick(members)
  const type = () => random.pick(['accept', 'accept', 'release', 'reject', 'renew'] as const)
  const steps: readonly [weight: number, step: () => void][] = [
    [2, () => model.append()],
    [5, () => model.acquire(member())],
    [12, () => model.acknowledge(member(), type())],
    [1, () => model.disconnect(member())],
    [2, () => model.pass(random.below(60))],
    [1, () => model.copyDeadLetters()],
    [4, () => model.startWrite()],
    [4, () => model.completeWrite()],
    [1, () => model.changeLeader()],
  ]
  const weighted = steps.flatMap(([weight, step]) => Array.from({ length: weight }, () => step))
  for (let i = 0; i < 300; i++) {
    random.pick(weighted)()
    model.check()
  }
  for (let round = 0; round < 500 && !model.isComplete; round++) {
    model.acquire('a')
    model.acceptAll()
    model.copyDeadLetters()
    model.startWrite()
    model.completeWrite()
    model.pass(10)
  }
  expect(model.isComplete).toBe(true)
})
