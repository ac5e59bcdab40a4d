// Tracks the writes that storage has not confirmed yet. These writes determine how much of the
// node's state is durable, and which outgoing messages must be held back. Writes are confirmed in
// the order they were issued.

import { assert } from '@klamm/base'
import type { Packet } from './message.ts'
import type { Write } from './ready.ts'
import type { Rules } from './rules.ts'
import type { HardState, LogIndex, Snapshot } from './types.ts'

interface PendingWrite {
  readonly id: number
  /** The first index whose stored content this write changes; infinity if none. */
  readonly changedFrom: LogIndex
  /** The index at which the log on disk will end after this write has completed. */
  readonly endIndex: LogIndex
  readonly hardState: HardState
  readonly restored: Snapshot | undefined
}

interface HeldPacket {
  readonly packet: Packet
  readonly writeId: number
}

export class WriteQueue {
  readonly #rules: Rules
  #pending: PendingWrite[] = []
  #held: HeldPacket[] = []
  #released: Packet[] = []
  #durable: HardState
  #issued: HardState
  #diskEndIndex: LogIndex
  #latestId = 0

  constructor(rules: Rules, hardState: HardState, lastIndex: LogIndex) {
    this.#rules = rules
    this.#durable = hardState
    this.#issued = hardState
    this.#diskEndIndex = lastIndex
  }

  /** The hard state of the last confirmed write. */
  get durable(): HardState {
    return this.#durable
  }

  /** The hard state once all issued writes complete. */
  get issued(): HardState {
    return this.#issued
  }

  /** The index at which the log on disk will end after all pending writes have completed. */
  get issuedEndIndex(): LogIndex {
    return this.#pending.at(-1)?.endIndex ?? this.#diskEndIndex
  }

  get hasReleased(): boolean {
    return this.#released.length > 0
  }

  durableIndex(issuedIndex: LogIndex): LogIndex {
    let firstChange = Number.POSITIVE_INFINITY
    for (const write of this.#pending) firstChange = Math.min(firstChange, write.changedFrom)
    return this.#rules.durableIndex(issuedIndex, this.#diskEndIndex, firstChange)
  }

  /**
   * Starts tracking a write that has just been handed to storage. `id` is the id of the `Ready`
   * that contains the write.
   */
  recordIssued(
    id: number,
    write: Write,
    changedFrom: LogIndex,
    restored: Snapshot | undefined,
  ): void {
    const endIndex = write.entries.at(-1)?.index ?? restored?.index ?? this.issuedEndIndex
    const hardState = write.hardState ?? this.#issued
    this.#issued = hardState
    this.#latestId = id
    this.#pending.push({ id, changedFrom, endIndex, hardState, restored })
  }

  /**
   * Returns the packets that may be sent now, and holds back the others until the write that they
   * depend on is durable.
   */
  admit(packets: readonly Packet[]): Packet[] {
    const leaving = this.#released
    this.#released = []
    for (const packet of packets) {
      const mustWait =
        this.#pending.length > 0 && this.#rules.mustHold(packet.message, this.#durable.term)
      if (mustWait) this.#held.push({ packet, writeId: this.#latestId })
      else leaving.push(packet)
    }
    return leaving
  }

  /**
   * Marks all writes up to `id` as durable. If one of those writes stored a snapshot from the
   * leader, returns that snapshot.
   */
  persisted(id: number): Snapshot | undefined {
    assert(
      this.#pending.some(write => write.id === id),
      'persisted() must be called with the id of a pending write',
      () => `${id}`,
    )
    let restored: Snapshot | undefined
    while (this.#pending[0] !== undefined && this.#pending[0].id <= id) {
      const write = this.#pending[0]
      this.#pending.shift()
      this.#durable = write.hardState
      this.#diskEndIndex = write.endIndex
      restored = write.restored ?? restored
    }
    this.#release(id)
    return restored
  }

  /**
   * Summarizes this queue so that the model checker can recognize a state that it has already
   * explored. Write ids are given relative to `baseId`, because their absolute values do not affect
   * behaviour.
   */
  fingerprint(baseId: number): unknown {
    const pending = this.#pending.map(({ changedFrom, endIndex, hardState, id }) => [
      id - baseId,
      changedFrom,
      endIndex,
      hardState,
    ])
    const held = this.#held.map(({ packet, writeId }) => [writeId - baseId, packet])
    return [pending, held, this.#released, this.#durable, this.#issued, this.#diskEndIndex]
  }

  #release(id: number): void {
    const waiting: HeldPacket[] = []
    for (const held of this.#held) {
      const { message } = held.packet
      const writeId = held.writeId
      if (this.#rules.mayRelease({ message, writeId }, id, this.#diskEndIndex)) {
        this.#released.push(held.packet)
      } else waiting.push(held)
    }
    this.#held = waiting
  }
}
