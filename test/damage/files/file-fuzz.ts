// Damages one small LMDB file in many ways. After each, it opens the file with the real engine,
// reads all of it, writes to it and reads it again. A failure can be a signal, so a test runs this
// in a child process: `npm run suite -- damage:files`.

import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { type Random, seededRandom } from '@klamm/base'
import {
  type Environment,
  type EnvironmentOptions,
  type Put,
  type StorageEngine,
  StorageError,
} from '@klamm/base/env'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'
import { openLmdbEngine } from '@klamm/broker'
import { crc32c } from '@klamm/protocol'

const pageBytes = 4_096
const name = 'file'

/** The checksums of the values, by the number in their key. */
type Contents = Map<number, number>

export type FileKind = 'segment' | 'table' | 'large table' | 'state'
export const fileKinds: readonly FileKind[] = ['table', 'state', 'segment', 'large table']

const optionsOf: Readonly<Record<FileKind, EnvironmentOptions>> = {
  segment: { appendOnly: true },
  table: { isDerived: true, isIntact },
  'large table': { isDerived: true, isIntact },
  state: { isIntact },
}

export interface Outcomes {
  /** The damage changed nothing that is read. */
  harmless: number
  reported: number
}

/** Throws, with the damage in its message, if a read is wrong or an error is not `corrupt`. */
export async function fuzzFile(kind: FileKind, seed: number, count: number): Promise<Outcomes> {
  const random = seededRandom(`${kind} ${seed}`)
  const directory = temporaryDirectory()
  await using stack = new AsyncDisposableStack()
  stack.defer(() => removeDirectory(directory))
  const engine = stack.adopt(openLmdbEngine({ directory, durability: 'memory' }), each =>
    each.close(),
  )
  const path = join(directory, name, 'data.mdb')
  const contents: Contents = new Map()
  // Every round opens an intact file, which must pass all checks.
  for (let round = 0; round < 4; round++) {
    await withFile(engine, kind, async file => {
      if (file.isWritable?.() === false) throw new Error('an intact file is not writable')
      for (let i = 0; i < 5; i++) await file.commit(changes(kind, contents, random, round < 3))
      expectContents(file, kind, contents)
    })
  }
  const intact = readFileSync(path)
  const outcomes = { harmless: 0, reported: 0 }
  for (let i = 0; i < count; i++) {
    const [bytes, what] = damaged(intact, random)
    // Replacing a file by truncation makes some file systems flush it.
    rmSync(path)
    writeFileSync(path, bytes)
    try {
      await withFile(engine, kind, file =>
        exercise(file, kind, new Map(contents), random.fork(what)),
      )
      outcomes.harmless += 1
    } catch (cause) {
      if (!(cause instanceof StorageError) || cause.code !== 'corrupt') {
        throw new Error(`${kind}, seed ${seed}, ${what}: ${String(cause)}`, { cause })
      }
      outcomes.reported += 1
    }
  }
  return outcomes
}

async function exercise(
  file: Environment,
  kind: FileKind,
  contents: Contents,
  random: Random,
): Promise<void> {
  // Half of the time, LMDB gets to the file before a read has found the damage.
  const readsFirst = random.chance(0.5)
  if (readsFirst) expectContents(file, kind, contents)
  if (file.isWritable?.() !== false) {
    for (let i = 0; i < 3; i++) await file.commit(changes(kind, contents, random, false))
  }
  try {
    expectContents(file, kind, contents)
  } catch (cause) {
    if (readsFirst) throw new Error(`a write has destroyed data: ${String(cause)}`, { cause })
    throw cause
  }
}

/** Reads as the stores do: they verify checksums, and know which keys a segment has. */
function expectContents(file: Environment, kind: FileKind, contents: Contents): void {
  const verified = (key: Uint8Array, value: Uint8Array): number => {
    if (isIntact(key, value)) return Buffer.from(value.subarray(0, 4)).readUInt32BE()
    throw new StorageError('corrupt', 'a checksum is wrong')
  }
  // A segment's end is the one thing that its reader does not know.
  const last = Math.max(...contents.keys())
  for (const [id, checksum] of contents) {
    const value = file.get(keyOf(id))
    if (value === undefined && kind === 'segment') {
      file.visit(keyOf(Math.min(id, last - 1)), undefined, (key, each) => verified(key, each) >= 0)
      if (id < last) continue
    }
    if (value === undefined) throw new Error(`key ${id} is missing`)
    if (verified(keyOf(id), value) !== checksum) throw new Error(`key ${id} has an earlier value`)
  }
  const visited: Contents = new Map()
  file.visit(undefined, undefined, (key, value) => {
    const checksum = verified(key, value)
    return visited.set(Buffer.from(key).readUInt32BE(4), checksum).size > 0
  })
  if (!isDeepStrictEqual(visited, contents)) throw new Error('a visit has other entries')
}

/** Returns the puts of one commit, and applies them to `contents`. */
function changes(kind: FileKind, contents: Contents, random: Random, grows: boolean): Put[] {
  const largeBytes = kind === 'large table' && grows ? 120_000 : 5_000
  return Array.from({ length: 1 + random.below(16) }, () => {
    const id = kind === 'segment' ? contents.size : random.below(120)
    const key = keyOf(id)
    if (kind !== 'segment' && random.chance(0.2)) {
      contents.delete(id)
      return { key, value: null }
    }
    const value = Buffer.alloc(random.pick([20, 20, 300, 600, largeBytes]), random.bytes(4))
    contents.set(id, crc32c(value.subarray(4), crc32c(key)))
    value.writeUInt32BE(contents.get(id) ?? 0)
    return { key, value }
  })
}

/** Most bits are flipped where a page has its structure, because the others are in values. */
function damaged(intact: Buffer, random: Random): [Buffer, string] {
  const bytes = Buffer.from(intact)
  const pages = Array.from({ length: bytes.length / pageBytes }, (_, page) => page)
  const treePages = pages.filter(page => {
    const at = page * pageBytes
    return page < 2 || (bytes.readUInt32LE(at) === page && bytes.readUInt16LE(at + 18) <= 4)
  })
  const page = random.pick(random.chance(0.2) ? [0, 1] : treePages)
  const start = page * pageBytes
  const how = random.pick(['bit', 'bit', 'bit', 'bit', 'bit', 'bit', 'byte', 'block', 'end'])
  if (how === 'end') {
    const length = random.chance(0.5) ? start : random.below(bytes.length)
    return [bytes.subarray(0, length), `truncated to ${length} bytes`]
  }
  if (how === 'block') {
    const fill = random.pick([0, 0xff, 'noise'] as const)
    bytes.fill(fill === 'noise' ? random.bytes(pageBytes) : fill, start, start + pageBytes)
    return [bytes, `page ${page} filled with ${fill}`]
  }
  const at = start + structureOffset(bytes.subarray(start, start + pageBytes), page, random)
  const mask = how === 'bit' ? 1 << random.below(8) : 1 + random.below(255)
  bytes.writeUInt8(bytes.readUInt8(at) ^ mask, at)
  return [bytes, `byte ${at - start} of page ${page} xor ${mask}`]
}

function structureOffset(bytes: Buffer, page: number, random: Random): number {
  if (page < 2) return random.below(168)
  const nodeCount = bytes.readUInt16LE(18) === 4 ? 0 : bytes.readUInt16LE(20) / 2
  if (nodeCount === 0 || random.chance(0.3)) return random.below(24 + 2 * nodeCount)
  const node = 24 + bytes.readUInt16LE(24 + 2 * random.below(nodeCount))
  // The node's header and key, and an overflow reference or the start of a list of free pages.
  return Math.min(pageBytes - 1, node + random.below(random.pick([1, 8, 48])))
}

async function withFile(
  engine: StorageEngine,
  kind: FileKind,
  use: (file: Environment) => Promise<void>,
): Promise<void> {
  const file = engine.open(name, optionsOf[kind])
  try {
    await use(file)
  } finally {
    await file.close()
  }
}

function keyOf(id: number): Uint8Array {
  const key = Buffer.alloc(8)
  key.writeUInt32BE(id, 4)
  return new Uint8Array(key)
}

function isIntact(key: Uint8Array, value: Uint8Array): boolean {
  if (value.length < 4) return false
  return Buffer.from(value.subarray(0, 4)).readUInt32BE() === crc32c(value.subarray(4), crc32c(key))
}
