// The clients' view of one partition: the values that were sent, acknowledged and read, indexed by
// value and by offset. Time and memory are linear in the number of records.

import { KeyPlaces } from './key-places.ts'
import { NumberTable } from './number-table.ts'
import type { Findings } from './rules.ts'

/** The values of one send. */
interface Sending {
  readonly value: number
  readonly count: number
  /** The highest known end offset when the send started. */
  readonly endBefore: number
}

interface Passage {
  readonly process: string
  /** The offset that the process was expected to read next. */
  readonly from: number
  /** The offset that the process actually read next. */
  readonly to: number
}

/** Special values in `#told`. There, 0 means no response, and an offset is stored as offset + 2. */
const ackedSomewhere = 1
const failed = 0xffff_ffff

export class PartitionLog {
  readonly name: string
  /** Its values were sent to another partition, and copied here. */
  isCopy = false
  readonly #findings: Findings
  readonly #processes: string[] = ['']
  readonly #processIndexes = new Map<string, number>()
  /** By value: the process that sent it, as an index into `#processes`. */
  readonly #writers = new NumberTable()
  /** By value: the result that its sender received. */
  readonly #told = new NumberTable()
  /** By value: the offset + 1 at which it was first read. */
  readonly #offsets = new NumberTable()
  /** By offset: the value + 1 that was first read there. */
  readonly #values = new NumberTable()
  /** The sends for which no offset was returned. */
  readonly #unplaced: Sending[] = []
  readonly #passages: Passage[] = []
  /** The highest known end offset. Records sent from now on must not be stored before it. */
  #knownEnd = 0
  #readEnd = 0
  #isComplete = false
  /** Set only if the partition is compacted. */
  #keys: KeyPlaces | undefined

  constructor(name: string, findings: Findings) {
    this.name = name
    this.#findings = findings
  }

  /**
   * Marks the partition as compacted. Values that are equal modulo `keyCount` share a key, and only
   * the last of them must remain.
   */
  compacts(keyCount: number): void {
    this.#keys ??= new KeyPlaces(keyCount)
  }

  /**
   * Whether every value ever stored in the log was read. Always false for a compacted partition.
   */
  get isFullyRead(): boolean {
    return this.#isComplete && this.#keys === undefined
  }

  wasRead(value: number): boolean {
    return this.#offsets.get(value) > 0
  }

  /** The values that were read, in offset order. */
  *readValues(): Generator<number, undefined> {
    for (const [, valueAndOne] of this.#values.entries()) yield valueAndOne - 1
  }

  invoked(process: string, value: number, count: number): Sending {
    const index = this.#processIndexes.get(process) ?? this.#processes.push(process) - 1
    this.#processIndexes.set(process, index)
    for (let each = value; each < value + count; each++) this.#writers.set(each, index)
    this.#isComplete = false
    return { value, count, endBefore: this.#knownEnd }
  }

  acked(sending: Sending, offset: number): void {
    const { value, count, endBefore } = sending
    for (let each = value; each < value + count; each++) this.#told.set(each, ackedSomewhere)
    for (let i = 0; i < count && this.#keys !== undefined; i++) {
      this.#keys.learns(value + i, offset < 0 ? endBefore : offset + i)
    }
    if (offset < 0) {
      this.#unplaced.push(sending)
      return
    }
    this.#told.set(value, offset + 2)
    this.learnsEnd(offset + count)
    const readAt = this.#offsets.get(value) - 1
    if (readAt >= 0 && readAt !== offset) this.#misplaced(value, readAt, offset)
    if (offset < endBefore) this.#tooEarly(value, offset, endBefore)
  }

  failed({ value, count }: Sending): void {
    for (let each = value; each < value + count; each++) {
      this.#told.set(each, failed)
      const readAt = this.#offsets.get(each) - 1
      if (readAt >= 0) this.#aborted(each, readAt)
    }
  }

  /** Records a send whose outcome is unknown. */
  unknown(sending: Sending): void {
    this.#unplaced.push(sending)
  }

  polled(process: string, offset: number, value: number, count: number): void {
    for (let i = 0; i < count; i++) {
      this.#polledOne(offset + i, value + i)
      this.#keys?.reads(process, value + i, offset + i)
    }
    this.#readEnd = Math.max(this.#readEnd, offset + count)
    this.learnsEnd(offset + count)
  }

  /** Records that a process at position `from` continued reading at `to`. */
  passed(process: string, from: number, to: number): void {
    if (to > from) this.#passages.push({ process, from, to })
  }

  /** Records that all offsets before `end` have been assigned. */
  learnsEnd(end: number): void {
    this.#knownEnd = Math.max(this.#knownEnd, end)
  }

  /** Discards the record of a process's reads, which do not predict what it will read next. */
  forgets(process: string): void {
    this.#keys?.forgets(process)
  }

  /** Called when sending has finished and the process has read the whole partition. */
  complete(process: string): void {
    this.#isComplete = true
    for (const { value, offset } of this.#keys?.lostTo(process) ?? []) {
      const what = `${process} finds no record with the key of ${value} from offset ${offset}`
      this.#findings.add('compaction-lost-latest', this.name, what, {
        values: [value],
        offsets: [offset],
      })
    }
  }

  /**
   * The first value that any process has read between `from` and `to` (exclusive), with its offset.
   * Skips records that compaction may have removed.
   */
  firstBetween(from: number, to: number): { offset: number; value: number } | undefined {
    for (let offset = from; offset < Math.min(to, this.#readEnd); offset++) {
      const value = this.#values.get(offset) - 1
      if (value >= 0 && this.#mustBeThere(value, offset)) return { offset, value }
    }
    return undefined
  }

  /** Runs the final checks after the last event. */
  end(): void {
    this.#findLost()
    this.#findDisorder()
    for (const { process, from, to } of this.#passages) {
      const missed = this.firstBetween(from, to)
      if (missed === undefined) continue
      const { offset, value } = missed
      const what = `${process} skips from ${from - 1} to ${to}; others read ${value} at ${offset}`
      this.#findings.add('poll-skip', this.name, what, {
        values: [value],
        offsets: [from - 1, offset, to],
      })
    }
    for (const { value, count, endBefore } of this.#unplaced) {
      for (let each = value; each < value + count; each++) {
        const offset = this.#offsets.get(each) - 1
        if (offset >= 0 && offset < endBefore) this.#tooEarly(each, offset, endBefore)
      }
    }
  }

  /**
   * Whether the record cannot have been compacted away. Until the whole partition has been read, an
   * unknown later record may have the same key.
   */
  #mustBeThere(value: number, offset: number): boolean {
    return this.#keys === undefined || (this.#isComplete && this.#keys.isLast(value, offset))
  }

  #polledOne(offset: number, value: number): void {
    const there = this.#values.get(offset) - 1
    const before = this.#offsets.get(value) - 1
    if (there === value && before === offset) return
    const writer = this.#writers.get(value)
    const about = { values: [value], offsets: [offset] }
    if (writer === 0 && !this.isCopy) {
      this.#findings.add('phantom', this.name, `${value} is read at ${offset}`, about)
    }
    if (there < 0) this.#values.set(offset, value + 1)
    else if (there !== value) {
      const what = `offset ${offset} has both ${there} and ${value}`
      this.#findings.add('inconsistent-offsets', this.name, what, {
        values: [there, value],
        offsets: [offset],
      })
    }
    if (before >= 0) {
      if (before === offset) return
      const what = `${value} is at ${before} and at ${offset}`
      this.#findings.add('duplicate', this.name, what, {
        values: [value],
        offsets: [before, offset],
      })
      return
    }
    this.#offsets.set(value, offset + 1)
    const told = this.#told.get(value)
    if (told === failed) this.#aborted(value, offset)
    else if (told > ackedSomewhere && told - 2 !== offset) {
      this.#misplaced(value, offset, told - 2)
    }
  }

  /** Finds values that were acknowledged but never read. */
  #findLost(): void {
    // In a compacted partition, only the last record of each key must remain; see `complete`.
    if (this.#keys !== undefined) return
    // The last known offset so far, used for values that were acknowledged without an offset.
    let place = 0
    for (const [value, told] of this.#told.entries()) {
      if (told === failed) continue
      const isPlaced = told > ackedSomewhere
      const readAt = this.#offsets.get(value) - 1
      if (readAt >= 0 || isPlaced) place = readAt >= 0 ? readAt : told - 2
      if (readAt >= 0) continue
      const wasPassed = isPlaced && place < this.#readEnd
      if (!wasPassed && !this.#isComplete) continue
      const where = isPlaced ? `was acknowledged at ${place}` : 'was acknowledged'
      const offsets = [place - 1, place, place + 1]
      const rule = wasPassed || place + 1 < this.#readEnd ? 'lost-write' : 'unseen'
      this.#findings.add(rule, this.name, `${value} ${where}`, { values: [value], offsets })
    }
  }

  #findDisorder(): void {
    const last = new Array<number>(this.#processes.length).fill(-1)
    for (const [offset, valueAndOne] of this.#values.entries()) {
      const value = valueAndOne - 1
      const writer = this.#writers.get(value)
      const before = last[writer] ?? -1
      // Values that were never sent, and duplicates, are already reported under other rules.
      if (writer === 0 || this.#offsets.get(value) - 1 !== offset) continue
      if (before > value) {
        const what = `${this.#processes[writer]} sent ${value} before ${before}, but it is later,`
        this.#findings.add('send-order', this.name, `${what} at ${offset}`, {
          values: [value, before],
          offsets: [offset],
        })
      } else last[writer] = value
    }
  }

  #aborted(value: number, offset: number): void {
    const what = `${value} is read at ${offset}`
    this.#findings.add('aborted-read', this.name, what, { values: [value], offsets: [offset] })
  }

  #misplaced(value: number, readAt: number, told: number): void {
    const what = `${value} is at ${readAt} and was acknowledged at ${told}`
    this.#findings.add('misplaced', this.name, what, { values: [value], offsets: [readAt, told] })
  }

  #tooEarly(value: number, offset: number, endBefore: number): void {
    const what = `${value} is at ${offset}, but offset ${endBefore - 1} existed before it was sent`
    this.#findings.add('realtime-order', this.name, what, {
      values: [value],
      offsets: [offset, endBefore - 1],
    })
  }
}
