// A test cluster and the model of its contents. Every write adds a fact with a name of its own: a
// record, a topic, a committed offset or a job.

import type { Random } from '@klamm/base'
import type {
  ClusterSnapshot,
  TestCluster,
} from '../../../packages/testing/src/test-cluster/index.ts'
import { demand } from '../violation.ts'

export const seededTopics = { log: { numPartitions: 3 } }

const patient = { timeoutMs: 120_000 }

/** The facts that a cluster must have, and those that it may have. */
interface Model {
  readonly acknowledged: Set<string>
  readonly begun: Set<string>
}

export interface Saved extends Model {
  readonly snapshot: ClusterSnapshot
  /** What the cluster went on to write, until it was reset or closed. */
  readonly sequel: ReadonlySet<string>
}

export class Subject {
  readonly cluster: TestCluster
  readonly #random: Random
  #model: Model = { acknowledged: new Set(), begun: new Set() }
  #from: Saved | undefined
  #count = 0

  constructor(cluster: TestCluster, random: Random) {
    this.cluster = cluster
    this.#random = random
  }

  /** Leaves its client open, as a careless test would. */
  async write(kind = this.#random.pick(['record', 'topic', 'group', 'job'])): Promise<void> {
    const fact = `${kind}-${this.#random.u32()}-${this.#count++}`
    const [kafka, { begun, acknowledged }] = [this.cluster.client(), this.#model]
    begun.add(fact)
    if (kind === 'record') {
      await kafka.producer().send({ topic: 'log', messages: [{ key: fact, value: fact }] })
    } else if (kind === 'topic') await kafka.admin().createTopics({ topics: [{ topic: fact }] })
    else if (kind === 'group') {
      const partitions = [{ partition: 0, offset: 0 }]
      await kafka.admin().setOffsets({ groupId: fact, topic: 'log', partitions })
    } else await (await kafka.queue('work')).add(fact, {})
    acknowledged.add(fact)
  }

  /** Takes a snapshot in the middle of several writes. */
  async save(turn: () => Promise<void>): Promise<Saved> {
    const writes = Promise.all([this.write('record'), this.write(), this.write()])
    for (let turns = this.#random.below(40); turns > 0; turns--) await turn()
    const acknowledged = new Set(this.#model.acknowledged)
    const snapshot = await this.cluster.snapshot().finally(() => writes.catch(() => {}))
    const begun = new Set(this.#model.begun)
    await writes
    await this.write('record')
    return { snapshot, acknowledged, begun, sequel: this.#model.begun }
  }

  /** Call when the cluster has started from the snapshot. */
  async startedFrom(saved: Saved): Promise<void> {
    this.#from = saved
    this.#model = { acknowledged: new Set(saved.acknowledged), begun: new Set(saved.begun) }
    await this.check('TST-1')
  }

  /** `ifMissing` is the invariant that a lost write breaks. */
  async check(ifMissing: string): Promise<void> {
    const found = await this.#facts()
    for (const fact of found) {
      const invariant = this.#from?.sequel.has(fact) && ifMissing === 'TST-1' ? 'TST-1' : 'TST-2'
      demand(invariant, this.#model.begun.has(fact), () => `the cluster has ${fact}`)
    }
    for (const fact of this.#model.acknowledged) {
      demand(ifMissing, found.has(fact), () => `the cluster lacks ${fact}`)
    }
  }

  async #facts(): Promise<Set<string>> {
    const kafka = this.cluster.client()
    await using admin = kafka.admin()
    const topics = await admin.listTopics()
    const facts = topics.filter(name => name.startsWith('topic-'))
    for (const { groupId } of await admin.listGroups()) {
      if (groupId.startsWith('group-')) facts.push(groupId)
    }
    const ends = await admin.fetchTopicOffsets('log')
    const count = ends.reduce((sum, { high }) => sum + high, 0)
    const records =
      count === 0 ? [] : await this.cluster.waitForRecords('log', { count, ...patient })
    facts.push(...records.map(({ value }) => `${value}`))
    if (topics.includes('work')) {
      await using queue = await kafka.queue('work')
      const { jobs } = await queue.getJobs({ state: 'waiting', limit: 1_000 })
      facts.push(...jobs.map(({ name }) => name))
    }
    return new Set(facts)
  }
}
