// The clients of the job store simulation. Each store has an operator that also adds jobs, and
// workers that die, hang and lose responses. One program changes the settings, and one produces.

import type { Random } from '@klamm/base'
import type { Env } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import {
  type ClaimedJob,
  type JobOperation,
  type JobOutcome,
  jobStates,
} from '@klamm/protocol/jobs'
import type { SimWorld } from '@klamm/sim'
import { deadMs } from './model-moves.ts'
import { groups, highestVersion, RandomRequests, schedulerIds } from './random-requests.ts'
import {
  brokerIds,
  deadLetterTopic,
  groupConfigsOf,
  machines,
  partitionCounts,
  places,
  type Scenario,
} from './scenario.ts'
import type { StoreChecker } from './store-checker.ts'
import { StoreClient } from './store-client.ts'

export class Load {
  readonly failures: unknown[] = []
  onAcknowledged: (() => void) | undefined
  readonly #scenario: Scenario
  readonly #stores: readonly StoreChecker[]
  readonly #random: Random
  readonly #envs: readonly Env[]
  readonly #env: Env
  readonly #kafka: Kafka
  readonly #admin: ReturnType<Kafka['admin']>
  readonly #requests: RandomRequests
  readonly #writers: Promise<void>[] = []
  #isCalm = false
  #isUpToDate = false
  #clientCount = 0

  constructor(world: SimWorld, scenario: Scenario, stores: readonly StoreChecker[]) {
    this.#scenario = scenario
    this.#stores = stores
    this.#random = world.random('load')
    this.#envs = machines.map(name => world.node(name).start())
    this.#env = world.node('program').start()
    const brokers = brokerIds.map(id => `broker-${id}:9092`)
    this.#kafka = new Kafka({ brokers, env: this.#env, requestTimeoutMs: 3_000 })
    this.#admin = this.#kafka.admin()
    const wallMs = (): number => this.#env.clock.wallMs()
    this.#requests = new RandomRequests(world.random('requests'), scenario, wallMs)
  }

  async createQueues(): Promise<void> {
    const dead = { 'errors.deadletterqueue.group.enable': true, 'retention.ms': deadMs }
    const replicationFactor = brokerIds.length
    const topics = Object.entries(partitionCounts).map(([topic, numPartitions]) => {
      const configs = { 'klamm.queue.store': true, 'klamm.queue.group': topic }
      return { topic, numPartitions, replicationFactor, configs }
    })
    await this.#admin.createTopics({
      topics: [{ topic: deadLetterTopic, numPartitions: 1, replicationFactor, configs: dead }],
    })
    await this.#configure(0)
    await this.#admin.createTopics({ topics })
  }

  start(): void {
    const watched = (work: Promise<void>) => work.catch(error => void this.failures.push(error))
    for (const store of this.#stores) {
      this.#writers.push(watched(this.#operate(store)))
      for (let i = 0; i < this.#scenario.workersPerStore; i++) void watched(this.#work(store))
    }
    void watched(this.#changeSettings())
    if (this.#scenario.producer !== 'none') void watched(this.#produce())
  }

  /** Resolves when nothing is paused or scheduled any more. Workers then complete each job. */
  async calm(): Promise<void> {
    this.#isCalm = true
    await Promise.all(this.#writers)
  }

  /** Replaces all workers by ones of the highest version. */
  deploy(): void {
    this.#isUpToDate = true
  }

  async removeAllJobs(): Promise<void> {
    const removals = jobStates
      .filter(state => state !== 'active')
      .map((state): JobOperation => ({ op: 'bulk', action: 'remove', state, until: 2 ** 46 }))
    await Promise.all(
      this.#stores.map(async store => {
        const client = this.#client('cleaner', store)
        while (store.model.jobs.size > 0) {
          await client.alter(removals)
          if (store.model.jobs.size > 0) await this.#sleep(2_000)
        }
      }),
    )
  }

  #client(role: string, store: StoreChecker): StoreClient {
    const name = `${role}-${++this.#clientCount}`
    return new StoreClient(name, store, this.#random.pick(this.#envs), this.#random.fork(name))
  }

  #sleep(maxMs: number): Promise<void> {
    return this.#env.clock.sleep(this.#random.float() * maxMs)
  }

  async #operate(store: StoreChecker): Promise<void> {
    const [client, random] = [this.#client('operator', store), this.#random]
    while (!this.#isCalm) {
      await client.alter(this.#requests.operations(store.model), random.chance(0.1) ? 2 : 1)
      this.onAcknowledged?.()
      await this.#sleep(800)
      if (random.chance(0.6)) continue
      const [state, order] = [random.pick(jobStates), random.pick(['oldest', 'newest'] as const)]
      await client.read(
        random.pick([
          { op: 'summary' },
          { op: 'find', ids: [...store.states.keys()].slice(-10) },
          { op: 'list', limit: 1_000, state, order },
        ] as const),
      )
    }
    await client.alter([
      { op: 'pause', isPaused: false },
      ...[...groups, ''].map(group => ({ op: 'setGroup', group, rules: {} }) as const),
      ...schedulerIds.map(id => ({ op: 'removeScheduler', id }) as const),
    ])
  }

  async #work(store: StoreChecker): Promise<void> {
    for (;;) {
      const client = this.#client('worker', store)
      await this.#workUntilDeath(client, store)
      client.close()
      await this.#sleep(300)
    }
  }

  async #workUntilDeath(client: StoreClient, { model }: StoreChecker): Promise<void> {
    const [random, requests] = [this.#random, this.#requests]
    const capacity = 1 + random.below(8)
    const { version } = this.#isUpToDate ? { version: highestVersion } : requests.version()
    model.versions.set(client.name, version ?? 0)
    let jobs: ClaimedJob[] = []
    let outcomes: JobOutcome[] = []
    for (let isUnsure = false; ;) {
      const isUnlucky = !this.#isCalm && random.chance(this.#scenario.mishapProbability)
      const mishap = isUnlucky && random.pick(['dies', 'leaves', 'hangs', 'loses', 'loses'])
      if (mishap === 'dies') return
      if (mishap === 'hangs') await this.#sleep(4_000)
      const isIdle = jobs.length + outcomes.length === 0
      const waitMs = isIdle ? 800 : outcomes.length > 0 ? random.pick([0, 25, 300]) : 0
      const lists = isUnsure || (isIdle && random.chance(0.5))
      const held = lists ? jobs.map(({ claim }) => claim) : undefined
      const leaves = mishap === 'leaves' || (this.#isUpToDate && version !== highestVersion)
      const waits = { waitMs, outcomeWaitMs: Math.min(waitMs, 100) }
      const result = await client.claim({ outcomes, capacity, ...waits, held, leaves, version })
      if (leaves) return
      isUnsure = result === undefined || mishap === 'loses'
      if (result === undefined || isUnsure) continue
      if (outcomes.length > 0) this.onAcknowledged?.()
      for (const { claim } of result.jobs) client.record.received.add(`${claim}`)
      // A worker may miss a revocation, and report on the job all the same.
      const revoked = random.chance(0.5) ? result.revoked.map(each => `${each.slice(0, 2)}`) : []
      jobs = [...jobs.filter(({ claim }) => !revoked.includes(`${claim}`)), ...result.jobs]
      if (jobs.length > 0 && !this.#isCalm) await this.#sleep(400)
      if (jobs.length > 0 && !this.#isCalm && random.chance(0.3)) {
        await client.alter(requests.reports(random.pick(jobs)))
      }
      const ended = jobs.filter(() => this.#isCalm || random.chance(0.7))
      jobs = jobs.filter(job => !ended.includes(job))
      const refused = outcomes.filter((_, i) => typeof result.outcomes[i] === 'object')
      if (refused.length > 0) await this.#sleep(400)
      outcomes = ended.map(job =>
        this.#isCalm ? { claim: job.claim, is: 'completed' } : requests.outcome(job),
      )
      outcomes.push(...refused)
    }
  }

  #configure(version: number): Promise<unknown> {
    const resources = Object.entries(this.#scenario.settings).flatMap(
      ([name, { [version]: to }]) =>
        to === undefined ? [] : [{ type: 'group', name, configs: groupConfigsOf(to) } as const],
    )
    return resources.length === 0 ? Promise.resolve() : this.#admin.alterConfigs({ resources })
  }

  async #changeSettings(): Promise<void> {
    for (const version of [1, 2]) {
      await this.#sleep(this.#scenario.durationMs / 2)
      await this.#configure(version).catch(() => undefined)
    }
  }

  /** The checkers go by what the log holds, so a failure needs no handling. */
  async #produce(): Promise<void> {
    const [random, requests] = [this.#random, this.#requests]
    const isTransactional = this.#scenario.producer === 'transactional'
    const producer = this.#kafka.producer(isTransactional ? { transactionalId: 't' } : {})
    const send = async (to: Pick<typeof producer, 'send'>): Promise<void> => {
      const { topic, partition } = random.pick(places)
      const messages = Array.from({ length: 1 + random.below(3) }, () => {
        const value = requests.value()
        const headers = { 'klamm.id': value, 'klamm.rules': JSON.stringify(requests.rules()) }
        return { partition, value, headers, key: random.pick([null, 'a', 'k']) }
      })
      await to.send({ topic, messages })
      await this.#sleep(800)
    }
    const transact = async (): Promise<void> => {
      const transaction = await producer.beginTransaction()
      const isSent = await Promise.all([send(transaction), send(transaction)]).then(
        () => true,
        () => false,
      )
      await (isSent && random.chance(0.7) ? transaction.commit() : transaction.abort())
    }
    const produce = async (): Promise<void> => {
      while (!this.#isCalm) {
        await (isTransactional ? transact() : send(producer)).catch(() => this.#sleep(1_000))
      }
    }
    const producing = produce()
    this.#writers.push(producing)
    await producing
  }
}
