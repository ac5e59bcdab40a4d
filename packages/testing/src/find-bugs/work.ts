// The groups and queues from which the service takes work, and what the brokers have left for it.

import { TimeoutError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Kafka, Queue } from '@klamm/client'
import { helperClientId } from '@klamm/cluster/internal/faults/fault'
import type { Fault } from '@klamm/cluster/internal/faults/injected-fault'
import type { TestCluster } from '../test-cluster/test-cluster.ts'
import { waitForZeroLag } from '../test-cluster/waits.ts'

interface TopicEntry {
  readonly name?: string | null
  readonly topic?: string
  readonly topicId?: string
}

const lagWaitMs = 1_000
/** A job that is due later than this is not taken for a part of the run. */
const soonMs = 5_000

export class Work {
  readonly groupIds = new Set<string>()
  readonly queueTopics = new Set<string>()
  /** The APIs and versions of the service's requests that the brokers do not support. */
  readonly refusals = new Set<string>()
  readonly #kafka: Kafka
  /** The log of OffsetFetch requests, which tell the topics of each group. */
  readonly #offsetFetches: Fault
  readonly #topicNames = new Map<string | undefined, string>()
  readonly #queues = new Map<string, Queue>()

  constructor(cluster: TestCluster, offsetFetches: Fault) {
    this.#kafka = cluster.client({ clientId: helperClientId })
    this.#offsetFetches = offsetFetches
  }

  learn(topics: readonly TopicEntry[]): void {
    for (const { topicId, name } of topics) if (name) this.#topicNames.set(topicId, name)
  }

  namesOf(topics: readonly TopicEntry[]): string {
    const names = topics.map(each => each.name || each.topic || this.#topicNames.get(each.topicId))
    return names.sort().join()
  }

  /** Describes unfinished work, apart from `ignored`. Failed jobs skip their back-off. */
  async left(ignored: ReadonlySet<string>): Promise<string[]> {
    const found: string[] = []
    for (const groupId of this.groupIds) {
      const text = `the group "${groupId}" has not committed all its records`
      if (!ignored.has(text) && (await this.#hasLag(groupId))) found.push(text)
    }
    for (const name of this.queueTopics.size > 0 ? await this.#kafka.listQueues() : []) {
      const queue = this.#queues.get(name) ?? (await this.#kafka.queue(name, { create: false }))
      this.#queues.set(name, queue)
      if (!this.queueTopics.has(queue.topic)) continue
      const { counts, nextDueAt = Number.POSITIVE_INFINITY } = await queue.getSummary()
      const delayed = counts.delayed > 0 ? (await queue.getJobs({ state: 'delayed' })).jobs : []
      const retries = delayed.filter(({ attemptsMade }) => attemptsMade > 0)
      // A job may have started meanwhile.
      await Promise.allSettled(retries.map(({ id }) => queue.promote(id)))
      if (counts.waiting + counts.active + retries.length > 0)
        found.push(`the queue "${name}" has unfinished jobs`)
      if (nextDueAt < nodeClock.wallMs() + soonMs) found.push(`a job of "${name}" is due soon`)
    }
    return found.filter(each => !ignored.has(each))
  }

  async #hasLag(groupId: string): Promise<boolean> {
    const own = this.#offsetFetches.requests.filter(({ groupIds }) => groupIds.includes(groupId))
    const topics = [...new Set(own.flatMap(each => each.topics))]
    if (topics.length === 0) return false
    try {
      // A group that reads nothing has no work left; the search reports it as a gap.
      await waitForZeroLag(this.#kafka, nodeClock, groupId, topics, { timeoutMs: lagWaitMs }, true)
      return false
    } catch (error) {
      if (error instanceof TimeoutError) return true
      throw error
    }
  }
}
