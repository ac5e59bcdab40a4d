// The environment of a Raft script: a few nodes, their disks, the packets in flight and the clock.
// After each input, the node's `Ready`s are processed and printed as the output of the command.

import { seededRandom } from '@klamm/base'
import { ScriptError } from '@klamm/base/testing'
import { type RaftConfig, raftConfig } from '../config.ts'
import { describeMessage, describeReady, describeVoter } from '../describe.ts'
import type { Packet } from '../message.ts'
import { RaftNode, type Unreadable } from '../raft-node.ts'
import type { Ready } from '../ready.ts'
import { bootstrapState, type VoterId } from '../types.ts'
import { testVoter } from './ids.ts'
import { Machine } from './machine.ts'
import { SimDisk } from './sim-disk.ts'

export interface ScriptNode {
  readonly id: VoterId
  disk: SimDisk
  /** Writes wait for the command `flush`. */
  isSlow: boolean
  machine: Machine
  node: RaftNode | undefined
}

/** Selects the packets that a command applies to. An omitted field matches every packet. */
export interface PacketFilter {
  readonly from?: number
  readonly to?: number
  readonly kind?: string
}

export class ScriptEnv {
  nowMs = 0
  /** The packets in flight, oldest first. */
  packets: Packet[] = []
  /** The packets that `delay` holds back until `deliver-late`. */
  late: Packet[] = []
  readonly #nodes = new Map<number, ScriptNode>()
  readonly #cut = new Set<string>()
  readonly #config: RaftConfig
  #output: string[] = []

  constructor(config: Partial<RaftConfig> = {}) {
    this.#config = raftConfig({ compactionMarginEntries: 0, ...config })
  }

  get nodes(): readonly ScriptNode[] {
    return [...this.#nodes.values()]
  }

  at(nodeId: number): ScriptNode {
    const node = this.#nodes.get(nodeId)
    if (node === undefined) throw new ScriptError(`there is no node ${nodeId}`)
    return node
  }

  running(nodeId: number): RaftNode {
    const { node } = this.at(nodeId)
    if (node === undefined) throw new ScriptError(`node ${nodeId} is down`)
    return node
  }

  /**
   * Adds a node with a fresh directory. `voters` is its bootstrap configuration, which is empty for
   * a node that joins an existing cluster.
   */
  add(nodeId: number, generation: number, voters: readonly VoterId[]): ScriptNode {
    const id = testVoter(nodeId, generation)
    const disk = new SimDisk(bootstrapState({ voters }))
    const added = { id, disk, isSlow: false, machine: new Machine(), node: undefined }
    this.#nodes.set(nodeId, added)
    return added
  }

  start(scripted: ScriptNode, unreadable?: Unreadable): void {
    const { disk, id } = scripted
    const contacts = this.nodes.map(other => other.id.nodeId)
    scripted.machine = new Machine()
    if (disk.state.snapshot.index > 0) scripted.machine.restore(disk.state.snapshot)
    scripted.node = new RaftNode({
      id,
      config: this.#config,
      state: unreadable ?? disk.state,
      contacts,
      random: seededRandom(id.nodeId),
      nowMs: this.nowMs,
    })
    this.drain(scripted)
  }

  // --- inputs ---------------------------------------------------------------------------------

  /** Passes an input to a node, then processes every `Ready` that it produces. */
  touch<T>(nodeId: number, input: (node: RaftNode) => T): T {
    const result = input(this.running(nodeId))
    this.drain(this.at(nodeId))
    return result
  }

  drain(scripted: ScriptNode): void {
    const { node } = scripted
    while (node?.hasReady() === true) {
      const ready = node.ready()
      this.#say(scripted, ready)
      this.packets.push(...ready.send)
      if (ready.restore !== undefined) scripted.machine.restore(ready.restore)
      for (const entry of ready.apply) scripted.machine.apply(entry)
      if (ready.write === undefined) continue
      scripted.disk.enqueue(ready.id, ready.write)
      if (!scripted.isSlow) this.flush(scripted, 1)
    }
  }

  flush(scripted: ScriptNode, count: number): void {
    for (let i = 0; i < count && scripted.disk.queueLength > 0; i++) {
      scripted.node?.persisted(scripted.disk.flushNext())
      this.drain(scripted)
    }
  }

  tick(nowMs: number, nodeIds: readonly number[]): void {
    this.nowMs = nowMs
    for (const nodeId of nodeIds) {
      const scripted = this.at(nodeId)
      scripted.node?.tick(nowMs)
      this.drain(scripted)
    }
  }

  // --- network --------------------------------------------------------------------------------

  /** Removes and returns up to `count` in-flight packets that match the filter. */
  take(filter: PacketFilter, count = Number.POSITIVE_INFINITY): Packet[] {
    const taken: Packet[] = []
    this.packets = this.packets.filter(packet => {
      if (taken.length >= count || !matches(packet, filter)) return true
      taken.push(packet)
      return false
    })
    return taken
  }

  deliver(packet: Packet): void {
    const route = `${packet.from.nodeId}>${packet.to.nodeId}`
    const target = this.#nodes.get(packet.to.nodeId)
    if (target?.node === undefined || this.#cut.has(route)) return
    target.node.step(packet, this.nowMs)
    this.drain(target)
  }

  /** Delivers packets between the given nodes, including the responses, until none is left. */
  stabilize(among: readonly number[]): void {
    for (let i = 0; i < stepsMax; i++) {
      const next = this.packets.findIndex(
        ({ from, to }) => among.includes(from.nodeId) && among.includes(to.nodeId),
      )
      if (next < 0) return
      const [packet] = this.packets.splice(next, 1)
      if (packet !== undefined) this.deliver(packet)
    }
    throw new ScriptError('the nodes never stop sending messages')
  }

  isolate(nodeId: number): void {
    for (const other of this.#nodes.keys()) {
      this.#cut.add(`${nodeId}>${other}`)
      this.#cut.add(`${other}>${nodeId}`)
    }
  }

  join(): void {
    this.#cut.clear()
  }

  // --- output ---------------------------------------------------------------------------------

  say(line: string): void {
    this.#output.push(line)
  }

  /** Discards the output so far, for steps that are not the point of the scenario. */
  silence(): void {
    this.#output = []
  }

  #say({ id }: ScriptNode, ready: Ready): void {
    const text = describeReady({ ...ready, send: [] })
    for (const line of text.split('\n')) if (line !== '') this.say(`${id.nodeId}: ${line}`)
    for (const { message, to } of ready.send) {
      this.say(`${id.nodeId}: -> ${describeVoter(to)} ${describeMessage(message)}`)
    }
  }

  /**
   * Returns and clears the output. Voter IDs are shortened: `2` is node 2, and `2.1` is node 2 with
   * directory generation 1.
   */
  takeOutput(): string {
    let text = this.#output.join('\n')
    this.#output = []
    for (let nodeId = 1; nodeId < 10; nodeId++) {
      for (let generation = 0; generation < 3; generation++) {
        const name = generation === 0 ? `${nodeId}` : `${nodeId}.${generation}`
        text = text.replaceAll(describeVoter(testVoter(nodeId, generation)), name)
      }
      text = text.replaceAll(`${nodeId}@AAAA`, `${nodeId}.any`)
    }
    return text
  }
}

function matches({ from, message, to }: Packet, filter: PacketFilter): boolean {
  return (
    (filter.from === undefined || from.nodeId === filter.from) &&
    (filter.to === undefined || to.nodeId === filter.to) &&
    (filter.kind === undefined || message.kind === filter.kind)
  )
}

const stepsMax = 1000
