// Fuzzes a broker in virtual time. The broker must stay up, respond to well-formed requests, not
// leak memory, and keep serving a well-behaved client without disruption.

import { getHeapCodeStatistics } from 'node:v8'
import { seededRandom } from '@klamm/base'
import { type Address, addressText, type Env } from '@klamm/base/env'
import { heldBytes } from '@klamm/base/testing'
import { Kafka, string } from '@klamm/client'
import { ApiVersions } from '@klamm/protocol'
import { type SimDisk, SimWorld } from '@klamm/sim'
import { SimCluster } from '../../packages/testing/src/simulation/sim-cluster.ts'
import { RawConnection } from '../simulation/raw/raw-connection.ts'
import { createShareQueue } from '../simulation/share/share-queue.ts'
import { Violation } from '../simulation/violation.ts'
import { Attacker, type Tally } from './attacker.ts'

export interface FuzzResult extends Tally {
  /** The number of messages that the well-behaved client produced and consumed during the run. */
  readonly served: number
  /** Memory growth since the warm-up, excluding compiled code and the simulated disk. */
  readonly grownBytes: number
}

const attackerCount = 6
const prey = ['prey-0', 'prey-1', 'prey-2']
/** Only the first attacker knows these names, so the others do not delete the queue. */
const queue = {
  groupId: 'jobs',
  topic: 'jobs',
  scheduleTopic: 'jobs.later',
  deadLetterTopic: 'dlq.jobs',
}
/** The maximum latency allowed for the well-behaved client, in simulated ms. */
const honestPatienceMs = 5_000

/**
 * The fraction of the frames used as a warm-up, after which code is compiled and caches are full.
 */
const warmUpShare = 1 / 3
/** The idle time after which all pending requests have completed or timed out, in simulated ms. */
const calmMs = 60_000
/**
 * The measured memory overhead of each stored value: on the simulated disk, and in the store's
 * index and cache. Nearly all of it comes from the objects that wrap a few bytes of data.
 */
const storedValueBytes = 1_024
/** The memory growth allowed, regardless of the number of frames. */
const maxGrownBytes = 2 * 1024 * 1024

const config = new Map([
  ['offsets.topic.num.partitions', '2'],
  ['transaction.state.log.num.partitions', '2'],
  ['share.coordinator.state.topic.num.partitions', '2'],
  ['transaction.max.producer.epoch', '4'],
  ['group.initial.rebalance.delay.ms', '0'],
])

export async function fuzz(seed: number, frames: number): Promise<FuzzResult> {
  const world = new SimWorld({ seed, trace: { keepLines: 0 }, disk: { capacityBytes: 2 ** 40 } })
  const cluster = new SimCluster({ world, brokerIds: [1], config })
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const honest = new Honest(world.node('honest').start(), cluster.address(1))
  await world.scheduler.settle(honest.begin())
  const tally: Tally = { frames: 0, answers: 0, refused: 0, acquired: 0, violations: [] }
  const isAlive = (): boolean => cluster.broker(1) !== undefined
  const random = seededRandom(`fuzz ${seed}`)
  const topics = [...prey, 'nowhere']
  const topicIds = await world.scheduler.settle(honest.topicIds(prey))
  const [topicId = ''] = await world.scheduler.settle(honest.topicIds([queue.topic]))
  const apis = await world.scheduler.settle(honest.servedApis())
  const producers = new Map()
  const attackers = Array.from({ length: attackerCount }, (_, i) => {
    return new Attacker({
      env: world.node(`attacker-${i}`).start(),
      address: cluster.address(1),
      random: random.fork(`attacker ${i}`),
      vocabulary: { served: apis, topics, topicIds, producers },
      queue: i === 0 ? { ...queue, topicId } : undefined,
      tally,
      isAlive,
    })
  })
  const attack = async (share: number): Promise<number> => {
    const each = Math.ceil((frames * share) / attackerCount)
    await world.scheduler.settle(Promise.all(attackers.map(attacker => attacker.attack(each))))
    await world.scheduler.runFor(calmMs)
    return heldBytes() - codeBytes() - storedBytes(cluster.node(1).disk)
  }
  const work = honest.work()
  // Avoid an unhandled rejection: `work` is awaited only if the broker survives.
  work.catch(() => {})
  const grownBytes = -(await attack(warmUpShare)) + (await attack(1 - warmUpShare))
  if (grownBytes > maxGrownBytes) {
    const problem = `memory use grew by ${grownBytes} bytes after the warm-up`
    tally.violations.push(new Violation('RES-1', problem))
  }
  for (const { error } of cluster.failures) {
    tally.violations.push(new Violation('RES-1', `the broker crashed: ${stackOf(error)}`))
  }
  const served = isAlive() ? await world.scheduler.settle(honest.end(work)) : 0
  return { ...tally, served, grownBytes }
}

/** V8 goes on compiling after the warm-up, by an amount that depends on the machine's load. */
function codeBytes(): number {
  const { code_and_metadata_size, bytecode_and_metadata_size } = getHeapCodeStatistics()
  return code_and_metadata_size + bytecode_and_metadata_size
}

function storedBytes(disk: SimDisk): number {
  let count = 0
  for (const name of disk.names) count += disk.file(name).visible.size
  return disk.usedBytes + count * storedValueBytes
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}

/** Writes numbers to a topic of its own and reads them back. */
class Honest {
  readonly #kafka: Kafka
  readonly #env: Env
  readonly #address: Address
  #isDone = false

  constructor(env: Env, address: Address) {
    this.#env = env
    this.#address = address
    this.#kafka = new Kafka({ brokers: [addressText(address)], env })
  }

  async begin(): Promise<void> {
    await using admin = this.#kafka.admin()
    const topics = ['honest', ...prey].map(topic => ({ topic, numPartitions: 1 }))
    await admin.createTopics({ topics })
    // An attacker may set a default quota, which rightly throttles every user without its own.
    const limits = { producer_byte_rate: 2 ** 30 }
    await admin.alterQuotas({ quotas: [{ entity: { user: 'ANONYMOUS' }, limits }] })
    await createShareQueue(this.#kafka, queue.topic)
  }

  async topicIds(names: readonly string[]): Promise<string[]> {
    await using admin = this.#kafka.admin()
    const topics = await admin.describeTopics(names)
    return topics.map(({ topicId }) => topicId)
  }

  async servedApis(): Promise<ReadonlyMap<number, readonly [number, number]>> {
    const never = new AbortController().signal
    const connection = await RawConnection.open(this.#env.network, this.#address, never)
    const introduction = {
      clientSoftwareName: 'fuzz',
      klammUnordered: false,
      clientSoftwareVersion: '1',
    }
    const body = { ...introduction, clusterId: null, nodeId: -1 }
    const { apiKeys } = await connection.request(ApiVersions, 3, body)
    connection.close()
    return new Map(apiKeys.map(each => [each.apiKey, [each.minVersion, each.maxVersion]]))
  }

  /** Runs until `end` is called. Resolves with the number of messages that were read back. */
  async work(): Promise<number> {
    const { clock } = this.#env
    await using producer = this.#kafka.producer({ value: string() })
    await using consumer = this.#kafka.consumer({
      groupId: 'honest',
      topics: ['honest'],
      fromBeginning: true,
      value: string(),
    })
    const messages = consumer.messages()
    let count = 0
    while (!this.#isDone) {
      const sentAtMs = clock.monotonicMs()
      await producer.send({ topic: 'honest', messages: [{ value: `${count}` }] })
      const { value: message } = await messages.next()
      const tookMs = clock.monotonicMs() - sentAtMs
      if (message?.value !== `${count}`) {
        throw new Violation('REP-3', `the consumer received ${message?.value}, expected ${count}`)
      }
      if (tookMs > honestPatienceMs && count > 0) {
        throw new Violation('RES-1', `a message of the well-behaved client took ${tookMs} ms`)
      }
      count += 1
      await clock.sleep(500)
    }
    return count
  }

  end(served: Promise<number>): Promise<number> {
    this.#isDone = true
    return served
  }
}
