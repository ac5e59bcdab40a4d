// The data directory of a single-host cluster. It records the cluster's identity and layout, and is
// locked so that only one process uses it.
//
//    <data>/cluster.json   the cluster's id and brokers (`ClusterRecord`); it has a copy
//    <data>/broker-<id>/   one directory per broker, managed by that broker after its first start

import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ConfigError, messageOf, StorageError } from '@klamm/base/env'
import { jsonIn, lockDirectory } from '@klamm/base/node'
import { readWithCopy, repairWithCopy, writeWithCopy } from '@klamm/node/directory/copied-file'
import { isFirstStart, isUnused, markFirstStart } from '@klamm/node/directory/first-start'
import { forgetRestored, readRestored } from '@klamm/node/directory/restored'
import { z } from 'zod'
import type { CheckedSpec } from '../spec.ts'
import { type ClusterRecord, restoredRecord } from './cluster-record.ts'

const formatVersion = 2
/** Adding a broker and removing it again changes only this field. */
const counter = 'nextBrokerId' satisfies keyof ClusterRecord

const uuid = z.string().length(22)

const contentSchema = z.strictObject({
  formatVersion: z.literal(formatVersion),
  clusterId: uuid,
  zones: z.array(z.string()).min(1),
  brokersPerZone: z.number().int().min(1),
  brokers: z.array(
    z.strictObject({
      brokerId: z.number().int().min(0),
      zone: z.string(),
      directoryId: uuid,
      isVoter: z.boolean(),
      host: z.string().optional(),
      portOffset: z.number().int().min(0).optional(),
    }),
  ),
  nextBrokerId: z.number().int().min(1),
}) satisfies z.ZodType<ClusterRecord>

export class ClusterDirectory implements AsyncDisposable {
  readonly path: string
  /** The contents of cluster.json at the time the directory was opened. */
  readonly record: ClusterRecord
  readonly #lock: Disposable

  private constructor(path: string, record: ClusterRecord, lock: Disposable) {
    this.path = path
    this.record = record
    this.#lock = lock
  }

  /**
   * Locks the directory, creating it if needed. Throws ConfigError, without changing anything, if
   * the directory is in use, holds other data, or holds a cluster with a different layout. `fresh`
   * is the record for a directory that holds no cluster.
   */
  static async open(
    path: string,
    spec: CheckedSpec,
    fresh: () => ClusterRecord,
  ): Promise<ClusterDirectory> {
    makeDirectory(path)
    const lock = acquireLock(path)
    try {
      const record =
        (await readClusterRecord(path)) ?? adopt(path, spec) ?? (await create(path, fresh()))
      checkLayout(path, record, spec)
      repairWithCopy(join(path, 'cluster.json'), counter)
      forgetRestored(path)
      return new ClusterDirectory(path, record, lock)
    } catch (error) {
      lock[Symbol.dispose]()
      throw error
    }
  }

  /** Writes cluster.json, and resolves when the file has been flushed to disk. */
  async save(record: ClusterRecord): Promise<void> {
    write(this.path, record)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#lock[Symbol.dispose]()
  }
}

function makeDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 })
  } catch (error) {
    throw new ConfigError(`data directory ${path}: ${messageOf(error)}`, { cause: error })
  }
}

function acquireLock(path: string): Disposable {
  try {
    return lockDirectory(path)
  } catch (error) {
    if (!(error instanceof StorageError)) throw error
    if (error.code !== 'inUse') throw new ConfigError(error.message, { cause: error })
    throw new ConfigError(`data directory ${path} is in use by another process`, { cause: error })
  }
}

/** Reads cluster.json, which needs no lock. Returns undefined if `path` holds no cluster yet. */
export async function readClusterRecord(path: string): Promise<ClusterRecord | undefined> {
  const file = join(path, 'cluster.json')
  let text: string | undefined
  try {
    text = readWithCopy(file, counter)
  } catch (error) {
    throw new ConfigError(`data directory ${path}: ${messageOf(error)}`, { cause: error })
  }
  // The copy alone is no cluster: the rest was deleted, or the first start was interrupted.
  if (text === undefined || (!existsSync(file) && usedDirectory(path) === undefined))
    return undefined
  const parsed = contentSchema.safeParse(jsonIn(text))
  if (parsed.success) {
    const { formatVersion: _, ...record } = parsed.data
    return record
  }
  throw new ConfigError(
    `data directory ${path} has a cluster.json that is invalid or from an unsupported version`,
  )
}

/** Records the cluster that a restore has written, if any. */
function adopt(path: string, spec: CheckedSpec): ClusterRecord | undefined {
  const restored = readRestored(path)
  const record = restored && restoredRecord(restored, spec)
  if (record !== undefined) write(path, record)
  return record
}

async function create(path: string, record: ClusterRecord): Promise<ClusterRecord> {
  refuseOrphans(path)
  for (const { brokerId } of record.brokers) {
    const directory = join(path, `broker-${brokerId}`)
    // Remove leftovers of a first start that was interrupted before cluster.json was written.
    rmSync(directory, { recursive: true, force: true })
    await markFirstStart(directory)
  }
  write(path, record)
  return record
}

/**
 * Throws if a broker directory contains data although cluster.json is missing. Such data must not
 * be deleted as leftovers, because the operator may be able to restore cluster.json from a backup.
 */
function refuseOrphans(path: string): void {
  const name = usedDirectory(path)
  if (name === undefined) return
  throw new ConfigError(
    `data directory ${path} contains data in ${name}, but its cluster.json is missing: ` +
      'restore that file, or use another directory',
  )
}

/** The name of a broker's directory that has data, if there is one. */
function usedDirectory(path: string): string | undefined {
  return readdirSync(path).find(name => {
    const directory = join(path, name)
    return /^broker-\d+$/.test(name) && !isFirstStart(directory) && !isUnused(directory)
  })
}

function write(path: string, record: ClusterRecord): void {
  const text = JSON.stringify({ formatVersion, ...record }, undefined, 2)
  writeWithCopy(join(path, 'cluster.json'), `${text}\n`)
}

function checkLayout(path: string, record: ClusterRecord, spec: CheckedSpec): void {
  const { zones, brokersPerZone } = record
  const isSame =
    brokersPerZone === spec.brokersPerZone && zones.join('\n') === spec.zones.join('\n')
  if (isSame) return
  throw new ConfigError(
    `data directory ${path} holds another cluster: ${zones.length} zones (${zones.join(', ')}) ` +
      `with ${brokersPerZone} broker${brokersPerZone === 1 ? '' : 's'} each`,
  )
}
