// The format of a journal file, and its copy in memory. A record is one storage commit:
//
//   marker (u32), CRC-32C of the rest (u32), size of the puts (u32), puts
//   put: key length (u8), value length (u32), key, value
//
// The marker is random and is part of the file's name, so that a scan finds the records behind a
// damaged one, and takes no user's data for a record. Records have no sequence number: their keys
// ascend, so the keys give their order and show which of them LMDB has already.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { totalBytes } from '@klamm/base'
import type { Put } from '@klamm/base/env'
import { crc32c } from '@klamm/protocol'
import { ReadableFile, unlessDamaged } from './readable-file.ts'

export interface JournalPut {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

const [crcAt, sizeAt, headerBytes] = [4, 8, 12]
const putHeaderBytes = 5
const blockBytes = 4_096

export function journalName(marker: number): string {
  return `journal-${marker.toString(16).padStart(8, '0')}`
}

/** The paths of the journals in the directory of an LMDB environment. */
export function journalsIn(directory: string): string[] {
  const names = readdirSync(directory).filter(name => /^journal-[0-9a-f]{8}$/.test(name))
  return names.map(name => join(directory, name))
}

export interface StoredJournals {
  readonly paths: readonly string[]
  /** The intact records, in the order of their keys. Some may be in LMDB already. */
  readonly records: readonly JournalPut[][]
  /** Set if a bad block is where the next record would be. */
  readonly mayLackRecords: boolean
}

/** Reads the journals in the directory of an LMDB environment. Undefined if there are none. */
export function readJournals(directory: string): StoredJournals | undefined {
  const paths = journalsIn(directory)
  const journals = paths.map(readJournal)
  const records = journals.flatMap(journal => journal.records)
  records.sort((a, b) => Buffer.compare(firstKey(a), firstKey(b)))
  const mayLackRecords = journals.some(journal => journal.mayLackRecords)
  return paths.length === 0 ? undefined : { paths, records, mayLackRecords }
}

export function firstKey(record: readonly JournalPut[]): Uint8Array {
  return (record[0] as JournalPut).key
}

function readJournal(path: string): Omit<StoredJournals, 'paths'> {
  const { bytes, badBlocks } = readBlocks(path)
  const marker = Buffer.from(path.slice(-8), 'hex')
  const records: JournalPut[][] = []
  // The latest records follow each other from the start of the file, up to here.
  let next = 0
  for (let at = bytes.indexOf(marker); at >= 0 && at + headerBytes <= bytes.length;) {
    const end = endOfRecord(bytes, at)
    const isIntact =
      end <= bytes.length &&
      crc32c(bytes.subarray(at + sizeAt, end)) === bytes.readUInt32BE(at + crcAt)
    if (isIntact) {
      const puts: JournalPut[] = []
      for (let put = at + headerBytes; put < end; put = endOfPut(bytes, put)) {
        puts.push(putAt(bytes, put))
      }
      records.push(puts)
      if (at === next) next = end
    }
    at = bytes.indexOf(marker, isIntact ? end : at + 1)
  }
  const hasHeader = next + headerBytes <= bytes.length && bytes.indexOf(marker, next) === next
  const end = hasHeader ? endOfRecord(bytes, next) : next + headerBytes
  return { records, mayLackRecords: badBlocks.some(at => at < end && at + blockBytes > next) }
}

/** A bad block reads as zeros. `badBlocks` has the position of each. */
function readBlocks(path: string): { readonly bytes: Buffer; readonly badBlocks: number[] } {
  using file = new ReadableFile(path)
  const bytes = Buffer.alloc(file.size)
  const badBlocks: number[] = []
  for (let at = 0; at < bytes.length; at += blockBytes) {
    const block = bytes.subarray(at, at + blockBytes)
    if (unlessDamaged(() => file.read(at, block)) === undefined) badBlocks.push(at)
  }
  return { bytes, badBlocks }
}

function endOfRecord(bytes: Buffer, at: number): number {
  return at + headerBytes + bytes.readUInt32BE(at + sizeAt)
}

function endOfPut(bytes: Buffer, at: number): number {
  return at + putHeaderBytes + (bytes[at] as number) + bytes.readUInt32BE(at + 1)
}

function putAt(bytes: Buffer, at: number): JournalPut {
  const { buffer, byteOffset } = bytes
  const key = new Uint8Array(buffer, byteOffset + at + putHeaderBytes, bytes[at])
  const value = new Uint8Array(buffer, key.byteOffset + key.length, bytes.readUInt32BE(at + 1))
  return { key, value }
}

/** The size of the record for these puts. Infinite if a journal cannot hold them. */
export function recordBytes(puts: readonly Put[]): number {
  let sum = puts.length === 0 ? Number.POSITIVE_INFINITY : headerBytes
  for (const { key, value } of puts) {
    if (value === null || key.length < 1 || key.length > 64) return Number.POSITIVE_INFINITY
    sum += putHeaderBytes + key.length
    sum += value instanceof Uint8Array ? value.length : totalBytes(value)
  }
  return sum
}

/** The records that LMDB does not have yet, laid out as in the file. Keys must ascend. */
export class JournalRecords {
  readonly #bytes: Buffer
  readonly #marker: number
  /** Where each put starts. */
  readonly #starts: number[] = []
  #end = 0

  constructor(capacityBytes: number, marker: number) {
    this.#bytes = Buffer.alloc(capacityBytes)
    this.#marker = marker
  }

  /** The position of the next record. */
  get end(): number {
    return this.#end
  }

  get freeBytes(): number {
    return this.#bytes.length - this.#end
  }

  /** Returns the record, which is valid until `clear`. It must fit; see `recordBytes`. */
  append(puts: readonly Put[]): Uint8Array {
    const [bytes, start] = [this.#bytes, this.#end]
    let at = start + headerBytes
    for (const { key, value } of puts) {
      const putStart = at
      this.#starts.push(putStart)
      bytes[at] = key.length
      bytes.set(key, at + putHeaderBytes)
      at += putHeaderBytes + key.length
      const valueStart = at
      for (const part of value instanceof Uint8Array ? [value] : (value ?? [])) {
        bytes.set(part, at)
        at += part.length
      }
      bytes.writeUInt32BE(at - valueStart, putStart + 1)
    }
    this.#end = at
    bytes.writeUInt32BE(this.#marker, start)
    bytes.writeUInt32BE(at - start - headerBytes, start + sizeAt)
    bytes.writeUInt32BE(crc32c(this.#view(start + sizeAt, at)), start + crcAt)
    return this.#view(start, at)
  }

  /** The value is valid until `clear`. */
  find(key: Uint8Array): Uint8Array | undefined {
    const starts = this.#starts
    // Most reads are for older keys, which the first comparison excludes.
    for (let low = 0, high = starts.length, i = 0; low < high; i = (low + high) >>> 1) {
      const order = this.#compare(key, starts[i] as number)
      if (order === 0) return putAt(this.#bytes, starts[i] as number).value
      if (order < 0) high = i
      else low = i + 1
    }
    return undefined
  }

  /** All puts in order. They are valid until `clear`. */
  puts(): JournalPut[] {
    return this.#starts.map(at => putAt(this.#bytes, at))
  }

  clear(): void {
    this.#starts.length = 0
    this.#end = 0
  }

  #view(start: number, end: number): Uint8Array {
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + start, end - start)
  }

  #compare(key: Uint8Array, putStart: number): number {
    const bytes = this.#bytes
    const length = bytes[putStart] as number
    for (let i = 0; i < key.length && i < length; i++) {
      const order = (key[i] as number) - (bytes[putStart + putHeaderBytes + i] as number)
      if (order !== 0) return order
    }
    return key.length - length
  }
}
