// Tracks which record batches would survive a power cut on each machine, by observing its simulated
// disk. Brokers are not queried, because their view of what is durable is what is being checked.

import { readBatches } from '@klamm/protocol'
import type { SimNode, StoredPut } from '@klamm/sim'

const segmentPrefix = 'segment-'
const raftPrefix = 'raft'

interface StoredVersion {
  readonly leaderEpoch: number
  readonly bytes: Uint8Array
}

export class DurableBatches {
  /**
   * The batches on any disk that the machine has ever had. A leader may not know yet that the disk
   * was replaced.
   */
  readonly ever = new StoredBatches()
  /** The highest index of a Raft entry on any disk that the machine has had. */
  lastRaftIndex = 0
  #present = this.ever

  /** Starts recording every write that becomes durable on the machine. */
  constructor({ disk }: SimNode) {
    disk.onDurable = (name, puts) => {
      if (name.startsWith(raftPrefix)) {
        this.lastRaftIndex = Math.max(this.lastRaftIndex, ...puts.map(raftIndexOf))
      }
      if (!name.startsWith(segmentPrefix)) return
      for (const put of puts) {
        this.ever.note(put)
        if (this.#present !== this.ever) this.#present.note(put)
      }
    }
    disk.onReplaced = () => {
      this.#present = new StoredBatches()
    }
  }

  /** The batches on the machine's current disk. */
  get present(): StoredBatches {
    return this.#present
  }
}

/** The key of a Raft entry is one byte and the index. Returns 0 for any other put. */
function raftIndexOf({ key, value }: StoredPut): number {
  if (value === null || key.length !== 9) return 0
  return Number(new DataView(key.buffer, key.byteOffset).getBigUint64(1))
}

/** Batches are never removed from this set: those that a log truncates stay on the disk. */
export class StoredBatches {
  readonly #fingerprints = new Set<number>()
  /** The versions of the batches of all logs, by base offset. Compaction writes smaller ones. */
  readonly #versions = new Map<number, StoredVersion[]>()

  has(fingerprint: number): boolean {
    return this.#fingerprints.has(fingerprint)
  }

  /** The batches of any log that have this base offset and leader epoch. */
  versions(baseOffset: number, leaderEpoch: number): readonly Uint8Array[] {
    const versions = this.#versions.get(baseOffset) ?? []
    return versions.filter(each => each.leaderEpoch === leaderEpoch).map(({ bytes }) => bytes)
  }

  /**
   * A value in a segment is either an index record, which starts with a magic number, or a series
   * of whole batches, which starts with a zero byte (the first byte of a base offset).
   */
  note({ value }: StoredPut): void {
    if (value === null || value[0] !== 0) return
    let at = 0
    for (const header of readBatches(value)) {
      this.#fingerprints.add(fingerprintOf(header))
      const bytes = value.subarray(at, at + header.sizeInBytes)
      const version = { leaderEpoch: header.partitionLeaderEpoch, bytes }
      const versions = this.#versions.get(header.baseOffset)
      if (versions === undefined) this.#versions.set(header.baseOffset, [version])
      else versions.push(version)
      at += header.sizeInBytes
    }
    if (at !== value.length) throw new Error('a segment value must consist of whole batches')
  }
}

/**
 * Uniquely identifies a batch within a run. The checksum covers the record values, which are
 * unique, but not the base offset or the leader epoch, so the low bits of those two are added.
 */
export function fingerprintOf(header: {
  readonly baseOffset: number
  readonly crc: number
  readonly partitionLeaderEpoch: number
}): number {
  const { baseOffset, crc, partitionLeaderEpoch } = header
  const place = ((baseOffset & 0x3fff) << 7) | (partitionLeaderEpoch & 0x7f)
  return crc * 2 ** 21 + place
}
