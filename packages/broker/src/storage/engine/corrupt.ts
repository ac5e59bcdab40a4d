// Damages the stored data of a stopped broker, for fault injection. It always hits bytes that are
// in use, because damage to a free page would let a test pass for the wrong reason.

import { closeSync, openSync, readSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import type { Random } from '@klamm/base'
import type { StorageEngine } from '@klamm/base/env'
import { writeAt } from '../disk/disk-files.ts'
import { environmentNames } from './data-directory.ts'
import { pageHeader } from './lmdb-header.ts'
import { LmdbPages } from './lmdb-pages.ts'

/** The names of the storage environments with each kind of data. */
const namesOf = {
  log: /^segment-/,
  metadata: /^raft(-\d+)?$/,
  identity: /^meta$/,
  jobs: /^jobs-/,
  schedule: /^schedule-/,
  index: /^index$/,
}

export interface Corruption {
  readonly target: keyof typeof namesOf
  readonly how: 'flipBit' | 'overwrite' | 'truncate' | 'delete'
  readonly random: Random
}

/** Returns the damaged file, relative to `directory`. Undefined if there is no such data. */
export function corruptFile(directory: string, corruption: Corruption): string | undefined {
  const { how, random } = corruption
  for (const name of candidates(environmentNames(directory), corruption)) {
    const [file, path] = [join(name, 'data.mdb'), join(directory, name, 'data.mdb')]
    using pages = new LmdbPages(path)
    const leaves = Array.from(
      pages.leavesBelow(pages.metas[0]?.tree.page ?? -1),
      ({ page }) => page,
    )
    const leaf = leaves.length === 0 ? undefined : pages.leaf(random.pick(leaves))
    if (leaf === undefined) continue
    const leafAt = leaf.page * pages.pageBytes
    if (how === 'delete') rmSync(path)
    else if (how === 'truncate') truncateSync(path, leafAt)
    else if (how === 'overwrite') change(path, leafAt, () => random.bytes(pages.pageBytes))
    else {
      const { value } = random.pick(leaf.entries)
      const valueAt =
        value instanceof Uint8Array
          ? leafAt + value.byteOffset + random.below(value.length)
          : value.page * pages.pageBytes + pageHeader.bytes + random.below(value.bytes)
      change(path, valueAt, byte => Uint8Array.of(byte ^ (1 << random.below(8))))
    }
    return file
  }
  return undefined
}

/** The same for storage in memory, which has values but no pages. Returns the environment. */
export async function corruptValues(
  engine: StorageEngine,
  corruption: Corruption,
): Promise<string | undefined> {
  const { how, random } = corruption
  for (const name of candidates(engine.list(), corruption)) {
    const environment = engine.open(name)
    const keys: Uint8Array[] = []
    environment.visit(undefined, undefined, key => keys.push(key.slice()) > 0)
    const lost = keys.slice(how === 'delete' ? 0 : random.below(Math.max(1, keys.length)))
    const [key] = lost
    const value = key && environment.get(key)
    if (key !== undefined && value !== undefined) {
      const at = random.below(value.length)
      value[at] = (value[at] as number) ^ (1 << random.below(8))
      const damaged = how === 'overwrite' ? random.bytes(value.length) : value
      const removes = how === 'delete' || how === 'truncate'
      const puts = removes ? lost.map(key => ({ key, value: null })) : [{ key, value: damaged }]
      await environment.commit(puts)
    }
    await environment.close()
    if (key !== undefined) return name
  }
  return undefined
}

function candidates(names: readonly string[], { target, random }: Corruption): string[] {
  const found = names.filter(name => namesOf[target].test(name))
  // Of several Raft stores, only the last is in use.
  const last = found.toSorted((a, b) => a.length - b.length).slice(-1)
  const first = random.below(Math.max(1, found.length))
  return target === 'log' ? [...found.slice(first), ...found.slice(0, first)] : last
}

function change(path: string, at: number, replace: (byte: number) => Uint8Array): void {
  const [descriptor, byte] = [openSync(path, 'r+'), Buffer.alloc(1)]
  try {
    readSync(descriptor, byte, 0, 1, at)
    writeAt(descriptor, at, replace(byte.readUInt8()), false)
  } finally {
    closeSync(descriptor)
  }
}
