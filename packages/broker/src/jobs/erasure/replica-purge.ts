// Takes erased jobs out of one replica of one of a queue's topics. Their bytes are then garbage in
// the broker's files. Each replica does this by itself, as with compaction.

import type { StoredRecord } from '@klamm/protocol'
import type { Pacer } from '../../background/pacer.ts'
import type { Partition } from '../../partition/partition.ts'
import type { PartitionManager } from '../../partition/partition-manager.ts'
import { idOf, type KeyedRecord } from '../../schedule/schedule-records.ts'
import type { Schedules } from '../../schedule/schedules.ts'
import type { JobStores } from '../job-stores.ts'
import type { LookupServices } from './ask-store.ts'
import { deletedAmong } from './deleted-jobs.ts'
import type { ErasedRecords, JobName } from './erased-records.ts'
import { filterLog, type LogFilter } from './log-filter.ts'

export interface PurgeServices extends LookupServices {
  readonly pacer: Pacer
  readonly partitions: Pick<PartitionManager, 'get' | 'mayUnfence'>
  readonly jobStores: JobStores
  readonly schedules: Schedules
}

/** How often a purge checks what it waits for. */
export const recheckMs = 100
const lookupRetryMs = 1_000

/** Its methods resolve with false if the replica has changed, so that the work must be repeated. */
export class ReplicaPurge {
  waitsFor = ''
  readonly #services: PurgeServices
  readonly #partition: Partition
  readonly #signal: AbortSignal
  readonly #truncationCount: number

  constructor(services: PurgeServices, partition: Partition, signal: AbortSignal) {
    this.#services = services
    this.#partition = partition
    this.#signal = signal
    this.#truncationCount = partition.log.truncationCount
  }

  /** A replica that was truncated or opened again may have copied the records anew. */
  get isSame(): boolean {
    const { topicId, partitionIndex, log } = this.#partition
    const isOpen = this.#services.partitions.get(topicId, partitionIndex) === this.#partition
    return isOpen && log.truncationCount === this.#truncationCount
  }

  async purge(queue: string, erased: ErasedRecords, endOffset: number): Promise<boolean> {
    switch (this.#partition.topicName) {
      case queue:
        return (await this.#deleted(endOffset)) && (await this.purgeTable(endOffset))
      case `${queue}.high`:
      case `${queue}.low`:
        return await this.#deleted(endOffset)
      case `${queue}.later`:
        return await this.dropSuperseded(endOffset, record => erased.hasScheduled(record))
      case `${queue}.job-events`:
        return await this.#dropCopies(queue, endOffset, record => erased.hasEvent(record))
      case `${queue}.job-control`:
        return await this.#dropCopies(queue, endOffset, record => erased.hasCancellation(record))
      default:
        return await this.#dropCopies(queue, endOffset, record => erased.hasDeadLetter(record))
    }
  }

  /**
   * In a schedule topic, drops the chosen records unless they are current. Tombstones are left to
   * compaction, which knows when every replica has them.
   */
  dropSuperseded(endOffset: number, isChosen: (record: KeyedRecord) => boolean): Promise<boolean> {
    const partition = this.#partition
    return this.#filter(endOffset, async records => {
      const chosen = records.filter(
        (each): each is KeyedRecord =>
          each.key !== null && each.value !== null && isChosen(each as KeyedRecord),
      )
      if (chosen.length === 0) return []
      let superseded: KeyedRecord[] | undefined
      let indexedOffset = 0
      await this.#until(
        'the end of the open transactions in',
        () => partition.lastStableOffset >= endOffset,
      )
      await this.#until('the index of', () => {
        indexedOffset = partition.log.logEndOffset
        superseded = this.#services.schedules.replicaOf(partition)?.read(({ index }) =>
          chosen.filter(({ key, offset }) => {
            const entry = index.get(idOf(key))
            return entry.kind === 'none' || entry.offset !== offset
          }),
        )
        return superseded !== undefined
      })
      // The records that supersede them must be committed, and the stored index must know that.
      const storedOffset = (): number => partition.hooks.schedule?.compactableEndOffset ?? 0
      if (superseded?.length)
        await this.#until('the index of', () => storedOffset() >= indexedOffset)
      return superseded ?? []
    })
  }

  #dropCopies(
    queue: string,
    endOffset: number,
    isErased: (record: StoredRecord) => boolean | JobName,
  ): Promise<boolean> {
    return this.#filter(endOffset, async records => {
      const verdicts = records.map(isErased)
      const names = verdicts.filter(each => typeof each === 'object')
      for (;;) {
        const deleted = await deletedAmong(this.#services, queue, names, this.#signal)
        if (deleted !== undefined) {
          return records.filter(
            (_, i) => verdicts[i] === true || deleted.has(verdicts[i] as JobName),
          )
        }
        this.waitsFor = `the leaders of ${queue}`
        await this.#services.clock.sleep(lookupRetryMs, this.#signal)
      }
    })
  }

  async #filter(endOffset: number, select: LogFilter['select']): Promise<boolean> {
    const partition = this.#partition
    const hasRecords = (): boolean =>
      Math.min(partition.highWatermark, partition.log.durableEndOffset) >= endOffset
    if (!(await this.#until('the replication of', hasRecords))) return false
    return await filterLog(partition, endOffset, {
      pacer: this.#services.pacer,
      signal: this.#signal,
      isSame: () => this.isSame,
      select: async records => {
        await this.#until('disk space for', () => partition.diskRejection('follower') === undefined)
        this.#report('the removal of records from')
        return await select(records)
      },
    })
  }

  #deleted(endOffset: number): Promise<boolean> {
    const { log } = this.#partition
    return this.#until('the deletion of the old log of', () => log.logStartOffset >= endOffset)
  }

  async purgeTable(endOffset: number): Promise<boolean> {
    const { jobStores } = this.#services
    const replica = jobStores.replicaOf(this.#partition)
    if (replica === undefined) return false
    const { table } = replica
    const { tree } = table
    const isReplaced = (): boolean =>
      jobStores.replicaOf(this.#partition) !== replica || table.tree !== tree
    const stored = async (isStored: () => boolean): Promise<boolean> =>
      (await this.#until('a checkpoint of the table of', () => isReplaced() || isStored())) &&
      !isReplaced()
    return (
      (await stored(() => table.storedOffset >= endOffset)) &&
      (await jobStores.dropDeletedKeys(replica, this.#signal)) &&
      (await stored(() => table.hasRequestedCheckpoint))
    )
  }

  async #until(what: string, isMet: () => boolean): Promise<boolean> {
    this.#report(what)
    while (this.isSame && !isMet()) await this.#services.clock.sleep(recheckMs, this.#signal)
    return this.isSame
  }

  #report(what: string): void {
    this.waitsFor = `${what} ${this.#partition.topicName}-${this.#partition.partitionIndex}`
  }
}
