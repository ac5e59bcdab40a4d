// Finds partitions that were added while no consumer of the group was running, or that no running
// consumer had noticed yet. It does so by comparing a topic's partitions with the partitions for
// which the group has committed offsets.

import { type Uuid, zeroUuid } from '@klamm/base'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import type { TopicInfo } from '../../metadata/topic-info.ts'
import { retrying } from '../../network/retry.ts'
import type { ResolvedConsumerOptions } from '../consumer-options.ts'
import type { NewPartitions } from './new-partitions.ts'
import { committedOffsets } from './offset-requests.ts'

type Options = Pick<
  ResolvedConsumerOptions<unknown, unknown>,
  'groupId' | 'autoCommit' | 'resetPolicy' | 'rebalanceTimeoutMs'
>

export class PartitionHistory {
  readonly #core: ClientCore
  readonly #options: Options
  readonly #newPartitions: NewPartitions
  /**
   * The ids of the topics that `compare` has already checked for newly added partitions. The check
   * treats a partition without a committed offset as new. Suppose that it ran again when only some
   * members have made their first commit. It would then mistake the other members' partitions for
   * new ones. So each topic is checked only once.
   */
  #compared: ReadonlySet<Uuid> = new Set()

  constructor(core: ClientCore, options: Options, newPartitions: NewPartitions) {
    this.#core = core
    this.#options = options
    this.#newPartitions = newPartitions
  }

  /**
   * Finds the partitions that were added after the group subscribed, and records them in
   * `NewPartitions`. Such partitions have no committed offset, while the topic's older partitions
   * do. If the offsets cannot be fetched, this method only logs a warning.
   */
  async compare(topics: readonly TopicInfo[], signal: AbortSignal): Promise<void> {
    const { groupId, autoCommit, resetPolicy } = this.#options
    if (groupId === undefined || !autoCommit) return
    const due = topics.filter(({ name, topicId, partitions }) => {
      if (topicId === zeroUuid || partitions.length < 2) return false
      return !this.#compared.has(topicId) && resetPolicy(name) === 'latest'
    })
    try {
      if (due.length > 0) await this.#infer(groupId, due, signal)
      this.#compared = new Set(topics.map(({ topicId }) => topicId))
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      if (signal.aborted) return
      const message =
        'fetching committed offsets failed, so newly added partitions cannot be detected: ' +
        'the consumer may start at their end and skip earlier records'
      this.#core.env.log.warn(message, { groupId, error })
    }
  }

  /**
   * Returns the topics that have a newly added partition without a committed offset. The group
   * leader must tell the members about such partitions, so that the members read them from the
   * beginning. If the offsets cannot be fetched, this method returns all topics.
   *
   * The leader omits the other topics to keep the user data of assignments empty when possible.
   * User data prevents the coordinator from converting a classic group to the KIP-848 protocol.
   */
  async withUncommitted(topics: readonly TopicInfo[], signal: AbortSignal): Promise<TopicInfo[]> {
    const { groupId } = this.#options
    const added = topics.flatMap(topic => this.#newPartitions.of(topic))
    if (groupId === undefined || added.length === 0) return []
    try {
      const { offsets } = await committedOffsets(this.#core, groupId, added, signal)
      const uncommitted = added.filter(({ topic, partition }) => {
        return (offsets.get(`${topic}-${partition}`)?.offset ?? -1) < 0
      })
      const names = new Set(uncommitted.map(({ topic }) => topic))
      return topics.filter(({ name }) => names.has(name))
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      return [...topics] // The safe answer; the member logs a lasting failure.
    }
  }

  async #infer(groupId: string, topics: readonly TopicInfo[], signal: AbortSignal): Promise<void> {
    const { env, options } = this.#core
    const wanted = topics.flatMap(({ name: topic, topicId, partitions }) => {
      return partitions.map(({ partition }) => ({ topic, topicId, partition }))
    })
    // Limit the retries: the other members are waiting for their assignment meanwhile.
    const deadlineMs = env.clock.monotonicMs() + this.#options.rebalanceTimeoutMs / 2
    const { offsets } = await retrying(env, { retry: options.retry, deadlineMs, signal }, () => {
      return committedOffsets(this.#core, groupId, wanted, signal)
    })
    for (const { name, topicId, partitions } of topics) {
      const committed = partitions.flatMap(each => offsets.get(`${name}-${each.partition}`) ?? [])
      const received = committed.filter(({ error }) => error === 'NONE').length
      if (received === partitions.length) this.#newPartitions.infer(topicId, committed)
    }
  }
}
