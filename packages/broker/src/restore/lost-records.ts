// Makes the logs of an incomplete restore point agree again (BAK-7). Groups and transactions get
// the repairs of `klamm recover`, and the offsets of lost tiered records get empty batches.

import {
  BatchBuilder,
  batchField,
  filterBatch,
  isControlBatch,
  isTransactionalBatch,
  markerBatch,
  patchBatchStart,
  readBatchHeader,
  sealCrc,
} from '@klamm/protocol'
import type { Catalogue } from '../backup/core/catalogue.ts'
import { CoordinatorState, type KeptLogs, type Repair } from '../disaster/core/coordinator-state.ts'
import { replayers } from '../disaster/replay.ts'
import type { MetadataImage, TopicImage } from '../metadata/index.ts'
import { logIdOf, replicaIdOf } from '../partition/replica-id.ts'
import type { Batch, LogPart } from './download.ts'

const maxOffsetDelta = 2 ** 31 - 1

export class LostRecords {
  readonly #image: MetadataImage
  readonly #coordinators: CoordinatorState
  /** By log, the producer epoch of each transaction without a marker, by producer id. */
  readonly #open = new Map<string, Map<number, number>>()
  readonly #producerEpochs = new Map<number, number>()
  /** Of the last batch of the log that is being read. */
  #leaderEpoch = 0

  /** The logs in `behind` may lack their last records. */
  constructor(image: MetadataImage, catalogue: Catalogue, behind: ReadonlySet<string>) {
    const idOf = ({ id }: TopicImage, partitionIndex: number) =>
      logIdOf({ topicId: id, partitionIndex })
    const logs: KeptLogs = {
      disk: { image },
      copyOf: (topic, index) => (behind.has(idOf(topic, index)) ? 'behind' : 'complete'),
      isIncomplete: (topic, index) => topic !== undefined && behind.has(idOf(topic, index)),
      endOffsetOf: (topic, index) => catalogue.get(idOf(topic, index))?.endOffset ?? 0,
      logOf: (topic, index) => ({
        openTransactions: this.#open.get(idOf(topic, index)) ?? new Map(),
      }),
    }
    this.#image = image
    this.#coordinators = new CoordinatorState(logs, this.#producerEpochs)
  }

  /** Call with every part, in order. Returns the part to write. */
  filled(given: LogPart): LogPart {
    const { id } = given.log
    const open = this.#open.get(id) ?? new Map<number, number>()
    const part = given.lost === undefined ? given : this.#withoutGap(given, given.lost, open)
    const replay = replayers.get(this.#image.topics.byId(replicaIdOf(id).topicId)?.name ?? '')
    for (const { bytes, header } of part.batches) {
      const { producerId, producerEpoch } = header
      this.#leaderEpoch = header.partitionLeaderEpoch
      replay?.(this.#coordinators, bytes)
      if (!isTransactionalBatch(header)) continue
      const known = this.#producerEpochs.get(producerId) ?? 0
      this.#producerEpochs.set(producerId, Math.max(known, producerEpoch))
      if (isControlBatch(header)) open.delete(producerId)
      else open.set(producerId, producerEpoch)
    }
    if (open.size > 0) this.#open.set(id, open)
    if (part.isLast) {
      this.#coordinators.groupLogEnded()
      this.#leaderEpoch = 0
    }
    return part
  }

  /** Call after the last part. */
  repairs(): Repair[] {
    return this.#coordinators.repairs({ abortsDoubtful: true })
  }

  /**
   * The lost records may have included the abort of a transaction, whose records the producer's
   * next commit would then expose. So every open one is aborted.
   */
  #withoutGap(
    part: LogPart,
    { from, to }: NonNullable<LogPart['lost']>,
    open: ReadonlyMap<number, number>,
  ): LogPart {
    const aborts = [...open].map(([producerId, producerEpoch]) =>
      markerBatch({
        producerId,
        producerEpoch,
        isCommit: false,
        coordinatorEpoch: 0,
        timestamp: -1,
      }),
    )
    const batches: Batch[] = []
    for (let offset = from; offset < to;) {
      const bytes = aborts.pop() ?? emptyBatch(Math.min(maxOffsetDelta, to - offset - 1))
      patchBatchStart(bytes, offset, this.#leaderEpoch)
      const header = readBatchHeader(bytes)
      batches.push({ bytes, header })
      offset += header.lastOffsetDelta + 1
    }
    if (aborts.length === 0) return { ...part, batches }
    // The gap has no room for the markers, so the log starts after it.
    return {
      ...part,
      batches,
      log: { ...part.log, stored: { ...part.log.stored, startOffset: to } },
    }
  }
}

/** As compaction leaves them. Consumers skip its offsets. */
function emptyBatch(lastOffsetDelta: number): Uint8Array {
  const builder = new BatchBuilder({ initialBytes: 128 })
  builder.append({ key: null, value: null, timestamp: 0 })
  const full = builder.build({ compression: 'none' })
  const batch = filterBatch(full, readBatchHeader(full), { keeps: () => false })
  new DataView(batch.buffer, batch.byteOffset).setInt32(batchField.lastOffsetDelta, lastOffsetDelta)
  sealCrc(batch)
  return batch
}
