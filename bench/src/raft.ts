// Raft without disk or network: the cost of committing a group of entries in one process, compared
// with copying them with `structuredClone`.

import { Buffer } from 'node:buffer'
import { assert, seededRandom, uuidFromBytes } from '@klamm/base'
import {
  bootstrapState,
  decodePacket,
  encodePacket,
  type Packet,
  RaftNode,
  raftConfig,
  type VoterId,
} from '@klamm/raft'
import type { Comparison } from './compare.ts'

/** Entries proposed together, as a controller batches its decisions. */
const groupEntries = 100
const entryBytes = 100
/** As in the metadata log, snapshots bound its size. */
const compactAfterBytes = 1024 * 1024

const random = seededRandom('raft')
const group = Array.from({ length: groupEntries }, () => random.bytes(entryBytes))
const nothing = new Uint8Array(0)

export function comparisons(): Comparison[] {
  const agreeing = (count: number) => {
    const quorum = new Quorum(count, packet => packet)
    return { name: count === 1 ? '1 voter' : `${count} voters`, run: () => quorum.agree() }
  }
  const encoding = new Quorum(3, packet => decodePacket(Buffer.from(encodePacket(packet))))
  return [
    {
      name: `agree on ${groupEntries} entries of ${entryBytes} bytes`,
      variants: [
        { name: 'structuredClone of the entries', run: () => structuredClone(group) },
        agreeing(1),
        agreeing(3),
        agreeing(5),
        { name: '3 voters, packets as bytes', run: () => encoding.agree() },
      ],
    },
  ]
}

/** Voters with zero disk and network latency. */
class Quorum {
  readonly #nodes: readonly RaftNode[]
  readonly #leader: RaftNode
  readonly #transfer: (packet: Packet) => Packet

  /** `transfer` models the network: it returns the packet as received. */
  constructor(count: number, transfer: (packet: Packet) => Packet) {
    this.#transfer = transfer
    const voters = Array.from({ length: count }, (_, index): VoterId => {
      return { nodeId: index, directoryId: uuidFromBytes(random.bytes(16)) }
    })
    this.#nodes = voters.map(id => {
      const state = bootstrapState({ voters })
      return new RaftNode({ id, config: raftConfig(), state, random, nowMs: 0 })
    })
    this.#leader = this.#nodes[0] as RaftNode
    this.#leader.campaign()
    this.#settle()
    assert(this.#leader.status().role === 'leader', 'the only candidate must be elected')
  }

  agree(): void {
    for (const entry of group) {
      assert(this.#leader.propose(entry).ok, 'the leader must accept the proposal')
    }
    assert(this.#settle() >= groupEntries * this.#nodes.length, 'all voters must apply all entries')
  }

  /** Runs until all voters are idle. Returns the total number of applied entries. */
  #settle(): number {
    let applied = 0
    let isBusy = true
    while (isBusy) {
      isBusy = false
      for (const node of this.#nodes) {
        if (!node.hasReady()) continue
        isBusy = true
        const { id, send, write, apply } = node.ready()
        if (write !== undefined) node.persisted(id)
        applied += apply.length
        for (const packet of send) this.#nodes[packet.to.nodeId]?.step(this.#transfer(packet), 0)
        const index = node.compactableIndex(compactAfterBytes)
        if (index !== undefined) node.compact(index, nothing)
      }
    }
    return applied
  }
}
