// Damages one file of a stopped broker's data directory, whichever file and whichever bytes.

import { globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Random } from '@klamm/base'

const blockBytes = 4_096
const kinds = ['0xff', 'noise', 'zeros', 'bit', 'bit', 'truncate', 'missing'] as const

/** The groups of files, each of which is as likely to be hit. */
export const fileGroups = {
  segment: /^segment-\d+\/data\.mdb$/,
  jobs: /^jobs-\d+\/data\.mdb$/,
  meta: /^meta(-copy)?\/data\.mdb$/,
  raft: /^raft(-\d+)?\/data\.mdb$/,
  index: /^index\/data\.mdb$/,
  schedule: /^schedule-\d+\/data\.mdb$/,
  journal: /\/journal-|^\.unsynced$/,
  other: /lock|born$|\.json/,
}

export type FileGroup = keyof typeof fileGroups

/** The paths of a group's files within the directory. The broker may be running. */
export function filesOf(directory: string, group: FileGroup): string[] {
  return globSync(['*', '*/*', '.unsynced', '.*lock'], { cwd: directory })
    .filter(name => fileGroups[group].test(name))
    .sort((a, b) => a.length - b.length || a.localeCompare(b))
}

/** Returns what was done. If the group has no file at the moment, a segment is damaged. */
export function damageFile(directory: string, group: FileGroup, random: Random): string {
  const names = filesOf(directory, group)
  if (names.length === 0 && group !== 'segment') return damageFile(directory, 'segment', random)
  // Earlier Raft stores are no longer in use.
  const name = random.pick(group === 'raft' ? names.slice(-1) : names)
  const path = join(directory, name)
  const kind = statSync(path).size === 0 ? 'missing' : random.pick(kinds)
  if (kind === 'missing') {
    const gone = name.endsWith('data.mdb') && random.chance(0.5) ? dirname(name) : name
    rmSync(join(directory, gone), { recursive: true })
    return `removed ${gone}`
  }
  const bytes = readFileSync(path)
  const start = random.pick(usedBlocks(bytes))
  const block = bytes.subarray(start, start + blockBytes)
  // The headers of pages and nodes are where a flipped bit does more than fail a checksum.
  const at = random.below(Math.min(block.length, random.pick([32, 168, blockBytes])))
  if (kind === 'bit') block.writeUInt8(block.readUInt8(at) ^ (1 << random.below(8)), at)
  else if (kind === 'noise') block.set(random.bytes(block.length))
  else if (kind !== 'truncate') block.fill(kind === 'zeros' ? 0 : 0xff)
  writeFileSync(path, kind === 'truncate' ? bytes.subarray(0, start + at) : bytes)
  return `${kind} at ${kind === 'bit' || kind === 'truncate' ? start + at : start} of ${name}`
}

/** The starts of the blocks that are not empty. */
function usedBlocks(bytes: Buffer): number[] {
  const starts = Array.from(
    { length: Math.ceil(bytes.length / blockBytes) },
    (_, i) => i * blockBytes,
  )
  return starts.filter(start => start === 0 || bytes.subarray(start, start + 64).some(Boolean))
}
