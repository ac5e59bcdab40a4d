// Writes records, group offsets, jobs and scheduled records to a cluster, remembers them, and reads
// them all back from one broker.

import assert from 'node:assert/strict'
import type { Random } from '@klamm/base'
import { nodeClock } from '@klamm/base/node'
import type { Admin, Kafka, Queue } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { eventually } from '../integration/eventually.ts'

const [topic, later, groupId] = ['ledger', 'ledger.later', 'accountants']
const partitions = Array.from({ length: 12 }, (_, partition) => partition)

export class Ledger {
  readonly #cluster: Cluster
  readonly #kafka: Kafka
  readonly #admin: Admin
  readonly #queue: Queue<string>
  readonly #brokerId: number
  readonly #values = partitions.map((): string[] => [])
  readonly #jobs = new Map<string, string>()
  #scheduledCount = 0

  private constructor(cluster: Cluster, kafka: Kafka, queue: Queue<string>, brokerId: number) {
    this.#cluster = cluster
    this.#kafka = kafka
    this.#admin = kafka.admin()
    this.#queue = queue
    this.#brokerId = brokerId
  }

  /** Makes `brokerId` the preferred leader of everything that is read. */
  static async open(cluster: Cluster, brokerId: number): Promise<Ledger> {
    const kafka = cluster.client()
    const ledger = new Ledger(cluster, kafka, await kafka.queue<string>('invoices'), brokerId)
    const replicas = [brokerId, ...cluster.brokerIds.filter(id => id !== brokerId)]
    const replicaAssignment = partitions.map(partition => ({ partition, replicas }))
    await ledger.#admin.createTopics({ topics: [{ topic, replicaAssignment }] })
    const configs = { 'klamm.schedule.target': topic }
    await ledger.#admin.createTopics({
      topics: [{ topic: later, replicaAssignment: replicaAssignment.slice(0, 1), configs }],
    })
    await cluster.faults.moveCoordinator({ groupId, to: brokerId })
    await cluster.faults.moveLeader({ topic: ledger.#queue.topic, to: brokerId })
    return ledger
  }

  /** Every record is a batch of its own, so that a few thousand give the broker a batch index. */
  async write(recordCount: number, random: Random): Promise<void> {
    const text = (): string => `${random.u32()}`.padEnd(random.pick([10, 10, 300, 3_000]), '.')
    await using producer = this.#kafka.producer({ batchBytes: 1 })
    const messages = Array.from({ length: recordCount }, (_, i) => {
      return { partition: i % partitions.length, value: text() }
    })
    await producer.send({ topic, messages })
    for (const { partition, value } of messages) this.#values[partition]?.push(value)
    const headers = { 'klamm.at': `${Math.floor(nodeClock.wallMs()) + 86_400_000}` }
    const keys = Array.from({ length: 30 }, () => `scheduled ${this.#scheduledCount++}`)
    await producer.send({ topic: later, messages: keys.map(key => ({ key, value: 'v', headers })) })
    await this.#admin.setOffsets({ groupId, topic, partitions: this.#ends() })
    const jobs = Array.from({ length: 40 }, (_, i) => {
      return { name: 'invoice', data: text(), opts: i % 2 === 0 ? { delay: 86_400_000 } : {} }
    })
    const added = await this.#queue.addBulk(jobs)
    for (const [i, { id }] of added.entries()) this.#jobs.set(id, jobs[i]?.data ?? '')
  }

  /** Throws unless the broker has all that was written. A read may make it find the damage. */
  async readBack(): Promise<void> {
    await eventually(async () => {
      const before = await eventually(() => this.#leaderEpochs(), 'the broker leads, in sync')
      await this.#expectAll()
      return (await this.#leaderEpochs()) === before ? true : undefined
    }, 'all reads from the repaired broker')
  }

  #ends(): { partition: number; offset: number }[] {
    return this.#values.map(({ length }, partition) => ({ partition, offset: length }))
  }

  /** Undefined unless the broker votes, is in sync everywhere, and leads where it is preferred. */
  async #leaderEpochs(): Promise<string | undefined> {
    const names = [topic, later, this.#queue.topic, '__consumer_offsets']
    const all = (await this.#admin.describeTopics(names)).flatMap(each =>
      each.partitions.map(partition => ({ topic: each.topic, ...partition })),
    )
    if (all.some(({ isr }) => isr.length < 3)) return undefined
    const own = all.filter(({ replicas }) => replicas[0] === this.#brokerId)
    if (own.some(({ leaderId }) => leaderId !== this.#brokerId)) {
      const wanted = own.map(({ topic, partition }) => ({ topic, partition }))
      await this.#admin.electLeaders({ partitions: wanted }, { failures: 'return' })
      return undefined
    }
    // A broker that has lost its Raft state is an observer until it has replaced its old identity.
    const { voters, observers, highWatermark } = await this.#admin.describeQuorum()
    const isCurrent = ({ logEndOffset }: { logEndOffset: number }) => logEndOffset >= highWatermark
    const isWhole = voters.length === 3 && voters.every(isCurrent) && !observers.some(isCurrent)
    return isWhole ? own.map(({ leaderEpoch }) => leaderEpoch).join() : undefined
  }

  async #expectAll(): Promise<void> {
    assert.deepEqual(await this.#records(), this.#values)
    const [committed] = await this.#admin.fetchOffsets({ groupId, topics: [topic] })
    const offsets = committed?.partitions.map(({ partition, offset }) => ({ partition, offset }))
    assert.deepEqual(offsets, this.#ends())
    const jobs = new Map<string, string | undefined>()
    const read = async (id: string) => jobs.set(id, (await this.#queue.getJob(id))?.data)
    await Promise.all([...this.#jobs.keys()].map(read))
    assert.deepEqual(jobs, this.#jobs)
    const { waiting, delayed } = await this.#queue.getJobCounts()
    assert.deepEqual([waiting, delayed], [jobs.size / 2, jobs.size / 2])
    const metric = new RegExp(`^klamm_schedule_jobs\\{.*\\} ${this.#scheduledCount}$`, 'm')
    const isIndexed = async () => metric.test(await this.#cluster.metrics()) || undefined
    await eventually(isIndexed, 'all scheduled records')
  }

  async #records(): Promise<string[][]> {
    const read = partitions.map((): string[] => [])
    let missing = this.#values.flat().length
    const options = { groupId: 'reader', topics: [topic], fromBeginning: true, autoCommit: false }
    await using consumer = this.#kafka.consumer(options)
    for await (const { partition, value } of consumer.messages()) {
      read[partition]?.push(Buffer.from(value ?? []).toString())
      missing -= 1
      if (missing === 0) break
    }
    return read
  }
}
