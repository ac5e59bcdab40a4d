// The topic, groups or queues of a benchmark run. Those that the run creates have a random id in
// their names, and only those are deleted afterwards.

import { type Admin, type Kafka, KafkaError } from '@klamm/client'
import { InvalidArgumentError } from 'commander'
import { checkTopics } from '../inspect.ts'
import { exitWith, printStatus } from '../output.ts'
import type { BenchOptions } from './bench-options.ts'
import type { LoadSettings } from './settings.ts'

export interface Target {
  /** The topic or queue of each thread. */
  readonly names: readonly string[]
  readonly groupIds?: readonly string[] | undefined
  readonly mayCompact?: boolean
  readonly partitions: number
  readonly replicas: number
  /** The broker that leads the first partition. */
  readonly leaderId: number
  /** The topic of `--replay`. */
  readonly replayed: Pick<LoadSettings, 'name' | 'partitions'> | undefined
}

/** Keeps a long run from filling the brokers' disks. */
const defaultConfigs = { 'retention.bytes': `${2 ** 30}` }
/** A backlog, and the check for lost records, need all records. */
const unlimitedConfigs = { 'retention.bytes': '-1' }

export class Targets {
  readonly #kafka: Kafka
  readonly #admin: Admin
  readonly #name: string
  readonly #queues: {
    delete(): Promise<void>
    close(options?: { timeoutMs: number }): Promise<void>
  }[] = []
  #mayHaveCreated = false
  #groupIds: readonly string[] | undefined

  constructor(kafka: Kafka, admin: Admin, id: string) {
    this.#kafka = kafka
    this.#admin = admin
    this.#name = `klamm-bench-${id}`
  }

  async open(options: BenchOptions): Promise<Target> {
    const { workload, threads, topic, groups, replay } = options
    const replayed =
      replay === undefined ? undefined : await this.#stored(replay, 'give --replay another topic')
    if (topic !== undefined && workload !== 'consume')
      await checkTopics(this.#kafka, [topic], { change: 'benchmark' })
    this.#mayHaveCreated = topic === undefined
    const names =
      workload === 'queue'
        ? await this.#createQueues(options)
        : new Array<string>(threads).fill(topic ?? (await this.#createTopic(options)))
    const [described] = await this.#admin.describeTopics(names.slice(0, 1))
    const partitions = described?.partitions ?? []
    if (topic !== undefined) await this.#checkExisting(topic, partitions.length, options)
    const { replicas = [], leaderId: current } = partitions[0] ?? {}
    // A new partition may not have its leader yet, which will be its first replica.
    const leaderId = replicas.find(id => id === current) ?? replicas[0] ?? -1
    if (groups !== undefined)
      this.#groupIds = Array.from({ length: groups }, (_, i) => `${this.#name}-group-${i + 1}`)
    return {
      names,
      groupIds: this.#groupIds,
      mayCompact: options.keys !== undefined && (await this.#mayCompact(topic ?? this.#name)),
      partitions: partitions.length,
      replicas: replicas.length,
      leaderId,
      replayed,
    }
  }

  /** Closes the queues without deleting anything. */
  async close(): Promise<void> {
    await Promise.all(this.#queues.map(queue => queue.close({ timeoutMs: 0 })))
  }

  /**
   * Deletes the topics, groups and queues that the run created. If that fails, prints how to find
   * the leftovers and resolves to false.
   */
  async remove(): Promise<boolean> {
    try {
      await this.#deleteGroups()
      if (!this.#mayHaveCreated) return true
      for (const queue of this.#queues) await queue.delete()
      // A request to create a topic can report a failure even though the topic was created. So list
      // the cluster's topics, and delete every topic whose name marks it as part of this run.
      const topics = (await this.#admin.listTopics()).filter(name => name.includes(this.#name))
      if (topics.length > 0) await this.#admin.deleteTopics({ topics })
      return true
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      await this.close()
      printStatus(`klamm: cannot clean up after the benchmark: ${error.message}`)
      printStatus(`klamm: manually delete the topics and groups whose names contain ${this.#name}`)
      return false
    }
  }

  /** Asks the cluster, because the policy may be the brokers' default. An ACL can hide it. */
  async #mayCompact(name: string): Promise<boolean> {
    const resources = [{ type: 'topic', name } as const]
    const [outcome] = await this.#admin.describeConfigs({ resources }, { failures: 'return' })
    return outcome?.value?.configs.get('cleanup.policy')?.value?.includes('compact') ?? true
  }

  async #deleteGroups(): Promise<void> {
    for (const groupId of this.#groupIds ?? []) {
      await this.#admin.deleteGroups([groupId]).catch((error: unknown) => {
        // A group exists only from its first commit.
        if (!KafkaError.is(error) || error.code !== 'GROUP_ID_NOT_FOUND') throw error
      })
    }
  }

  async #createTopic(options: BenchOptions): Promise<string> {
    const { partitions, replicas, config, fault, backlog } = options
    const keepsAll = fault.length > 0 || backlog !== undefined
    const topic = {
      topic: this.#name,
      numPartitions: partitions,
      ...(replicas === undefined ? {} : { replicationFactor: replicas }),
      configs: { ...(keepsAll ? unlimitedConfigs : defaultConfigs), ...config },
    }
    await this.#admin.createTopics({ topics: [topic] })
    return this.#name
  }

  /**
   * Creates one queue per thread, so that each thread's worker receives only the jobs that the same
   * thread added.
   */
  async #createQueues({ threads, partitions, replicas }: BenchOptions): Promise<string[]> {
    const names = Array.from({ length: threads }, (_, i) => `${this.#name}-${i + 1}`)
    for (const name of names) {
      this.#queues.push(await this.#kafka.queue(name, { partitions, replicationFactor: replicas }))
    }
    return names
  }

  async #checkExisting(topic: string, partitions: number, options: BenchOptions): Promise<void> {
    const { workload, threads } = options
    if (workload !== 'produce' && threads > partitions) {
      const limit = `the number of partitions of ${topic} (${partitions})`
      throw new InvalidArgumentError(`--threads must be at most ${limit}, got ${threads}`)
    }
    if (workload === 'consume') await this.#stored(topic, 'omit --topic to create and fill a topic')
  }

  /** Throws `Exit` if the topic has no records. */
  async #stored(name: string, advice: string): Promise<Target['replayed']> {
    const offsets = await this.#admin.fetchTopicOffsets(name)
    if (offsets.some(({ low, high }) => high > low))
      return { name, partitions: offsets.map(({ partition }) => partition) }
    throw exitWith('failed', `klamm: ${name} has no records to read; ${advice}`)
  }
}
