// Writes the data directories of a new cluster from a restore point (BAK-5).

import { assert, present } from '@klamm/base'
import { encode, sealed } from '../backup/codec.ts'
import { changesBetween } from '../backup/core/catalogue.ts'
import { defectsText } from '../backup/core/defects.ts'
import { firstHistory, manifestFolder, manifestText } from '../backup/core/names.ts'
import type { Manifest } from '../backup/history.ts'
import { reportTakeOver } from '../backup/owner-watch.ts'
import { lastErasureOf } from '../metadata/image/erasures.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { logIdOf } from '../partition/replica-id.ts'
import { encodeImage } from '../quorum/metadata-codec.ts'
import type { StoreSizes } from '../storage/segments/store-api.ts'
import { BrokerDisk, holdsData, type RestoredBroker, type RestoreEnv } from './broker-disk.ts'
import { newHistoryId, RestoreError } from './core/choice.ts'
import { type NewCluster, restoredMetadata } from './core/restored-metadata.ts'
import { LostRecords } from './lost-records.ts'
import type { OnProgress, RestorePoint } from './restore-point.ts'

export interface RestoreOptions extends NewCluster {
  readonly brokers: readonly RestoredBroker[]
  /**
   * Takes over the point's history, instead of beginning a new one. Only for its newest point, and
   * only if the cluster that wrote it has ended.
   */
  readonly continuesHistory?: boolean | undefined
  /** Set if the restore holds the history's lease, to the Raft term that it must exceed. */
  readonly leaseTerm?: number | undefined
  readonly storeSizes?: StoreSizes | undefined
  readonly onProgress?: OnProgress | undefined
}

export interface Restored {
  /** The metadata with which the brokers start. */
  readonly image: MetadataImage
  /** The history to which they write. */
  readonly history: string
}

/**
 * Rejects with RestoreError, ObjectStoreError or StorageError. A broker starts on none of the
 * directories before all of them are complete.
 */
export async function restore(
  point: RestorePoint,
  env: RestoreEnv,
  options: RestoreOptions,
  signal: AbortSignal,
): Promise<Restored> {
  const { clock, random } = env
  const { brokers, continuesHistory = false, storeSizes, onProgress = () => {} } = options
  const voters = brokers
    .filter(({ isVoter }) => isVoter)
    .map(({ brokerId, directoryId }) => ({ nodeId: brokerId, directoryId }))
  assert(voters.length > 0, 'a cluster has a voter')
  for (const { storage, brokerId } of brokers) {
    if (!(await holdsData(storage))) continue
    throw new RestoreError('occupied', `the data directory of broker ${brokerId} is not empty`)
  }
  const history = historyAfter(point, env, options)
  const { latest, term } = await point.later(signal)
  if (latest.some(each => lastErasureOf(each) > lastErasureOf(point.image))) {
    env.log.warn('the restore point is from before an erasure; repeat the erasures made since')
  }
  const basis = {
    latest,
    term: Math.max(term, options.leaseTerm ?? 0),
    image: point.image,
    history,
    keepsTiers: continuesHistory,
    // The loss of a tier that stays in the store is reported by the backup, and can be undone.
    incomplete: point.defects.filter(({ kind }) => kind !== 'lost' || !continuesHistory),
  }
  const image = restoredMetadata(basis, options, random)
  await using stack = new AsyncDisposableStack()
  const disks: BrokerDisk[] = []
  for (const broker of brokers) {
    const clusterId = options.cloneId ?? point.clusterId
    disks.push(stack.use(await BrokerDisk.create(env, broker, { clusterId, storeSizes })))
  }
  const replicas = replicasByLog(image)
  const lostRecords = lostRecordsOf(point)
  for await (const stored of point.parts(onProgress, signal, continuesHistory)) {
    const part = lostRecords?.filled(stored) ?? stored
    const ids = present(replicas.get(part.log.id), 'every log belongs to a partition')
    const holders = disks.filter(({ brokerId }) => ids.includes(brokerId))
    for (const disk of holders) disk.append(part)
    for (const disk of holders) await disk.makeRoom(signal)
  }
  if (lostRecords !== undefined) {
    env.log.warn('the restore point is incomplete', { problem: defectsText(point.defects) })
    const [repairs, wallMs] = [lostRecords.repairs(), clock.wallMs()]
    for (const disk of disks) await disk.repair(repairs, image, wallMs, signal)
  }
  for (const disk of disks) await disk.flush(image, voters, signal)
  if (continuesHistory) await takeOver(point, image, options.leaseTerm !== undefined, signal)
  signal.throwIfAborted()
  for (const disk of disks) {
    await disk.finish(present(image.cluster.broker(disk.brokerId), 'it is registered').epoch)
  }
  return { image, history }
}

function historyAfter(
  point: RestorePoint,
  { clock, random }: RestoreEnv,
  { cloneId, continuesHistory }: RestoreOptions,
): string {
  assert(cloneId === undefined || !continuesHistory, 'a clone has a prefix of its own')
  if (cloneId !== undefined) return firstHistory
  return continuesHistory ? point.history.id : newHistoryId(clock.wallMs(), random.below(2 ** 16))
}

/** Undefined for a point that is one instant of the whole cluster, which needs no repair. */
function lostRecordsOf({ image, catalogue, defects }: RestorePoint): LostRecords | undefined {
  if (defects.length === 0) return undefined
  const behind = defects
    .filter(({ kind }) => kind !== 'lost')
    .map(({ topic, partition: partitionIndex }) => {
      const topicId = present(image.topics.byName(topic), 'a defect is of a topic').id
      return logIdOf({ topicId, partitionIndex })
    })
  return new LostRecords(image, catalogue, new Set(behind))
}

function replicasByLog({ topics }: MetadataImage): Map<string, readonly number[]> {
  const replicas = new Map<string, readonly number[]>()
  for (const { id: topicId, partitions } of topics.values()) {
    for (const [partitionIndex, partition] of partitions.entries()) {
      replicas.set(logIdOf({ topicId, partitionIndex }), partition.replicas)
    }
  }
  return replicas
}

/**
 * Stores the point again, with the new metadata and term. The new controller then builds on it and
 * not on a later, unfinished upload, and the next restore jumps past this one's counters even if
 * this cluster never makes a point.
 */
export async function takeOver(
  { history, name: basis, catalogue }: RestorePoint,
  image: MetadataImage,
  isLeased: boolean,
  signal: AbortSignal,
): Promise<void> {
  const { position } = image
  const name = { ...basis, term: position.epoch, round: 0, isFull: true, isLeased }
  const manifest: Manifest = {
    ...changesBetween(new Map(), catalogue),
    parent: undefined,
    basis,
    image: { position, data: encodeImage(image) },
  }
  if (isLeased) await history.markLeased(name.term, signal)
  const key = manifestFolder(history.id) + manifestText(name)
  await history.store.put(key, sealed(encode(manifest)), signal)
  // A previous holder of the lease has stopped already.
  if (!isLeased || basis.isLeased !== true) await reportTakeOver(history, name, signal)
}
