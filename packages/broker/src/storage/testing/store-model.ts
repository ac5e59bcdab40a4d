// A simple array-based model of the expected contents of a store's logs after a history of
// operations. It also keeps past states, because a crash may roll a log back to any state since the
// last operation that was acknowledged as durable.

import { splitBatches } from '@klamm/protocol'
import type { BatchInfo, PartitionLog, SegmentStore } from '../segments/segment-store.ts'
import type { MadeBatch } from './batches.ts'

export interface ModelLog {
  readonly startOffset: number
  readonly endOffset: number
  readonly batches: readonly MadeBatch[]
  /** The batches before the log start offset whose headers the log retains. */
  readonly remembered: readonly MadeBatch[]
}

interface Version {
  /** The number of the operation that created this version. */
  readonly operation: number
  /** Undefined if the log does not exist in this version. */
  readonly log: ModelLog | undefined
}

export class StoreModel {
  readonly #versions = new Map<string, Version[]>()
  #operation = 0
  /** Everything up to this operation is durable. */
  #durable = 0
  #incarnation = 0

  get ids(): string[] {
    return [...this.#versions.keys()].filter(id => this.log(id) !== undefined).sort()
  }

  log(id: string): ModelLog | undefined {
    return this.#versions.get(id)?.at(-1)?.log
  }

  /** Records a new version of a log. Returns a callback to call when that version is durable. */
  set(id: string, log: ModelLog | undefined): () => void {
    this.#operation += 1
    const operation = this.#operation
    const versions = this.#versions.getOrInsertComputed(id, () => [
      { operation: 0, log: undefined },
    ])
    versions.push({ operation, log })
    const incarnation = this.#incarnation
    return () => {
      if (incarnation === this.#incarnation) this.#durable = Math.max(this.#durable, operation)
    }
  }

  /** Records a crash. Durability callbacks that were created before the crash are now ignored. */
  crashed(): void {
    this.#incarnation += 1
  }

  /**
   * Adopts the state that the store recovered after a crash. If that state is invalid, returns a
   * description of the problem.
   */
  adopt(store: SegmentStore): string | undefined {
    for (const id of store.logIds()) {
      if (!this.#versions.has(id)) return `log ${id} was never created`
    }
    for (const [id, versions] of this.#versions) {
      const found = store.find(id)
      const newest = versions.at(-1)?.log
      const oldest = versions.findLastIndex(({ operation }) => operation <= this.#durable)
      const version = versions.slice(oldest).find(({ log }) => isPossible(found, log, newest))
      if (version === undefined)
        return `log ${id} is ${describe(found)}, which matches none of its possible versions`
      const log = found === undefined ? undefined : take(found, version.log)
      this.#versions.set(id, [{ operation: this.#operation, log }])
    }
    this.#durable = this.#operation
    return undefined
  }
}

/**
 * Whether `found` is a valid recovery of `version`, given that the log was `newest` at the time of
 * the crash. Batches at the end of `version` may be missing if they had been truncated by then.
 */
function isPossible(
  found: PartitionLog | undefined,
  version: ModelLog | undefined,
  newest: ModelLog | undefined,
): boolean {
  if (found === undefined || version === undefined) return found === version
  if (found.logStartOffset !== version.startOffset) return false
  if (found.logEndOffset > version.endOffset) return false
  if (!areOf([...found.retainedHeaders()], version.remembered)) return false
  const missing = version.batches.filter(
    ({ header }) => header.baseOffset + header.lastOffsetDelta >= found.logEndOffset,
  )
  if (missing.some(batch => newest?.batches.includes(batch))) return false
  return isSame(found, version.batches.slice(0, version.batches.length - missing.length))
}

function isSame(found: PartitionLog, batches: readonly MadeBatch[]): boolean {
  const { chunks } = found.read(found.logStartOffset, 1e9, found.logEndOffset, true)
  const read = chunks.flatMap(splitBatches)
  return (
    read.length === batches.length &&
    batches.every(({ bytes }, i) => Buffer.compare(read[i] ?? noBytes, bytes) === 0) &&
    areOf([...found.batches(0, Number.MAX_SAFE_INTEGER)], batches)
  )
}

const noBytes = new Uint8Array(0)

function areOf(infos: readonly BatchInfo[], batches: readonly MadeBatch[]): boolean {
  return (
    infos.length === batches.length &&
    batches.every(({ bytes, header }, i) => {
      const info = infos[i]
      return (
        info?.baseOffset === header.baseOffset &&
        info.lastOffsetDelta === header.lastOffsetDelta &&
        info.partitionLeaderEpoch === header.partitionLeaderEpoch &&
        info.maxTimestamp === header.maxTimestamp &&
        info.producerId === header.producerId &&
        info.baseSequence === header.baseSequence &&
        info.sizeInBytes === bytes.length
      )
    })
  )
}

function take(found: PartitionLog, version: ModelLog | undefined): ModelLog {
  const { logStartOffset, logEndOffset } = found
  const batches = (version?.batches ?? []).filter(
    ({ header }) => header.baseOffset + header.lastOffsetDelta < logEndOffset,
  )
  const { remembered = [] } = version ?? {}
  return { startOffset: logStartOffset, endOffset: logEndOffset, batches, remembered }
}

function describe(log: PartitionLog | undefined): string {
  return log === undefined ? 'absent' : `[${log.logStartOffset}, ${log.logEndOffset})`
}
