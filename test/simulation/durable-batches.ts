// Which record batches each machine would still have after a power cut now, read from its simulated
// disk. Brokers are asked nothing: what they believe to be durable is what is being checked.

import { readBatches } from '@klamm/protocol'
import type { SimNode, StoredPut } from '@klamm/sim'

const segmentPrefix = 'segment-'
const raftPrefix = 'raft'

interface StoredVersion {
  readonly leaderEpoch: number
  readonly bytes: Uint8Array
}

export class DurableBatches {
  /** On any disk that the machine has had: who leads may not know yet that it is another one. */
  readonly ever = new StoredBatches()
  /** The highest index of a Raft entry on any disk that the machine has had. */
  lastRaftIndex = 0
  #present = this.ever

  /** Notes from now on what becomes durable on the machine. */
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

  /** On the disk that the machine has now. */
  get present(): StoredBatches {
    return this.#present
  }
}

/** The key of a Raft entry is one byte and the index. Returns 0 for any other put. */
function raftIndexOf({ key, value }: StoredPut): number {
  if (value === null || key.length !== 9) return 0
  return Number(new DataView(key.buffer, key.byteOffset).getBigUint64(1))
}

/** Nothing is ever taken off: what a log has cut off stays on the disk. */
export class StoredBatches {
  readonly #fingerprints = new Set<number>()
  /** By base offset, of all logs: compaction stores a batch again, smaller. */
  readonly #versions = new Map<number, StoredVersion[]>()

  has(fingerprint: number): boolean {
    return this.#fingerprints.has(fingerprint)
  }

  /** Batches of any log that begin there in this epoch. */
  versions(baseOffset: number, leaderEpoch: number): readonly Uint8Array[] {
    const versions = this.#versions.get(baseOffset) ?? []
    return versions.filter(each => each.leaderEpoch === leaderEpoch).map(({ bytes }) => bytes)
  }

  /** A value of a segment is an index record, which begins with a magic number, or whole batches,
   * whose base offsets begin with a zero byte. */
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
    if (at !== value.length) throw new Error('a value of a segment is whole batches')
  }
}

/**
 * Tells a batch from every other one of a run: the checksum covers the values of its records, which
 * are unique, but neither base offset nor leader epoch. Their lowest bits are enough.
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
