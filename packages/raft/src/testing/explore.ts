// Explores *every* run of a small cluster within the given budgets, breadth first: all
// interleavings of packet delivery, loss and duplication, slow disks and crashes. It uses the real
// node implementation (`explore-node.ts`).

import { assert } from '@klamm/base'
import { describePacket } from '../describe.ts'
import type { Packet } from '../message.ts'
import type { Rules } from '../rules.ts'
import { bootstrapState, type Entry } from '../types.ts'
import { type Input, NodeAutomaton, type NodeState } from './explore-node.ts'
import { testVoter } from './ids.ts'
import { demand } from './violation.ts'

export interface Budgets {
  /** No node campaigns beyond this term. */
  readonly terms: number
  readonly proposals: number
  readonly crashes: number
  /** The number of heartbeat rounds. Heartbeats make a leader resend lost entries. */
  readonly beats: number
}

export interface ExploreOptions {
  readonly nodeCount: number
  readonly budgets: Budgets
  /** If true, writes are flushed immediately. Otherwise each flush is a separate event. */
  readonly writesAtOnce: boolean
  readonly statesMax: number
  readonly rules?: Partial<Rules>
}

export interface Exploration {
  readonly stateCount: number
  readonly transitionCount: number
  /** Every reachable state was seen. */
  readonly isComplete: boolean
  /** The search depth reached: the number of inputs on the shortest path to the farthest state. */
  readonly depth: number
  readonly leadersSeen: number
  readonly commitsSeen: number
}

/** The history of a run: the leader of each term, and the committed entries. */
interface Past {
  readonly id: number
  /** The leader of each term, indexed by term. */
  readonly leaders: readonly (number | undefined)[]
  /** The committed entries, starting at log index 1. */
  readonly committed: readonly Committed[]
}

interface Committed {
  readonly term: number
  /**
   * The term of the leader that committed the entry. A leader of a lower term that is elected later
   * need not have the entry.
   */
  readonly inTerm: number
}

interface World {
  readonly nodes: readonly NodeState[]
  /**
   * The IDs of all packets sent so far, ascending. Any of them may arrive in any order, any number
   * of times, or never. Delivery therefore does not remove a packet, and modelling loss and
   * duplication adds no states.
   */
  readonly packets: readonly number[]
  readonly past: Past
  readonly left: Budgets
  readonly depth: number
  readonly from: World | undefined
  readonly action: string
}

export class Explorer {
  readonly #options: ExploreOptions
  readonly #automata: NodeAutomaton[]
  readonly #packets: { readonly packet: Packet; readonly target: number; readonly key: string }[] =
    []
  readonly #packetIds = new Map<string, number>()
  readonly #pasts = new Map<string, Past>()
  readonly #seen = new Set<string>()
  #queue: World[] = []
  #transitionCount = 0
  #leadersSeen = 0
  #commitsSeen = 0

  constructor(options: ExploreOptions) {
    this.#options = options
    const ids = Array.from({ length: options.nodeCount }, (_, i) => testVoter(i + 1))
    const { writesAtOnce, rules = {} } = options
    this.#automata = ids.map(
      id => new NodeAutomaton(id, bootstrapState({ voters: ids }), { rules, writesAtOnce }),
    )
  }

  /** Throws a `Violation` with the shortest run that leads to it. */
  run(): Exploration {
    const start: World = {
      nodes: this.#automata.map(automaton => automaton.start),
      packets: [],
      past: this.#past([], []),
      left: this.#options.budgets,
      depth: 0,
      from: undefined,
      action: 'start',
    }
    this.#visit(start)
    let next = 0
    let depth = 0
    while (next < this.#queue.length && this.#seen.size < this.#options.statesMax) {
      const world = this.#queue[next]
      assert(world !== undefined, 'the queue has no holes')
      next += 1
      depth = world.depth
      this.#expand(world)
      // Drop expanded states from the queue. They are needed only to reconstruct a path, and their
      // children still refer to them.
      if (next === 100_000) {
        this.#queue = this.#queue.slice(next)
        next = 0
      }
    }
    return {
      stateCount: this.#seen.size,
      transitionCount: this.#transitionCount,
      isComplete: next === this.#queue.length,
      depth,
      leadersSeen: this.#leadersSeen,
      commitsSeen: this.#commitsSeen,
    }
  }

  #expand(world: World): void {
    const { left } = world
    for (const [i, state] of world.nodes.entries()) {
      const { view } = state
      if (view.pendingWrites > 0) this.#input(world, i, 'persist', { kind: 'persist' }, left)
      // The nodes are symmetric, so only the first node needs to be tried as the first candidate.
      const isFirst = world.depth > 0 || i === 0
      const isIdle = view.role === 'follower' || view.role === 'candidate'
      if (isFirst && isIdle && view.term < left.terms) {
        this.#input(world, i, 'elect', { kind: 'elect' }, left)
      }
      if (view.role === 'leader' && left.proposals > 0) {
        const budgets = { ...left, proposals: left.proposals - 1 }
        this.#input(world, i, 'propose', { kind: 'propose' }, budgets)
      }
      if (view.role === 'leader' && left.beats > 0) {
        this.#input(world, i, 'beat', { kind: 'beat' }, { ...left, beats: left.beats - 1 })
      }
      // A node that sees a newer term becomes a follower. All rejections that could carry that term
      // have the same effect, so they are not modelled as packets. Instead, the node may learn the
      // term at any time.
      for (const term of newerTerms(world, view.term)) {
        this.#input(world, i, `learn ${term}`, { kind: 'learn', term }, left)
      }
      if (left.crashes > 0 && world.depth > 0) {
        this.#input(world, i, 'crash', { kind: 'crash' }, { ...left, crashes: left.crashes - 1 })
      }
    }
    for (const id of world.packets) {
      const { key, packet, target } = this.#packets[id]!
      this.#input(world, target, key, { kind: 'deliver', packet }, left)
    }
  }

  #input(world: World, index: number, key: string, input: Input, left: Budgets): void {
    const before = world.nodes[index]!
    this.#transitionCount += 1
    try {
      const { next, sent } = this.#automata[index]!.step(before, key, input)
      if (next === before && sent.length === 0) return
      const nodes = world.nodes.with(index, next)
      const past = this.#remember(world.past, nodes, index, before)
      const packets = this.#addPackets(world.packets, sent, nodes)
      const action = `${index + 1}: ${key}`
      this.#visit({ nodes, packets, past, left, depth: world.depth + 1, from: world, action })
    } catch (error) {
      if (error instanceof Error) error.message += `\n${path(world)}\n${index + 1}: ${key}`
      throw error
    }
  }

  #visit(world: World): void {
    const { left } = world
    const ids = world.nodes.map(node => node.id).join()
    const budget = `${left.proposals},${left.crashes},${left.beats}`
    const key = `${ids}|${world.packets.join()}|${world.past.id}|${budget}`
    if (this.#seen.has(key)) return
    this.#seen.add(key)
    this.#queue.push(world)
  }

  /** The packets that were ever sent, without those that can never have an effect again. */
  #addPackets(
    present: readonly number[],
    sent: readonly Packet[],
    nodes: readonly NodeState[],
  ): readonly number[] {
    const ids = new Set(present)
    for (const packet of sent) if (!isRefusal(packet, nodes)) ids.add(this.#packetId(packet))
    for (const id of ids) {
      const { packet, target } = this.#packets[id]!
      const isAnswer = answers.has(packet.message.kind)
      // The durable term never decreases, so a response from an older term will always be ignored.
      const durableTerm = nodes[target]?.view.disk.hardState.term ?? 0
      if (isAnswer && packet.message.term < durableTerm && this.#dropsOutdated) ids.delete(id)
    }
    return [...ids].sort((a, b) => a - b)
  }

  get #dropsOutdated(): boolean {
    return this.#options.rules?.isOutdated === undefined
  }

  #packetId(packet: Packet): number {
    const key = describePacket(packet)
    const known = this.#packetIds.get(key)
    if (known !== undefined) return known
    const id = this.#packets.length
    this.#packets.push({ packet, target: packet.to.nodeId - 1, key })
    this.#packetIds.set(key, id)
    return id
  }

  /** Checks the step against the history of the run, and returns the updated history. */
  #remember(past: Past, nodes: readonly NodeState[], index: number, before: NodeState): Past {
    const { view } = nodes[index]!
    let { committed, leaders } = past
    if (view.role === 'leader' && leaders[view.term] !== index) {
      demand(
        leaders[view.term] === undefined,
        'RAFT-1 election safety',
        () => `two leaders of term ${view.term}`,
      )
      leaders = Object.assign([...leaders], { [view.term]: index })
      this.#leadersSeen += 1
      for (const [i, { inTerm, term }] of committed.entries()) {
        demand(
          inTerm >= view.term || view.log[i]?.term === term,
          'RAFT-6 leader completeness',
          () => `entry ${i + 1}/${term} is missing in term ${view.term}`,
        )
      }
    }
    if (view.log !== before.view.log) checkMatching(nodes, index)
    for (let i = before.view.commitIndex; i < view.commitIndex; i++) {
      const term = view.log[i]?.term ?? 0
      const known = committed[i]
      if (known !== undefined) {
        demand(
          known.term === term,
          'RAFT-7 state machine safety',
          () => `entry ${i + 1} is committed as term ${known.term} and ${term}`,
        )
        continue
      }
      committed = [...committed, { term, inTerm: view.term }]
      this.#commitsSeen += 1
    }
    if (committed.length > 0) checkDurable(nodes, committed)
    if (committed === past.committed && leaders === past.leaders) return past
    return this.#past(leaders, committed)
  }

  #past(leaders: readonly (number | undefined)[], committed: readonly Committed[]): Past {
    const entries = committed.map(({ inTerm, term }) => `${term}/${inTerm}`)
    const key = `${leaders.join()}|${entries.join()}`
    const known = this.#pasts.get(key)
    if (known !== undefined) return known
    const past = { id: this.#pasts.size, leaders, committed }
    this.#pasts.set(key, past)
    return past
  }
}

/** Checks RAFT-5 (log matching) between the changed log and all other logs. */
function checkMatching(nodes: readonly NodeState[], index: number): void {
  const { log } = nodes[index]!.view
  for (const [i, other] of nodes.entries()) {
    if (i === index) continue
    let agrees = false
    for (let at = Math.min(log.length, other.view.log.length) - 1; at >= 0; at--) {
      const isEqual = sameEntry(log[at]!, other.view.log[at]!)
      demand(
        isEqual || !agrees,
        'RAFT-5 log matching',
        () => `logs diverge at ${at + 1} but match at a later index`,
      )
      agrees ||= isEqual
    }
  }
}

function sameEntry(a: Entry, b: Entry): boolean {
  return a.term === b.term && a.kind === b.kind
}

/** RAFT-9: the newest committed entry is on a majority of disks. */
function checkDurable(nodes: readonly NodeState[], committed: readonly Committed[]): void {
  const index = committed.length
  let holders = 0
  for (const { view } of nodes) {
    if (view.disk.entries[index - 1]?.term === committed[index - 1]?.term) holders += 1
  }
  demand(
    holders * 2 > nodes.length,
    'RAFT-9 committed is durable',
    () => `entry ${index} is on ${holders} disks`,
  )
}

/**
 * Whether the packet is a rejection that only signals that the receiver's term is stale. The
 * `learn` input models these.
 */
function isRefusal({ from, message, to }: Packet, nodes: readonly NodeState[]): boolean {
  if (message.kind === 'voteResponse') return !message.granted
  if (message.kind !== 'appendRejected') return false
  const sender = nodes[from.nodeId - 1]?.view
  return sender?.leader !== to.nodeId
}

function newerTerms(world: World, than: number): readonly number[] {
  const terms = new Set(world.nodes.map(({ view }) => view.disk.hardState.term))
  return [...terms].filter(term => term > than)
}

function path(world: World): string {
  const actions: string[] = []
  for (let at: World | undefined = world; at !== undefined; at = at.from) actions.push(at.action)
  return actions.reverse().join('\n')
}

const answers: ReadonlySet<Packet['message']['kind']> = new Set([
  'voteResponse',
  'appendAccepted',
  'appendRejected',
  'heartbeatResponse',
])
