// A simulated disk that replays recorded events, and generates states that a power cut could leave:
// all flushed data, plus a random part of the unflushed data.

import { assert, present, type Random } from '@klamm/base'
import type { DiskEvent } from './recording.ts'

type Change = Extract<DiskEvent, { kind: 'write' | 'resize' }>

interface StoredFile {
  readonly isDirectory: boolean
  content: Uint8Array
  /** The unflushed changes, in order. */
  pending: Change[]
}

type Names = Map<string, StoredFile>

/**
 * A created, renamed or removed directory entry. The change is durable once its directory is
 * flushed.
 */
interface NameChange {
  readonly number: number
  readonly directory: string
  readonly apply: (names: Names) => void
}

/** The size of a sector, which the disk writes atomically. */
const sectorBytes = 512

/** The ways of choosing which unflushed writes survive. */
const survivalModes = [
  'nothing',
  'everything',
  'prefix',
  'someWrites',
  'someSectors',
  'lastWrite',
] as const
type SurvivalMode = (typeof survivalModes)[number]

export class RecordedDisk {
  readonly #names: Names = new Map([['', directory()]])
  readonly #durableNames: Names = new Map(this.#names)
  #nameChanges: NameChange[] = []

  apply(event: DiskEvent): void {
    const { path, number } = event
    switch (event.kind) {
      case 'write':
      case 'resize':
        this.#file(path).pending.push(event)
        break
      case 'flushed':
        this.#flushed(event)
        break
      case 'create': {
        const file = { isDirectory: false, content: new Uint8Array(0), pending: [] }
        this.#rename(number, parentOf(path), names => names.set(path, file))
        break
      }
      case 'makeDirectory': {
        const made = directory()
        this.#rename(number, parentOf(path), names => names.set(path, made))
        break
      }
      case 'rename':
        this.#rename(number, parentOf(path), names => move(names, path, event.to))
        break
      case 'remove':
        this.#rename(number, parentOf(path), names => names.delete(path))
        break
      case 'flush':
    }
  }

  /**
   * Returns one random state that a power cut could leave, as file contents by path. Directories
   * map to undefined.
   */
  survivors(random: Random): Map<string, Uint8Array | undefined> {
    const names: Names = new Map(this.#durableNames)
    // A file system's journal keeps directory changes in order, so a prefix of them survives.
    const count = random.below(this.#nameChanges.length + 1)
    for (const { apply } of this.#nameChanges.slice(0, count)) apply(names)
    const mode = random.pick(survivalModes)
    const found = new Map<string, Uint8Array | undefined>()
    for (const [path, file] of names) {
      if (path !== '' && !names.has(parentOf(path))) continue
      found.set(path, file.isDirectory ? undefined : contentAfter(file, mode, random))
    }
    return found
  }

  /** Whether there are unflushed changes that a power cut could lose. */
  get isAtRisk(): boolean {
    return (
      this.#nameChanges.length > 0 || this.#names.values().some(each => each.pending.length > 0)
    )
  }

  #file(path: string): StoredFile {
    return present(this.#names.get(path), 'a file must be created before it is written to')
  }

  #rename(number: number, of: string, apply: (names: Names) => void): void {
    apply(this.#names)
    this.#nameChanges.push({ number, directory: of, apply })
  }

  #flushed({ path, flush, isSingleWrite }: Extract<DiskEvent, { kind: 'flushed' }>): void {
    const file = this.#names.get(path)
    // The file was removed during the flush.
    if (file === undefined) return
    const isDurable = (number: number): boolean =>
      isSingleWrite ? number === flush : number < flush
    if (file.isDirectory) {
      const of = this.#nameChanges.filter(each => each.directory === path && isDurable(each.number))
      for (const { apply } of of) apply(this.#durableNames)
      this.#nameChanges = this.#nameChanges.filter(each => !of.includes(each))
      return
    }
    for (const change of file.pending) {
      if (isDurable(change.number)) file.content = changed(file.content, change)
    }
    file.pending = file.pending.filter(({ number }) => !isDurable(number))
  }
}

function directory(): StoredFile {
  return { isDirectory: true, content: new Uint8Array(0), pending: [] }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'))
}

function move(names: Names, from: string, to: string): void {
  for (const [path, file] of [...names]) {
    if (path !== from && !path.startsWith(`${from}/`)) continue
    names.delete(path)
    names.set(to + path.slice(from.length), file)
  }
}

function contentAfter(
  { content, pending }: StoredFile,
  mode: SurvivalMode,
  random: Random,
): Uint8Array {
  let after: Uint8Array = content.slice()
  const share = random.float()
  const prefix = random.below(pending.length + 1)
  for (const [i, change] of pending.entries()) {
    if (mode === 'nothing') break
    if (mode === 'prefix' && i >= prefix) break
    if (mode === 'lastWrite' && i < pending.length - 1) continue
    if (mode === 'someWrites' && !random.chance(share)) continue
    if (mode !== 'someSectors' || change.kind === 'resize') after = changed(after, change)
    else {
      for (const sector of sectorsOf(change)) {
        if (random.chance(share)) after = changed(after, sector)
      }
    }
  }
  return after
}

function* sectorsOf(write: Extract<Change, { kind: 'write' }>): Generator<Change> {
  const { offset, bytes } = write
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(bytes.length, at + sectorBytes - ((offset + at) % sectorBytes))
    yield { ...write, offset: offset + at, bytes: bytes.subarray(at, end) }
    at = end
  }
}

/** Applies a change to the content. A write that fits is applied in place. */
function changed(content: Uint8Array, change: Change): Uint8Array {
  if (change.kind === 'resize') return resized(content, change.length)
  const { offset, bytes } = change
  assert(offset >= 0, 'the offset of a write must not be negative')
  const all =
    content.length < offset + bytes.length ? resized(content, offset + bytes.length) : content
  all.set(bytes, offset)
  return all
}

/**
 * Returns a copy with the given length. Unwritten ranges are zeros, like the holes of a sparse
 * file.
 */
function resized(content: Uint8Array, length: number): Uint8Array {
  const other = new Uint8Array(length)
  other.set(content.subarray(0, length))
  return other
}
