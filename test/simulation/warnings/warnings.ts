// Checks what clients log. One that has work and makes no progress for 15 s has logged the cause
// (LOG-1), and none warns without a fault (LOG-2). A seed selects the scene and its timing.

import { type Env, silentLogger } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { defineTopic, typed } from '@klamm/client/queue'
import * as protocol from '@klamm/protocol'
import { SimWorld } from '@klamm/sim'
import { RequestFaults } from '../../../packages/cluster/src/faults/request-faults.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'

const brokerIds = [1, 2, 3]
const brokers = brokerIds.map(id => `broker-${id}:9092`)
const stallMs = 15_000
const workEveryMs = 1_000
const events = { placed: typed<number>() }
const config = new Map([
  ['offsets.topic.num.partitions', '1'],
  ['share.coordinator.state.topic.num.partitions', '1'],
  ['transaction.state.log.num.partitions', '1'],
  ['default.replication.factor', '3'],
  ['min.insync.replicas', '2'],
])

type Role = (kafka: Kafka, progress: () => void, env: Env) => Promise<unknown>

const record = { topic: 't', messages: [{ value: 'v' }] }

async function repeat({ clock }: Env, work: () => Promise<unknown>): Promise<void> {
  for (; ; await clock.sleep(workEveryMs)) await work().catch(() => {})
}

const roles: Record<string, Role> = {
  producer(kafka, progress, env) {
    const producer = kafka.producer()
    return repeat(env, () => producer.send(record).then(progress))
  },
  transactions(kafka, progress, env) {
    const producer = kafka.producer({ transactionalId: 'tx' })
    return repeat(env, () => producer.transaction(each => each.send(record)).then(progress))
  },
  consumer: (kafka, eachMessage) =>
    kafka.consumer({ groupId: 'a', topics: ['t'] }).run({ eachMessage }),
  'new-consumer': (kafka, eachMessage) =>
    kafka.consumer({ groupId: 'b', topics: ['t'], groupProtocol: 'consumer' }).run({ eachMessage }),
  'share-consumer': (kafka, eachMessage) =>
    kafka.shareConsumer({ groupId: 'c', topics: ['t'] }).run({ eachMessage }),
  worker: async (kafka, progress) => (await kafka.queue('q')).worker(progress),
  subscription: (client, progress) => defineTopic('e', { client, events }).subscribe('s', progress),
}

class Client {
  readonly name: string
  readonly warnings: string[] = []
  progressMs: number

  constructor(world: SimWorld, name: string, role: Role) {
    this.name = name
    this.progressMs = world.scheduler.nowMs
    const warn = (text: string): void => void this.warnings.push(text)
    const env = { ...world.node(name).start(), log: { ...silentLogger, warn, error: warn } }
    const progress = (): void => {
      this.progressMs = world.scheduler.nowMs
    }
    role(new Kafka({ brokers, env, clientId: name }), progress, env).catch(error => {
      warn(`stopped: ${error}`)
    })
  }
}

class Site {
  readonly world: SimWorld
  readonly cluster: SimCluster
  readonly #env: Env
  readonly #interceptors: Map<number, RequestFaults>

  constructor(seed: number) {
    const world = new SimWorld({ seed })
    this.world = world
    this.#env = world.node('feeder').start()
    const options = { clock: this.#env.clock, ask: async () => true }
    const interceptors = new Map(
      brokerIds.map(id => [id, new RequestFaults({ ...options, brokerId: id })]),
    )
    this.#interceptors = interceptors
    this.cluster = new SimCluster({ world, brokerIds, config, interceptors })
  }

  /** Gives every role work, from a machine of its own. */
  async feed(): Promise<void> {
    const env = this.#env
    const client = new Kafka({ brokers, env })
    await client.admin().createTopics({ topics: [{ topic: 't', numPartitions: 1 }] })
    const [producer, queue] = [client.producer(), await client.queue('q')]
    const topic = defineTopic('e', { client, events, partitions: 1 })
    await topic.publish('placed', 1)
    void repeat(env, () => producer.send(record))
    void repeat(env, () => queue.add('job', 1))
    void repeat(env, () => topic.publish('placed', 1))
  }

  /** The brokers answer these requests of the clients with an error, or never. */
  refuse(apis: readonly protocol.ApiSchema[], error?: protocol.ErrorName): void {
    const how = error
      ? ({ kind: 'answer', error } as const)
      : ({ kind: 'hold', at: 'request' } as const)
    const rules = apis.map(({ key }) => ({
      ...how,
      id: key,
      apiKey: key,
      times: Infinity,
      share: 1,
    }))
    for (const [id, each] of this.#interceptors)
      each.set(rules, this.cluster.broker(id)?.clientConnections ?? [])
  }

  crash(ids: readonly number[]): void {
    for (const id of ids) this.cluster.crash(id, 'process')
  }

  blockClients(): void {
    for (const name of Object.keys(roles))
      for (const id of brokerIds) this.world.network.block(name, `broker-${id}`)
  }

  async heal(): Promise<void> {
    this.refuse([])
    this.world.network.heal()
    for (const id of brokerIds) if (!this.cluster.node(id).isUp) this.cluster.start(id)
    await this.world.scheduler.runUntilTrue(() => this.cluster.isReady(), 120_000)
  }
}

interface Fault {
  readonly name: string
  readonly cause: RegExp
  readonly inject: (site: Site) => void
  /** The clients start after the fault, as they do with a wrong setting. */
  readonly isFirst?: boolean
}

const working = [protocol.Produce, protocol.Fetch, protocol.ShareFetch, protocol.ClaimJobs]
const joining = [
  protocol.InitProducerId,
  protocol.JoinGroup,
  protocol.ConsumerGroupHeartbeat,
  protocol.ShareGroupHeartbeat,
]

function refusal(
  name: string,
  apis: readonly protocol.ApiSchema[],
  error: protocol.ErrorName,
): Fault {
  return {
    name,
    cause: new RegExp(error),
    inject: site => site.refuse(apis, error),
    isFirst: apis !== working,
  }
}

const silence = /no response|timed out|took more than|within \d+ ms/

const faults: readonly Fault[] = [
  refusal('leaders refuse', working, 'KAFKA_STORAGE_ERROR'),
  { name: 'all brokers crash', cause: /refused/, inject: site => site.crash(brokerIds) },
  { name: 'packets are dropped', cause: silence, inject: site => site.blockClients() },
  { name: 'a wrong port', cause: /refused/, inject: site => site.crash(brokerIds), isFirst: true },
  { name: 'a wrong host', cause: silence, inject: site => site.blockClients(), isFirst: true },
  { name: 'leaders hang', cause: silence, inject: site => site.refuse(working) },
  refusal('coordinators are loading', joining, 'COORDINATOR_LOAD_IN_PROGRESS'),
  refusal('no coordinator', [protocol.FindCoordinator], 'COORDINATOR_NOT_AVAILABLE'),
  refusal('no start offsets', [protocol.ListOffsets], 'OFFSET_NOT_AVAILABLE'),
  refusal('no committed offsets', [protocol.OffsetFetch], 'COORDINATOR_LOAD_IN_PROGRESS'),
]

async function start(seed: number, first?: Fault): Promise<[Site, Client[]]> {
  const site = new Site(seed)
  const { world } = site
  await site.heal()
  await world.scheduler.settle(site.feed())
  first?.inject(site)
  const clients = Object.entries(roles).map(([name, role]) => new Client(world, name, role))
  if (first === undefined) await allProgress(site, clients)
  return [site, clients]
}

async function allProgress({ world: { scheduler } }: Site, clients: Client[]): Promise<void> {
  const sinceMs = scheduler.nowMs
  const stuck = () => clients.filter(({ progressMs }) => progressMs <= sinceMs)
  await scheduler.runUntilTrue(() => stuck().length === 0, 90_000)
  demand('LIV', stuck().length === 0, () => `no progress: ${JSON.stringify(stuck())}`)
}

export async function runWithFault(seed: number): Promise<void> {
  const fault = faults[(seed - 1) % faults.length] as Fault
  const [site, clients] = await start(seed, fault.isFirst ? fault : undefined)
  const { scheduler } = site.world
  if (!fault.isFirst) fault.inject(site)
  const faultMs = scheduler.nowMs
  await scheduler.runFor(stallMs)
  const stalled = clients.filter(({ progressMs }) => progressMs < faultMs + 2 * workEveryMs)
  demand('LOG-1', stalled.length > 0, () => `${fault.name}: no client has stalled`)
  const check = (what: string, holds: (warnings: string[]) => boolean): void => {
    const wrong = stalled.filter(({ warnings }) => !holds(warnings))
    demand('LOG-1', wrong.length === 0, () => `${fault.name}: ${what}: ${JSON.stringify(wrong)}`)
  }
  check('the cause was not logged', all => all.some(text => fault.cause.test(text)))
  await site.heal()
  await allProgress(site, clients)
  const count = (all: string[], part: string) => all.filter(text => text.includes(part)).length
  const hasEnd = (all: string[]) => count(all, 'been failing') === count(all, 'no longer failing')
  await scheduler.runUntilTrue(() => stalled.every(each => hasEnd(each.warnings)), 60_000)
  check('the end was not logged', hasEnd)
  check('too many lines', all => all.length <= 12)
}

/** An instance of another deploy, which joins the groups and the queue, and leaves them again. */
const visitor: Role = async (kafka, eachMessage, { clock }) => {
  await using classic = kafka.consumer({ groupId: 'a', topics: ['t'] })
  await using newer = kafka.consumer({ groupId: 'b', topics: ['t'], groupProtocol: 'consumer' })
  await using queue = await kafka.queue('q')
  queue.worker(eachMessage)
  await Promise.race([classic.run({ eachMessage }), newer.run({ eachMessage }), clock.sleep(8_000)])
}

/** A first start and a rolling deploy, in which every leader and coordinator moves. */
export async function runWithoutFaults(seed: number): Promise<void> {
  const [site, clients] = await start(seed)
  const { scheduler } = site.world
  const random = site.world.random('restarts')
  const all = [...clients]
  for (const id of brokerIds) {
    all.push(new Client(site.world, `visitor-${id}`, visitor))
    await scheduler.runFor(random.below(3_000))
    await scheduler.settle(site.cluster.stop(id, 30_000))
    await scheduler.runFor(random.below(stallMs))
    await site.heal()
    await scheduler.runFor(3_000)
    await allProgress(site, clients)
  }
  const noisy = all.filter(({ warnings }) => warnings.length > 0)
  demand('LOG-2', noisy.length === 0, () => `warnings without a fault: ${JSON.stringify(noisy)}`)
}
