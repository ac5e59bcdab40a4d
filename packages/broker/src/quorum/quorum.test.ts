// Three quorum nodes on one network: which node leads, and what happens when a process exits.

import { concatBytes, seededRandom, uuidFrom } from '@klamm/base'
import {
  type ByteStream,
  LocalNetwork,
  type Logger,
  NetworkError,
  silentLogger,
} from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { FrameReader } from '@klamm/protocol'
import { bootstrapState, type Configuration, type PersistedState, type VoterId } from '@klamm/raft'
import { expect, test, vi } from 'vitest'
import {
  defaultControllerOptions,
  imageAfter,
  MetadataImage,
  type MetadataRecord,
} from '../metadata/index.ts'
import { testMemory } from '../metrics/testing/test-memory.ts'
import { PeerChannels } from '../network/peer-channels.ts'
import { settled } from '../testing/turns.ts'
import { encodeImage, encodeRecords } from './metadata-codec.ts'
import { Quorum } from './quorum.ts'
import { frameOf } from './raft-transport.ts'

const voters: readonly VoterId[] = [1, 2, 3].map(nodeId => ({
  nodeId,
  directoryId: uuidFrom(seededRandom(`directory ${nodeId}`)),
}))

class TestNode {
  readonly quorum: Quorum
  readonly failures: unknown[] = []
  readonly roles: unknown[] = []
  readonly #peers: PeerChannels
  readonly #network: LocalNetwork
  readonly #id: VoterId
  readonly #streams = new Set<ByteStream>()
  #close: () => Promise<void> = async () => {}

  constructor(
    id: VoterId,
    network: LocalNetwork,
    clock: TestClock,
    state = bootstrapState({ voters }),
  ) {
    this.#id = id
    this.#network = network
    const log: Logger = {
      ...silentLogger,
      debug: (message, fields) => {
        if (message === 'quorum role') this.roles.push(fields?.role)
      },
    }
    this.#peers = new PeerChannels({
      network,
      clock,
      log,
      clientId: `broker-${id.nodeId}`,
      onLost: brokerId => void this.quorum.connectionLost(brokerId),
    })
    this.quorum = new Quorum({
      memory: testMemory(),
      id,
      contacts: [1, 2, 3],
      state,
      store: { write: async () => {} },
      clock,
      random: seededRandom(`node ${id.nodeId}`),
      log,
      peers: this.#peers,
      controller: { ...defaultControllerOptions, clusterId: 'c' },
      firstRecords: [],
      balanceIntervalMs: 300_000,
      isLeaderRebalanceEnabled: true,
      snapshotAfterBytes: 1_000_000,
      publishers: [],
      onController: () => {},
      onFailure: error => this.failures.push(error),
    })
  }

  async start(): Promise<void> {
    await this.listen()
    this.quorum.start()
  }

  async listen(): Promise<void> {
    const address = { kind: 'peer', brokerId: this.#id.nodeId } as const
    const listener = await this.#network.listen(address, stream => this.#accept(stream))
    this.#close = () => listener.close()
  }

  /** Breaks every connection to this node. New connections are still accepted. */
  drop(): void {
    for (const stream of this.#streams) stream.destroy()
  }

  async end(): Promise<void> {
    await this.#close()
    await this.quorum[Symbol.asyncDispose]()
    await this.#peers[Symbol.asyncDispose]()
    this.drop()
  }

  #accept(stream: ByteStream): void {
    const frames = new FrameReader()
    this.#streams.add(stream)
    stream.handle({
      onData: chunk => {
        frames.push(chunk)
        for (let frame = frames.next(); frame; frame = frames.next()) this.quorum.receive(frame)
      },
      onClose: () => this.#streams.delete(stream),
    })
  }
}

/** The registration of an unfenced broker. Only unfenced brokers can become voters. */
function registration(brokerId: number): MetadataRecord {
  return {
    kind: 'registerBroker',
    brokerId,
    brokerEpoch: brokerId,
    incarnationId: uuidFrom(seededRandom(`incarnation ${brokerId}`)),
    endpoints: [],
    features: [],
    zone: undefined,
    fenced: false,
    inControlledShutdown: false,
    logDirs: [],
  }
}

async function threeNodes() {
  const clock = new TestClock()
  const network = new LocalNetwork(clock)
  const nodes = voters.map(id => new TestNode(id, network, clock))
  const run = async (ms: number) => {
    for (let i = 0; i < ms; i += 2) {
      clock.advance(2)
      await settled()
    }
  }
  const node = (id: number) => nodes[id - 1] as TestNode
  const leaders = () => nodes.filter(({ quorum }) => quorum.controller.isActive)
  return { clock, network, nodes, node, run, leaders }
}

/** Starts all three nodes, with node 1 as the leader. */
async function ledByFirst() {
  const all = await threeNodes()
  const { node, run } = all
  for (const each of all.nodes) await each.listen()
  node(1).quorum.start()
  await run(300)
  node(2).quorum.start()
  node(3).quorum.start()
  await run(300)
  expect(all.nodes.map(({ quorum }) => quorum.controllerId)).toEqual([1, 1, 1])
  return all
}

test('soon retries a first campaign that reached no other node', async () => {
  const { node, run, leaders } = await threeNodes()
  await node(1).start()
  // After this time, node 1's first campaign has long since failed.
  await run(650)
  expect(leaders()).toEqual([])
  // The role is logged only once, however often the node campaigns.
  expect(node(1).roles).toEqual(['follower', 'preCandidate'])
  await node(2).listen()
  await run(250)
  expect(leaders()).toEqual([node(1)])
})

test('elects a new leader immediately when the leader’s process exits', async () => {
  const { node, run, leaders } = await ledByFirst()
  await node(1).end()
  await run(60)
  expect(leaders()).toEqual([node(2)])
  expect(node(3).quorum.controllerId).toBe(2)
  expect([...node(2).failures, ...node(3).failures]).toEqual([])
})

test('fails over quickly even if the exiting leader accepts and then closes connections', async () => {
  const { network, node, run, leaders } = await ledByFirst()
  const connect = network.connect.bind(network)
  let thrownOut = 0
  vi.spyOn(network, 'connect').mockImplementation((address, signal) => {
    thrownOut += 1
    if (thrownOut > 4) return connect(address, signal)
    return Promise.reject(new NetworkError('closed', 'the other side has closed'))
  })
  await node(1).end()
  await run(250)
  expect(leaders()).toEqual([node(2)])
  expect([...node(2).failures, ...node(3).failures]).toEqual([])
})

test('the new leader fences a broker that exited together with the old leader', async () => {
  const { node, run, leaders } = await ledByFirst()
  const registered = node(1).quorum.controller.run(() => {
    return { records: [1, 2, 3, 4].map(registration), reply: undefined }
  })
  await run(100)
  await registered
  // Broker 4 is not a voter, and only the leader had a connection to it.
  await node(1).end()
  await run(200)
  const [leader] = leaders()
  const { cluster } = (leader as TestNode).quorum.image
  expect([1, 2, 3, 4].map(id => cluster.isUnfenced(id))).toEqual([false, true, true, false])
})

test('a leader that only lost its connections remains the leader', async () => {
  const { node, run, leaders } = await ledByFirst()
  node(1).drop()
  await run(500)
  expect(leaders()).toEqual([node(1)])
  expect(node(2).quorum.controllerId).toBe(1)
})

test('fences a follower as soon as its process exits, and keeps the same leader', async () => {
  const { node, run, leaders } = await ledByFirst()
  const registered = node(1).quorum.controller.run(() => {
    return { records: [1, 2, 3].map(registration), reply: undefined }
  })
  await run(100)
  await registered
  node(2).drop()
  await node(3).end()
  await run(100)
  const { cluster } = node(1).quorum.image
  expect([1, 2, 3].map(id => cluster.isUnfenced(id))).toEqual([true, true, false])
  await run(400)
  expect(leaders()).toEqual([node(1)])
  expect(node(2).quorum.controllerId).toBe(1)
})

/**
 * The persisted state of node 1: a snapshot that contains broker 1, and a log entry that registers
 * broker 2.
 */
function stoppedState(configuration: Configuration): PersistedState {
  const position = { offset: 5, epoch: 1 }
  const data = encodeImage(imageAfter(MetadataImage.empty, [registration(1)], position))
  const change = { brokerId: 1, brokerEpoch: 1, fenced: true, inControlledShutdown: undefined }
  const records = [registration(2), { kind: 'brokerChange', ...change } as const]
  return {
    hardState: { term: 1, votedFor: undefined },
    snapshot: { index: 5, term: 1, configuration, data },
    logStart: { index: 5, term: 1 },
    entries: [{ kind: 'normal', term: 1, index: 6, data: encodeRecords(records) }],
  }
}

test('a node restores its snapshot at startup, and then applies the later entries', async () => {
  const clock = new TestClock()
  const [voter] = voters as readonly [VoterId]
  const state = stoppedState({ voters: [voter] })
  const node = new TestNode(voter, new LocalNetwork(clock), clock, state)
  await node.start()
  expect([...node.quorum.image.cluster.brokers.keys()]).toEqual([1])
  for (let i = 0; i < 200; i++) {
    clock.advance(2)
    await settled()
  }
  expect([...node.quorum.image.cluster.brokers.keys()]).toEqual([1, 2])
  await node.end()
  expect(node.failures).toEqual([])
})

test('a heartbeat received before start() applies no entries ahead of the snapshot', async () => {
  const clock = new TestClock()
  const [voter, leader] = voters as readonly [VoterId, VoterId]
  const state = stoppedState({ voters })
  const node = new TestNode(voter, new LocalNetwork(clock), clock, state)
  const message = { kind: 'heartbeat', term: 1, commit: 6, round: 0 } as const
  const beat = concatBytes(frameOf({ from: leader, to: voter, message })).subarray(4)
  node.quorum.receive(beat)
  node.quorum.start()
  expect([...node.quorum.image.cluster.brokers.keys()]).toEqual([1])
  node.quorum.receive(beat)
  expect([...node.quorum.image.cluster.brokers.keys()]).toEqual([1, 2])
  await node.end()
  expect(node.failures).toEqual([])
})

test('a node that returns with an empty disk becomes a voter again, with a new identity', async () => {
  const { clock, network, node, run } = await ledByFirst()
  const register = async (ids: readonly number[]) => {
    const registered = node(1).quorum.controller.run(() => {
      return { records: ids.map(registration), reply: undefined }
    })
    await run(100)
    await registered
  }
  await register([1, 2, 3])
  await node(3).end()
  await run(200)
  const id = { nodeId: 3, directoryId: uuidFrom(seededRandom('another directory')) }
  const back = new TestNode(id, network, clock, bootstrapState())
  await back.start()
  await register([3])
  await run(2_000)
  expect(back.quorum.controllerId).toBe(1)
  await run(4_000)
  // The quorum can lose a node again: node 1 and the returned node form a majority.
  await node(2).end()
  await run(3_000)
  expect(node(1).quorum.controller.isActive).toBe(true)
  await node(1).quorum.controller.run(() => ({ records: [], reply: undefined }))
  await node(1).end()
  await back.end()
  expect([...node(1).failures, ...back.failures]).toEqual([])
})
