// The generation of a data directory: which recoveries from a lost quorum its data descends from
// (docs/internals/design/controller.md#loss-of-quorum). A cluster's start with
// `backup.restoreIfEmpty` on empty disks counts as one. Until the first recovery, a cluster with
// configured voters also keeps its founding tokens here. Other clusters have no such file.

import { join } from 'node:path'
import { type Random, uuidFrom } from '@klamm/base'
import { ConfigError } from '@klamm/base/env'
import { readWithCopy, repairWithCopy, writeWithCopy } from './copied-file.ts'

/**
 * The random ids of the recoveries, concatenated, oldest first. Their number is the generation. Two
 * disks that were recovered separately have lineages of which neither begins with the other.
 */
export type Lineage = string

export const recoveryIdLength = 8

/** A lineage must fit into the first frame of a connection. */
export const maxGeneration = 256

export function generationOf(lineage: Lineage): number {
  return lineage.length / recoveryIdLength
}

/**
 * The lineage of a cluster that restores itself. Before it leaves no room for recoveries it starts
 * over, and clients of the previous cluster must then restart.
 */
export function restoredLineage(previous: Lineage, random: Random): Lineage {
  const kept = generationOf(previous) < maxGeneration - 16 ? previous : ''
  return kept + uuidFrom(random).slice(0, recoveryIdLength)
}

export function isLineage(value: unknown): value is Lineage {
  if (typeof value !== 'string' || !/^[\w-]*$/.test(value)) return false
  return Number.isInteger(generationOf(value)) && generationOf(value) <= maxGeneration
}

export interface StoredGeneration {
  readonly lineage: Lineage
  /** The later generation that this directory has learned of. It must never serve again. */
  readonly fencedBy?: Lineage | undefined
  /** The random token of a directory that was among the voters that founded its cluster. */
  readonly founder?: string | undefined
  /**
   * On a broker that `voters` does not list: by id, the token that each voter had when they first
   * met, or '' if it had none.
   */
  readonly founders?: Readonly<Record<number, string>> | undefined
}

export interface GenerationStore {
  /** Throws ConfigError if what is stored cannot be read. */
  read(): StoredGeneration
  /** Returns when the value is durable. */
  write(value: StoredGeneration): void
}

const fileName = 'generation.json'

/** Repairs the file or its copy from the other. Throws ConfigError if neither is valid. */
export function repairGenerationFile(directory: string): void {
  generationFile(directory).read()
  repairWithCopy(join(directory, fileName))
}

export function generationFile(directory: string): GenerationStore {
  const path = join(directory, fileName)
  return {
    read() {
      try {
        const text = readWithCopy(path)
        if (text === undefined) return { lineage: '' }
        const { lineage, fencedBy, founder, founders } = JSON.parse(text)
        if (isLineage(lineage) && isLineage(fencedBy ?? ''))
          return { lineage, fencedBy, founder, founders }
        throw new Error('its content is invalid')
      } catch (error) {
        throw new ConfigError(`${path} cannot be read: ${Object(error).message}`, { cause: error })
      }
    },
    write: value => writeWithCopy(path, `${JSON.stringify(value)}\n`),
  }
}

export function generationInMemory(): GenerationStore {
  let stored: StoredGeneration = { lineage: '' }
  return {
    read: () => stored,
    write(value) {
      stored = value
    },
  }
}
