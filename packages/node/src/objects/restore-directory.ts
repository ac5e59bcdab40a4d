// Restores a point of a backup into a directory, with one subdirectory per broker.

import { mkdirSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { uuidFrom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { lockDirectory, nodeClock, removeTree, systemRandom } from '@klamm/base/node'
import { openLmdbEngine } from '@klamm/broker'
import { leasedLineage } from '@klamm/broker/lease'
import {
  type OnProgress,
  type RestoredBroker,
  RestoreError,
  type RestorePoint,
  restore,
} from '@klamm/broker/restore'
import { generationFile } from '../directory/generation.ts'
import {
  brokerDirectory,
  isRestorable,
  type RestoredCluster,
  writeRestored,
} from '../directory/restored.ts'

export type PlannedBroker = Omit<RestoredCluster['brokers'][number], 'directoryId'>

export interface DirectoryRestore {
  readonly path: string
  readonly brokers: readonly PlannedBroker[]
  /** See `restore`. */
  readonly continuesHistory?: boolean
  readonly cloneId?: string | undefined
  readonly onProgress: OnProgress
}

/** Throws RestoreError. */
export function checkRestorable(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === false) {
    throw new RestoreError('occupied', `${path} is not a directory`)
  }
  if (isRestorable(path)) return
  throw new RestoreError('occupied', `${path} is not empty: restore into a new or empty directory`)
}

/**
 * Resolves with the history to which the restored cluster writes. Rejects with RestoreError,
 * ObjectStoreError or StorageError; nothing then starts on the directory.
 */
export async function restoreDirectory(
  point: RestorePoint,
  { path, brokers: planned, continuesHistory, cloneId, onProgress }: DirectoryRestore,
  signal: AbortSignal,
): Promise<string> {
  const env = { clock: nodeClock, random: systemRandom(), log: silentLogger }
  // Otherwise the lease and the clients of a cluster that restores itself would reject the result.
  const lineage = cloneId === undefined ? await leasedLineage(point.history, signal) : ''
  const { history } = await fillDirectory(path, planned, async brokers => {
    for (const { brokerId } of lineage === '' ? [] : brokers)
      generationFile(brokerDirectory(path, brokerId)).write({ lineage })
    const options = { brokers, continuesHistory, cloneId, onProgress }
    return { ...(await restore(point, env, options, signal)), point, cloneId }
  })
  return history
}

/**
 * Opens the brokers' empty storages for `write`. Unless that resolves with the point that it has
 * restored, the directory is left as an unfinished restore.
 */
export async function fillDirectory<
  Result extends {
    readonly point: RestorePoint | undefined
    readonly cloneId?: string | undefined
  },
>(
  path: string,
  planned: readonly PlannedBroker[],
  write: (brokers: readonly RestoredBroker[]) => Promise<Result>,
): Promise<Result> {
  mkdirSync(path, { recursive: true, mode: 0o700 })
  await using _lock = await lockDirectory(path)
  checkRestorable(path)
  writeRestored(path)
  await removeBrokers(path)
  const random = systemRandom()
  const brokers = planned.map(broker => ({ ...broker, directoryId: uuidFrom(random) }))
  let result: Result
  try {
    await using stack = new AsyncDisposableStack()
    const opened = brokers.map(broker => {
      const directory = brokerDirectory(path, broker.brokerId)
      mkdirSync(directory, { mode: 0o700 })
      const storage = openLmdbEngine({ directory, durability: 'fsync' })
      stack.defer(() => storage.close())
      return { ...broker, storage }
    })
    result = await write(opened)
  } catch (error) {
    // The disk may be full.
    await removeBrokers(path).catch(() => undefined)
    throw error
  }
  const { point } = result
  if (point === undefined) {
    await removeBrokers(path)
    return result
  }
  const ids = [...point.image.cluster.brokers.keys(), ...brokers.map(each => each.brokerId)]
  const nextBrokerId = Math.max(brokers.length, ...ids) + 1
  writeRestored(path, { clusterId: result.cloneId ?? point.clusterId, brokers, nextBrokerId })
  return result
}

async function removeBrokers(path: string): Promise<void> {
  for (const name of readdirSync(path)) {
    if (/^broker-\d+$/.test(name)) await removeTree(join(path, name))
  }
}
