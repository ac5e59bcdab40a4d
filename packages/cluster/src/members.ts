// The brokers that belong to a cluster, running or not, and their start options. Membership is
// stored in the data directory, if there is one, so that added brokers survive a restart.

import { type Random, uuidFrom } from '@klamm/base'
import { ConfigError, type Logger, silentLogger } from '@klamm/base/env'
import { removeTree, systemRandom, systemSecrets } from '@klamm/base/node'
import type { UserCredential } from '@klamm/broker'
import { tuningOf } from '@klamm/broker/config'
import { withPortOffset } from '@klamm/node/config/listeners'
import { marksFor, platformMarks } from '@klamm/node/config/platform-marks'
import { markFirstStart } from '@klamm/node/directory/first-start'
import { brokerDirectory, isRestorable, readRestored } from '@klamm/node/directory/restored'
import { TemporaryDirectory } from '@klamm/node/directory/temporary-directory'
import type { NodeOptions } from '@klamm/node/run/node-options'
import { ClusterDirectory, readClusterRecord } from './directory/cluster-directory.ts'
import { type ClusterRecord, hostFor, newRecord } from './directory/cluster-record.ts'
import { emptiestZone, planCluster } from './plan.ts'
import type { CheckedSpec } from './spec.ts'

/** Where the cluster's membership (`ClusterRecord`) and the brokers' data are stored. */
interface ClusterStorage {
  /** The directory, or undefined if everything is kept in memory. */
  readonly path: string | undefined
  readonly save: (record: ClusterRecord) => Promise<void>
}

export interface SavedMembers {
  readonly spec: CheckedSpec
  readonly record: ClusterRecord
}

export class Members {
  #spec: CheckedSpec
  readonly #storage: ClusterStorage
  readonly #random: Random
  /** The initial users of a new cluster. */
  #firstUsers: readonly UserCredential[] = []
  #record: ClusterRecord

  private constructor(
    spec: CheckedSpec,
    place: ClusterStorage,
    record: ClusterRecord,
    random: Random,
  ) {
    this.#spec = spec
    this.#storage = place
    this.#record = record
    this.#random = random
  }

  /** Adds the opened resources to `stack`. Throws ConfigError if `ClusterDirectory.open` does. */
  static async open(
    given: CheckedSpec,
    stack: AsyncDisposableStack,
    openLog = () => silentLogger,
  ): Promise<Members> {
    const { spec, clusterId } = await restoreIfEmpty(given, openLog)
    if (clusterId === undefined) await checkBackup(spec, openLog)
    const members = await Members.#open(spec, stack, clusterId)
    if (spec.users.length === 0) return members
    // Loaded on demand: a static import would slow down every start.
    const { newUsers } = await import('@klamm/broker')
    members.#firstUsers = await newUsers(spec.users, systemSecrets())
    return members
  }

  static async #open(
    spec: CheckedSpec,
    stack: AsyncDisposableStack,
    clusterId: string | undefined,
  ): Promise<Members> {
    const random = systemRandom()
    if (spec.dataDirectory !== undefined) {
      const fresh = (): ClusterRecord => newRecord(spec, random, clusterId)
      const directory = stack.use(await ClusterDirectory.open(spec.dataDirectory, spec, fresh))
      const { path, record } = directory
      return new Members(spec, { path, save: changed => directory.save(changed) }, record, random)
    }
    const record = newRecord(spec, random)
    const save = async (): Promise<void> => {}
    if (spec.mode === 'inline') return new Members(spec, { path: undefined, save }, record, random)
    // A killed thread or process loses its memory, so store the data in temporary files.
    const directory = stack.use(await TemporaryDirectory.create())
    // Worker threads end with this process, so remove the directory on exit. Child processes live a
    // little longer than this process, and remove the directory themselves.
    if (spec.mode === 'worker') directory.removeAtExit()
    const { path } = directory
    for (const { brokerId } of record.brokers) await markFirstStart(brokerDirectory(path, brokerId))
    return new Members(spec, { path, save }, record, random)
  }

  get clusterId(): string {
    return this.#record.clusterId
  }

  /** The id that `add` assigns next. */
  get nextBrokerId(): number {
    return this.#record.nextBrokerId
  }

  /** The start options of each broker. */
  options(): NodeOptions[] {
    const { path } = this.#storage
    const { clusterId, brokers } = this.#record
    const { listeners, durability, config, logLevel, heapMiB } = this.#spec
    const { mode, memoryBytes: bytes, schemaRegistry: registry } = this.#spec
    const voters = brokers
      .filter(({ isVoter }) => isVoter)
      .map(({ brokerId, directoryId }) => ({ nodeId: brokerId, directoryId }))
    return brokers.map(({ brokerId, zone, directoryId, host, portOffset }) => ({
      brokerId,
      clusterId,
      zone,
      directoryId,
      voters,
      contacts: brokers.map(broker => broker.brokerId),
      listeners:
        host === undefined
          ? withPortOffset(listeners, portOffset ?? brokerId - 1)
          : listeners.map(plan => ({ ...plan, host })),
      firstUsers: this.#firstUsers,
      declaredUsers: this.#spec.users,
      dataDirectory: path === undefined ? undefined : brokerDirectory(path, brokerId),
      durability,
      config: [...config],
      logLevel,
      ...tuningOf(this.#spec),
      heapMiB,
      backup: this.#spec.backup,
      schemaRegistry:
        registry?.port && host === undefined
          ? { ...registry, port: registry.port + (portOffset ?? brokerId - 1) }
          : registry,
      memory: { bytes, mode, brokerCount: brokers.length },
    }))
  }

  /**
   * Replaces the cluster's settings. Later calls of `options()` return start options that are based
   * on the new settings. Broker ids, zones and hosts do not change.
   */
  reconfigure(spec: CheckedSpec): void {
    this.#spec = spec
  }

  save(): SavedMembers {
    return { spec: this.#spec, record: this.#record }
  }

  /** Only for a cluster in memory. */
  load({ spec, record }: SavedMembers): void {
    this.#spec = spec
    this.#record = record
  }

  /**
   * Adds a broker with an id that was never used, by default in the zone with the fewest brokers.
   */
  async add(zone?: string): Promise<NodeOptions> {
    const { brokers, nextBrokerId: brokerId } = this.#record
    const zones = [...new Set([...this.#spec.zones, ...brokers.map(broker => broker.zone)])]
    const home = zone ?? emptiestZone(zones, brokers)
    const member = {
      brokerId,
      zone: home,
      directoryId: uuidFrom(this.#random),
      isVoter: false,
      host: hostFor(home, this.#spec, brokers),
    }
    const { path } = this.#storage
    if (path !== undefined) await markFirstStart(brokerDirectory(path, brokerId))
    await this.#change({ brokers: [...brokers, member], nextBrokerId: brokerId + 1 })
    const added = this.options().at(-1)
    if (added === undefined) throw new ConfigError('the new broker is not in the broker list')
    return added
  }

  /** Removes a broker permanently and deletes its data. */
  async remove(brokerId: number): Promise<void> {
    const { brokers, nextBrokerId } = this.#record
    const left = brokers.filter(broker => broker.brokerId !== brokerId)
    await this.#change({ brokers: left, nextBrokerId })
    const { path } = this.#storage
    if (path !== undefined) await removeTree(brokerDirectory(path, brokerId))
  }

  async #change(change: Pick<ClusterRecord, 'brokers' | 'nextBrokerId'>): Promise<void> {
    const changed = { ...this.#record, ...change }
    await this.#storage.save(changed)
    this.#record = changed
  }
}

/** Resolves with the spec to run, and the id that a new cluster must have, if there is one. */
async function restoreIfEmpty(
  given: CheckedSpec,
  openLog: () => Logger,
): Promise<{ readonly spec: CheckedSpec; readonly clusterId?: string | undefined }> {
  const { dataDirectory: path } = given
  if (!given.backup?.restoreIfEmpty || path === undefined) return { spec: given }
  const module = await import('@klamm/node/objects/restore-if-empty')
  const [marks, log] = [marksFor(given.backup, platformMarks(process.env)), openLog()]
  const backup = await module.usableBackup(given.backup, marks, log)
  const spec = { ...given, backup }
  if (backup === undefined || !isRestorable(path)) return { spec }
  const directory = { path, brokers: planCluster(spec), marks }
  return { spec, clusterId: await module.restoreIfEmpty(backup, directory, log) }
}

async function checkBackup(
  { backup, dataDirectory: path }: CheckedSpec,
  openLog: () => Logger,
): Promise<void> {
  if (backup === undefined) return
  const record =
    path === undefined ? undefined : ((await readClusterRecord(path)) ?? readRestored(path))
  await (await import('@klamm/node/objects/check-prefix')).checkPrefix(
    backup,
    record?.clusterId,
    openLog,
  )
}
