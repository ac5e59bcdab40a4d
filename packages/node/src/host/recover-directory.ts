// Recovers a cluster from the data directory of one stopped broker.

import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { uuidFrom } from '@klamm/base'
import { ConfigError, StorageError, silentLogger } from '@klamm/base/env'
import { lockDirectory, nodeClock, systemRandom } from '@klamm/base/node'
import {
  type BackupComparison,
  gapText,
  openLmdbEngine,
  Recovery,
  type RecoveryReport,
  StoredData,
} from '@klamm/broker'
import { historyOf, RestoreError, RestorePoint } from '@klamm/broker/restore'
import { isUnused } from '../directory/first-start.ts'
import {
  generationFile,
  generationOf,
  maxGeneration,
  recoveryIdLength,
} from '../directory/generation.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'

export interface DirectoryRecovery {
  readonly report: RecoveryReport & {
    readonly directory: string
    /** Whether the broker is one of a cluster on one host, where nothing is fenced. */
    readonly isOfOneHost: boolean
    /** The generation that the recovery creates. */
    readonly generation: number
    /** Whether the cluster is known to have been recovered from another disk already. */
    readonly isFenced: boolean
    /** The modification time of the metadata's file, which copying may have changed. */
    readonly metadataFileMs: number
    /** What the disk cannot know, in words. */
    readonly gap: string | undefined
  }
  /** Rejects with StorageError, for example if a broker has started on the directory. */
  apply(): Promise<void>
}

/**
 * Reads the directory and changes nothing. `path` is that of a broker, or of a cluster on one host.
 * `newestPoint` opens the cluster's backup. Rejects with StorageError, ConfigError or its error.
 */
export async function planRecovery(
  path: string,
  newestPoint?: (history: string) => Promise<RestorePoint>,
): Promise<DirectoryRecovery> {
  const cluster = clusterDirectoryOf(resolve(path))
  await using _running = cluster === undefined ? undefined : await lockDirectory(cluster)
  const directory = cluster === undefined ? resolve(path) : survivorIn(cluster, resolve(path))
  checkOwner(directory)
  return await planOf(directory, cluster, newestPoint)
}

/** For the broker's own process, which has just stopped it. Rejects like `planRecovery`. */
export async function recoverOwnDirectory(
  { dataDirectory, backup }: BrokerSettings,
  compared: BackupComparison,
  signal: AbortSignal,
): Promise<RecoveryReport> {
  let plan = await planOf(dataDirectory, undefined, undefined, compared)
  // Only tiers need the backup, and its store may be out of reach.
  if (backup !== undefined && plan.report.tieredTopics.length > 0) {
    const { openObjectStore } = await import('../objects/open-object-store.ts')
    plan = await planOf(
      dataDirectory,
      undefined,
      history =>
        RestorePoint.open(openObjectStore(backup), { history }, signal).catch((error: unknown) => {
          // Nothing is tiered before the first restore point.
          if (error instanceof RestoreError && ['empty', 'noPoint'].includes(error.code))
            return undefined
          throw error
        }),
      compared,
    )
  }
  await plan.apply()
  return plan.report
}

/** `cluster` is the directory of a cluster on one host, if the broker belongs to one. */
async function planOf(
  directory: string,
  cluster: string | undefined,
  newestPoint: ((history: string) => Promise<RestorePoint | undefined>) | undefined,
  compared?: BackupComparison,
): Promise<DirectoryRecovery> {
  await using data = await StoredData.open(directory)
  const point = data.image && (await newestPoint?.(historyOf(data.image)))
  if (point !== undefined && point.clusterId !== data.meta?.clusterId) {
    const { location } = point.history.store
    throw new ConfigError(`${location} holds the backup of another cluster (${point.clusterId})`)
  }
  const recovery = Recovery.plan(data, point?.image, point ?? compared)
  if (recovery.isUseless) {
    throw new ConfigError(
      `${directory} has no copy of the cluster's records, so a recovery from it would drop them ` +
        'all: recover from the disk of a broker that stored data, or run "klamm restore"',
    )
  }
  const file = generationFile(directory)
  const { lineage, fencedBy } = file.read()
  const generation = generationOf(lineage) + 1
  if (generation > maxGeneration) {
    throw new ConfigError(`a cluster can be recovered at most ${maxGeneration} times`)
  }
  const report = {
    directory,
    isOfOneHost: cluster !== undefined,
    generation,
    isFenced: fencedBy !== undefined,
    metadataFileMs: Math.floor(statSync(join(directory, data.raftName, 'data.mdb')).mtimeMs),
    gap: gapText(recovery.report.brokerId, recovery.report),
    ...recovery.report,
  }
  async function apply(): Promise<void> {
    await using _locked = cluster === undefined ? undefined : await lockDirectory(cluster)
    const random = systemRandom()
    const storage = openLmdbEngine({ directory, durability: 'fsync' })
    try {
      await recovery.apply({ storage, random, clock: nodeClock, log: silentLogger }, () =>
        file.write({ lineage: lineage + uuidFrom(random).slice(0, recoveryIdLength) }),
      )
    } finally {
      await storage.close()
    }
  }
  return { report, apply }
}

function clusterDirectoryOf(path: string): string | undefined {
  const candidates = isBrokerName(basename(path)) ? [path, dirname(path)] : [path]
  return candidates.find(each => existsSync(join(each, 'cluster.json')))
}

/** The brokers of one host all start together, so the data of the others must be out of the way. */
function survivorIn(cluster: string, given: string): string {
  const used = readdirSync(cluster)
    .filter(isBrokerName)
    .map(name => join(cluster, name))
    .filter(each => !isUnused(each))
  const [first] = used
  if (first === undefined) throw new StorageError('foreign', `no broker in ${cluster} has data`)
  if (used.length === 1) return given === cluster ? first : given
  throw new ConfigError(
    `several brokers in ${cluster} have data: ${used.map(each => basename(each)).join(', ')}. ` +
      'If a majority is intact, start the cluster; it needs no recovery. Otherwise move the ' +
      `directories of all but the survivor out of ${cluster}, and try again`,
  )
}

function isBrokerName(name: string): boolean {
  return /^broker-\d+$/.test(name)
}

/** The broker could not open the files that another user creates. */
function checkOwner(directory: string): void {
  if (statSync(directory, { throwIfNoEntry: false })?.isFile()) {
    throw new StorageError('foreign', `${directory} is not a directory`)
  }
  const owner = statSync(join(directory, 'meta'), { throwIfNoEntry: false })?.uid
  const user = process.getuid?.()
  if (owner === undefined || user === undefined || owner === user) return
  throw new ConfigError(
    `the files in ${directory} belong to user ${owner}, and this is user ${user}: run the ` +
      "command as the broker's user",
  )
}
