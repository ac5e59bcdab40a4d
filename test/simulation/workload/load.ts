// The workload of one run: programs that use the real client, each on its own machine, and a few
// raw clients that misbehave. It starts once the topic exists. At the end it stops the writers,
// then the readers, and checks the committed offsets.

import type { Env } from '@klamm/base/env'
import { type Admin, Kafka } from '@klamm/client'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import type { Checkers } from '../checkers/checkers.ts'
import type { Ghost } from '../checkers/ghost.ts'
import { GroupGhost } from '../checkers/group-ghost.ts'
import { GroupOwnership } from '../checkers/group-ownership.ts'
import { ChangingTopic } from '../clients/changing-topic.ts'
import { Consuming } from '../clients/consuming.ts'
import { Deleting } from '../clients/deleting.ts'
import { ClientMachine, type ClientProcess, type Program } from '../clients/machine.ts'
import { Operating } from '../clients/operating.ts'
import { Producing } from '../clients/producing.ts'
import { TopicChurn } from '../clients/topic-churn.ts'
import { Tuning } from '../clients/tuning.ts'
import { Watching } from '../clients/watching.ts'
import { RawLeaver } from '../raw/raw-leaver.ts'
import { RawProducer } from '../raw/raw-producer.ts'
import { RawReader } from '../raw/raw-reader.ts'
import { RawZombie } from '../raw/raw-zombie.ts'
import { ShareLoad } from '../share/share-load.ts'
import { prepareTransactions, type TransactionLoad } from '../transactions/transaction-load.ts'
import { demand } from '../violation.ts'
import { expireProducers, IdleProducer } from './idle-producers.ts'
import { agePartitions, type KnownProducer } from './old-partitions.ts'
import { stalledPauseMs } from './stalled-links.ts'
import { type ProgramSpec, programsOf, type SwarmOptions } from './swarm.ts'

export interface LoadOptions {
  readonly cluster: SimCluster
  readonly swarm: SwarmOptions
  readonly ghost: Ghost
  readonly checkers: Checkers
}

/** Runs until it is stopped. */
interface Client {
  readonly failures: readonly unknown[]
  start(): void
  stop(): Promise<void>
}

const usualTopic = 'orders'
const usualGroup = 'readers'
/** A timeout above the maximum delay of a Node timer, in ms. */
const monthsMs = 2 ** 33
/** The minimum replica count in a reassignment. With fewer, no record could be acknowledged. */
const minReplicas = 2
/** Longer than the longest interval between two fetches of a consumer, in ms. */
const calmMs = 1_000
/** The limit per run, so that the cluster also has time for the other faults. */
const maxCoordinatorKills = 2
const maxAbsenceMs = 4_000

export class Load implements Disposable {
  readonly #options: LoadOptions
  readonly #group: GroupGhost
  readonly #writers: Client[] = []
  readonly #members: ClientMachine[] = []
  readonly #machines: ClientMachine[] = []
  /** The environment of the clients that this class itself uses for setup and verification. */
  readonly #auditor: Env
  readonly #topic: string
  readonly #groupId: string
  #transactions: TransactionLoad | undefined
  #share: ShareLoad | undefined
  #topicId = ''
  #notConsumedMs = 0
  #killsLeft = maxCoordinatorKills

  constructor(options: LoadOptions) {
    this.#options = options
    this.#auditor = options.cluster.world.node('auditor').start()
    const { name } = options.swarm.rarities ?? {}
    this.#topic = name ?? usualTopic
    this.#groupId = name ?? usualGroup
    const { checkers, swarm } = options
    const logs = () => [0, 1].map(index => checkers.committedBatches('__consumer_offsets', index))
    const isClassic = (swarm.groupProtocols ?? 'classic') === 'classic'
    this.#group = new GroupGhost(
      (partition, from, to) => checkers.isNeedless(this.#topicId, partition, from, to),
      isClassic ? undefined : new GroupOwnership(this.#groupId, logs),
    )
  }

  get machines(): readonly ClientMachine[] {
    return this.#machines
  }

  /** Throws the first failure that any client has detected. */
  check(): void {
    for (const { failures } of this.#writers) if (failures.length > 0) throw failures[0]
    for (const { failures } of this.#machines) if (failures.length > 0) throw failures[0]
    this.#share?.check()
  }

  /** The number of records that brokers have delivered to members of the share group. */
  get sharedCount(): number {
    return this.#share?.delivered ?? 0
  }

  [Symbol.dispose](): void {
    this.#share?.[Symbol.dispose]()
  }

  async start(): Promise<void> {
    const { partitionCount, cleanup, rarities, hasIdleProducers } = this.#options.swarm
    await using admin = this.#kafka(this.#auditor).admin()
    const topic = {
      topic: this.#topic,
      numPartitions: partitionCount,
      replicationFactor: 3,
      configs: cleanup.topicConfigs,
    }
    const created = await admin.createTopics({ topics: [topic] })
    this.#topicId = created[0]?.topicId ?? ''
    // Skip idle producers if partitions are aged: the aged producer's state must not expire.
    if (hasIdleProducers && !rarities?.isOld) await this.#addIdleProducers(admin)
    this.#addRawClients(rarities?.isOld === true ? await this.#age() : undefined)
    this.#addPrograms()
    await this.#addGroupChanges()
    const { copiers = [] } = (await this.#addTransactions(admin)) ?? {}
    await this.#addShareGroup(admin)
    for (const client of [...this.#writers, ...this.#members, ...copiers]) client.start()
  }

  async #addShareGroup(admin: Admin): Promise<void> {
    const { swarm, ...others } = this.#options
    if (swarm.share === undefined) return
    this.#share = new ShareLoad({
      ...others,
      share: swarm.share,
      kafka: this.#kafka(this.#auditor),
      clock: this.#auditor.clock,
      machine: (name, open) => this.#machine(name, open),
      topic: this.#topic,
      topicId: this.#topicId,
      partitionCount: swarm.partitionCount,
      groupId: this.#groupId,
      hasClockSkew: swarm.weights.skewClock > 0,
    })
    this.#writers.push(...(await this.#share.start(admin)))
  }

  /** Resolves when the share group has finished all records, and its history has been checked. */
  async finishShareGroup(): Promise<void> {
    await this.#share?.finish()
  }

  async #addTransactions(admin: Admin): Promise<TransactionLoad | undefined> {
    const { swarm, ghost, checkers } = this.#options
    if (swarm.transactions === undefined) return undefined
    this.#transactions = await prepareTransactions(admin, {
      ...swarm.transactions,
      cleanup: swarm.cleanup,
      ghost,
      checkers,
      raw: name => this.#raw(name),
      machine: (name, open) => this.#machine(name, open),
    })
    this.#writers.push(...this.#transactions.writers)
    return this.#transactions
  }

  /** TXN-8: the copiers have committed an output for every committed input. */
  isCopied(): boolean {
    return this.#transactions?.isCopied() ?? true
  }

  async stopCopiers(): Promise<void> {
    await Promise.all(this.#transactions?.copiers.map(copier => copier.stop()) ?? [])
  }

  /** Ages the partitions. Returns, by partition, the producer that has already written to it. */
  #age(): Promise<ReadonlyMap<number, KnownProducer>> {
    const { cluster, swarm, ghost } = this.#options
    return agePartitions({
      cluster,
      ghost,
      clock: this.#auditor.clock,
      random: cluster.world.random('old partitions'),
      topicId: this.#topicId,
      partitionCount: swarm.partitionCount,
    })
  }

  /** Called once brokers and network have healed: programs now do only what must succeed. */
  calm(): void {
    this.#killsLeft = 0
    for (const machine of this.#machines) machine.calm()
  }

  /** Resolves when the result of every send is known. */
  async stopWriters(): Promise<void> {
    await Promise.all(this.#writers.map(writer => writer.stop()))
  }

  /**
   * GRP-6: every partition has exactly one owner and is fully processed, and this has been true for
   * `calmMs`.
   */
  isConsumed(): boolean {
    const { nowMs } = this.#options.cluster.world.scheduler
    if (!this.#isConsumedNow()) this.#notConsumedMs = nowMs
    return this.#members.length === 0 || nowMs - this.#notConsumedMs > calmMs
  }

  #isConsumedNow(): boolean {
    const owned: number[] = []
    for (const { program } of this.#members) {
      if (!(program instanceof Consuming) || !program.isAtEnd) return false
      owned.push(...program.partitions)
    }
    const { partitionCount } = this.#options.swarm
    if (owned.length !== partitionCount || new Set(owned).size !== partitionCount) return false
    return owned.every(partition => this.#group.isHandled(partition, this.#end(partition)))
  }

  /** Resolves when the group has committed the end offset of every partition. */
  async whenCommitted(): Promise<void> {
    const { clock } = this.#auditor
    while ((await this.#uncommitted()).length > 0) await clock.sleep(500)
  }

  /** Stops the members, and checks that the committed offsets are still at the end. */
  async stopMembers(): Promise<void> {
    await Promise.all(this.#members.map(member => member.stop()))
    const uncommitted = await this.#uncommitted()
    demand('GRP-8', uncommitted.length === 0, () => uncommitted.join())
  }

  /** Describes the partitions whose committed offset, as fetched now, is before their end. */
  async #uncommitted(): Promise<readonly string[]> {
    if (this.#members.length === 0) return []
    await using admin = this.#kafka(this.#auditor).admin()
    const question = { groupId: this.#groupId, topics: [this.#topic] }
    const [found] = await admin.fetchOffsets(question)
    return (found?.partitions ?? []).flatMap(({ partition, offset }) => {
      const end = this.#end(partition)
      const { checkers } = this.#options
      const isAll = checkers.isNeedless(this.#topicId, partition, Math.max(0, offset), end)
      return isAll ? [] : [`partition ${partition} ends at ${end}, ${offset} is committed`]
    })
  }

  #end(partition: number): number {
    return this.#options.checkers.committedEnd(this.#topicId, partition)
  }

  /** Adds the idle producers. Resolves when they have written and their state has expired. */
  async #addIdleProducers(admin: Admin): Promise<void> {
    const { cluster, swarm, ghost } = this.#options
    const { env, random, topic } = this.#raw('idle-producer')
    const where = { topic, topicId: this.#topicId, partitionCount: swarm.partitionCount }
    const producers = [
      new IdleProducer({
        kafka: new Kafka({ brokers: this.#bootstrap, env, requestTimeoutMs: 3_000 }),
        clock: env.clock,
        random,
        ghost,
        ...where,
      }),
      this.#rawProducer('idle-raw-producer', undefined),
    ]
    for (const producer of producers) await producer.sendThenIdle()
    await expireProducers(cluster, admin, this.#auditor.clock, ghost)
    this.#writers.push(...producers)
  }

  #rawProducer(name: string, known: ReadonlyMap<number, KnownProducer> | undefined): RawProducer {
    const { swarm, ghost } = this.#options
    const { meanPauseMs, maxRecordsPerBatch, maxInFlight } = swarm
    const { isCompacted, isDeleted } = swarm.cleanup
    const sending = { meanPauseMs, maxRecordsPerBatch, maxInFlight, isCompacted, isDeleted }
    return new RawProducer({ ...this.#raw(name), ...sending, name, known, ghost })
  }

  /** The first raw producer continues with the producer state in `known`, if any. */
  #addRawClients(known: ReadonlyMap<number, KnownProducer> | undefined): void {
    const { swarm } = this.#options
    const raw = (name: string) => this.#raw(name)
    for (let i = 1; i <= swarm.rawProducerCount; i++) {
      this.#writers.push(this.#rawProducer(`raw-producer-${i}`, i === 1 ? known : undefined))
    }
    if (swarm.hasZombie && swarm.memberCount > 0) {
      this.#writers.push(
        new RawZombie({ ...raw('zombie'), groupId: this.#groupId, ghost: this.#group }),
      )
    }
    if (swarm.hasPlainReader === true) {
      const { checkers } = this.#options
      this.#writers.push(new RawReader({ ...raw('raw-reader'), checkers }))
    }
  }

  #raw(name: string) {
    const { world, brokerIds } = this.#options.cluster
    return {
      env: world.node(name).start(),
      random: world.random(`workload/${name}`),
      bootstrap: brokerIds.map(id => ({ host: `broker-${id}`, port: 9092 })),
      topic: this.#topic,
    }
  }

  async #addGroupChanges(): Promise<void> {
    const { cluster, swarm, ghost } = this.#options
    if (swarm.hasLeaver === true) {
      this.#writers.push(new RawLeaver({ ...this.#raw('leaver'), kill: id => this.#kill(id) }))
    }
    if (swarm.hasChangingTopic !== true) return
    const kafka = (machine: string): Kafka => {
      const times = { requestTimeoutMs: 3_000, metadataMaxAgeMs: 2_000 }
      const env = cluster.world.node(machine).start()
      return new Kafka({ brokers: this.#bootstrap, clientId: machine, env, ...times })
    }
    const { groupProtocols: protocols = 'classic' } = swarm
    const changing = new ChangingTopic({ ...this.#raw('changing'), ghost, kafka, protocols })
    await changing.prepare()
    this.#writers.push(changing)
  }

  #kill(brokerId: number): void {
    const { cluster, swarm } = this.#options
    const node = cluster.node(brokerId)
    if (swarm.weights.killProcess === 0 || this.#killsLeft === 0 || !node.isUp) return
    this.#killsLeft -= 1
    cluster.crash(brokerId, 'process')
    const { world } = cluster
    world.scheduler.after(world.random(`kill ${this.#killsLeft}`).float() * maxAbsenceMs, () => {
      if (!node.isUp) cluster.start(brokerId)
    })
  }

  #addPrograms(): void {
    const open = this.#programs()
    for (const [i, { name, kind }] of programsOf(this.#options.swarm).entries()) {
      const machine = this.#machine(name, process => open[kind](process, i))
      if (kind === 'member') this.#members.push(machine)
      else this.#writers.push(machine)
    }
  }

  /** The program factories, by kind. `i` is the index of the machine. */
  #programs(): Record<ProgramSpec['kind'], (process: ClientProcess, i: number) => Program> {
    const { swarm, ghost, checkers } = this.#options
    const [topic, groupId, topicId] = [this.#topic, this.#groupId, this.#topicId]
    const { partitionCount, meanPauseMs, maxRecordsPerBatch: maxRecordsPerCall } = swarm
    const { isCompacted, hasDeleter } = swarm.cleanup
    const used = { topic, topicId, partitionCount }
    const started = new Set<number>()
    const churn = { ghost, checkers, usedTopicIds: new Set<string>() }
    const consuming = { ghost: this.#group, checkers, topic, topicId, groupId }
    return {
      producer: process => {
        return new Producing(process, {
          ...used,
          ghost,
          meanPauseMs: swarm.hasStalledLinks ? stalledPauseMs : meanPauseMs,
          maxRecordsPerCall,
          hasStalledLinks: swarm.hasStalledLinks ?? false,
          isCompacted,
        })
      },
      deleter: process => new Deleting(process, { ...used, ghost, checkers }),
      tuner: process => new Tuning(process, { topic, hasDeleter }),
      operator: process => {
        const { brokerIds } = this.#options.cluster
        return new Operating(process, { topic, partitionCount, brokerIds, minReplicas })
      },
      churn: process => new TopicChurn(process, churn),
      watcher: process => {
        return new Watching(process, { ghost: this.#group, groupId, topic, partitionCount })
      },
      member: (process, i) => {
        const assignors = swarm.assignors[i % swarm.assignors.length] ?? []
        const { groupProtocols = 'classic', hasStaticMembers: isStatic } = swarm
        // A mixed group starts as a classic one, so that it is converted while it runs.
        const protocols = groupProtocols === 'mixed' && !started.has(i) ? 'classic' : groupProtocols
        started.add(i)
        return new Consuming(process, { ...consuming, protocols, assignors, isStatic })
      },
    }
  }

  #machine(name: string, open: (process: ClientProcess) => Program): ClientMachine {
    const { cluster, swarm } = this.#options
    const { meanLifeMs } = swarm
    const { world } = cluster
    const clientId = swarm.rarities?.name
    const bootstrap = this.#bootstrap
    const machine = new ClientMachine({ world, name, clientId, bootstrap, meanLifeMs, open })
    this.#machines.push(machine)
    return machine
  }

  #kafka(env: Env): Kafka {
    const isPatient = this.#options.swarm.rarities?.isPatient === true
    const patience = { connectionTimeoutMs: monthsMs, requestTimeoutMs: monthsMs }
    return new Kafka({ brokers: this.#bootstrap, env, ...(isPatient ? patience : {}) })
  }

  get #bootstrap(): string[] {
    return this.#options.cluster.brokerIds.map(id => `broker-${id}:9092`)
  }
}
