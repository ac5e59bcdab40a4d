// Restores a single broker in steps, each from a later point of one history, so that the last step
// downloads only the newest batches (BAK-5).

import { assert, present } from '@klamm/base'
import type { StoredLog } from '../backup/core/catalogue.ts'
import { hasHoles } from '../backup/core/upload-plan.ts'
import { isTrue } from '../config/topic-config.ts'
import { buildTables } from '../jobs/table/build-tables.ts'
import { replicaIdOf } from '../partition/replica-id.ts'
import { eraseStorage } from '../storage/meta-store.ts'
import type { StoreSizes } from '../storage/segments/store-api.ts'
import { BrokerDisk, type RestoredBroker, type RestoreEnv } from './broker-disk.ts'
import { RestoreError } from './core/choice.ts'
import { restoredMetadata } from './core/restored-metadata.ts'
import { download, type WantedLog } from './download.ts'
import { restore, takeOver } from './restore.ts'
import type { OnProgress, RestorePoint } from './restore-point.ts'

type Written = Pick<StoredLog, 'startOffset' | 'endOffset' | 'lastEpoch' | 'erasure'>

/** Rejects with RestoreError, ObjectStoreError or StorageError, and is then only to be disposed. */
export class StagedRestore implements AsyncDisposable {
  readonly #env: RestoreEnv
  readonly #broker: RestoredBroker
  readonly #storeSizes: StoreSizes | undefined
  #disk: BrokerDisk | undefined
  /** The point of the last step. */
  #point: RestorePoint | undefined
  /** The logs on the disk, by id. */
  #written = new Map<string, Written>()

  constructor(env: RestoreEnv, broker: RestoredBroker, storeSizes: StoreSizes | undefined) {
    this.#env = env
    this.#broker = broker
    this.#storeSizes = storeSizes
  }

  /** Makes the disk's logs those of `point`. The first call erases the storage. */
  async catchUp(point: RestorePoint, onProgress: OnProgress, signal: AbortSignal): Promise<void> {
    const { clusterId, history } = point
    const before = this.#point ?? point
    if (before.clusterId !== clusterId || before.history.id !== history.id) {
      throw new RestoreError('ambiguous', `${history.store.location} changed during the restore`)
    }
    this.#point = point
    if (needsRepair(point)) return
    // The files and tables of the earlier steps may have data that has been erased since.
    if ([...this.#written].some(([id, log]) => log.erasure !== point.catalogue.get(id)?.erasure)) {
      await this[Symbol.asyncDispose]()
      this.#written.clear()
      await eraseStorage(this.#broker.storage)
      await this.#broker.storage.removeKeptFiles?.()
    }
    const storeSizes = this.#storeSizes
    this.#disk ??= await BrokerDisk.create(this.#env, this.#broker, { clusterId, storeSizes })
    const disk = this.#disk
    const logs = point.untieredLogs
    const kept = await this.#extend(point, logs, signal)
    const gone = [...this.#written.keys()].filter(id => !kept.has(id))
    await disk.settle(gone, signal)
    const totalBytes = point.sizeBytes - point.tieredBytes
    let doneBytes = 0
    const missing = logs.filter(({ id }) => !kept.has(id))
    for await (const part of download(history, missing, signal)) {
      disk.append(part)
      await disk.makeRoom(signal)
      doneBytes += part.sizeBytes
      onProgress(Math.min(doneBytes, totalBytes), totalBytes)
    }
    await disk.settle([], signal)
    this.#written = new Map(logs.map(({ id, stored }) => [id, stored]))
  }

  /** Reads the job stores' logs, which the broker would otherwise do before it serves a queue. */
  async buildJobTables(signal: AbortSignal): Promise<void> {
    if (this.#disk === undefined || this.#point === undefined) return
    const { topics, configs } = this.#point.image
    const ids = [...this.#written.keys()].filter(id => {
      const name = topics.byId(replicaIdOf(id).topicId)?.name ?? ''
      return isTrue(configs.of('topic', name).get('klamm.queue.store'))
    })
    await buildTables(this.#broker.storage, this.#disk.logs(ids), this.#env.clock, signal)
  }

  /** Takes over the history, in a Raft term above `minTerm`, and finishes the disk. */
  async finish(minTerm: number, signal: AbortSignal): Promise<void> {
    const point = present(this.#point, 'a point has been downloaded')
    if (needsRepair(point)) {
      await this[Symbol.asyncDispose]()
      const whole = { brokers: [this.#broker], storeSizes: this.#storeSizes, leaseTerm: minTerm }
      await restore(point, this.#env, { ...whole, continuesHistory: true }, signal)
      return
    }
    const disk = present(this.#disk, 'a point has been downloaded')
    const { brokerId, directoryId } = this.#broker
    const { latest, term } = await point.later(signal)
    const basis = {
      latest,
      term: Math.max(term, minTerm),
      image: point.image,
      history: point.history.id,
      keepsTiers: true,
    }
    const image = restoredMetadata(basis, { brokers: [this.#broker] }, this.#env.random)
    await disk.flush(image, [{ nodeId: brokerId, directoryId }], signal)
    await takeOver(point, image, true, signal)
    await disk.finish(present(image.cluster.broker(brokerId), 'it is registered').epoch)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#disk?.[Symbol.asyncDispose]()
    this.#disk = undefined
  }

  /** Appends to the logs that `point` continues, and resolves with their ids. */
  async #extend(
    { history }: RestorePoint,
    logs: readonly WantedLog[],
    signal: AbortSignal,
  ): Promise<Set<string>> {
    const disk = present(this.#disk, 'the disk is open')
    const kept = new Set<string>()
    const tails = new Map<string, { readonly log: WantedLog; readonly written: Written }>()
    for (const log of logs) {
      const written = this.#written.get(log.id)
      if (written === undefined || !mayContinue(written, log.stored)) continue
      kept.add(log.id)
      if (!isSame(written, log.stored)) tails.set(log.id, { log, written })
    }
    // The last batch on the disk is read again: if its leader epoch is the same, so is the log.
    const wanted = [...tails.values()].map(({ log, written }) => {
      const stored = { ...log.stored, startOffset: written.endOffset - 1, headers: undefined }
      return { ...log, stored }
    })
    let nextOffset = 0
    for await (const part of download(history, wanted, signal)) {
      const { log, written } = present(tails.get(part.log.id), 'only tails are downloaded')
      const isFirst = part.retainedHeaders !== undefined
      const infos = part.batches.map(({ header }) => {
        return { ...header, lastOffset: header.baseOffset + header.lastOffsetDelta }
      })
      const known = isFirst ? infos.shift() : undefined
      if (isFirst) nextOffset = written.endOffset
      const matches =
        !isFirst ||
        (known?.lastOffset === nextOffset - 1 && known.partitionLeaderEpoch === written.lastEpoch)
      // Compaction may have removed the tombstone of a record that is on the disk.
      if (!matches || hasHoles(nextOffset, infos)) kept.delete(log.id)
      nextOffset = (infos.at(-1)?.lastOffset ?? nextOffset - 1) + 1
      const batches = kept.has(log.id) ? part.batches.slice(isFirst ? 1 : 0) : []
      disk.append({ ...part, log, batches })
      await disk.makeRoom(signal)
      assert(
        !part.isLast || nextOffset === log.stored.endOffset || !kept.has(log.id),
        'it is whole',
      )
    }
    return kept
  }
}

/**
 * The logs of an incomplete point are repaired in one pass over all of them, so it is restored in
 * one step. A tier that has lost records stays in the store, and needs no repair.
 */
function needsRepair({ defects }: RestorePoint): boolean {
  return defects.some(({ kind }) => kind !== 'lost')
}

/** Whether the stored log starts within the written one, and ends no earlier. */
function mayContinue(written: Written, { startOffset, endOffset }: StoredLog): boolean {
  const isWithin = written.startOffset <= startOffset && startOffset < written.endOffset
  return isWithin && written.endOffset <= endOffset
}

function isSame(a: Written, b: Written): boolean {
  return (
    a.startOffset === b.startOffset && a.endOffset === b.endOffset && a.lastEpoch === b.lastEpoch
  )
}
