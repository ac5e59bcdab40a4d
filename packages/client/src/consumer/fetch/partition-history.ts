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
   * The ids of the topics that have been checked for added partitions. The check treats partitions
   * without a committed offset as newly added, so it runs only once per topic. A later check could
   * run when only some members have made their first offset commit, and would mistake the other
   * members' partitions for new ones.
   */
  #compared: ReadonlySet<Uuid> = new Set()

  constructor(core: ClientCore, options: Options, newPartitions: NewPartitions) {
    this.#core = core
    this.#options = options
    this.#newPartitions = newPartitions
  }

  /**
   * Compares the topics with the group's committed offsets, and records in `NewPartitions` which
   * partitions are new. Logs a failure instead of rejecting.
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
        'fetching committed offsets failed: newly added partitions may be read from their end, ' +
        'skipping earlier records'
      this.#core.env.log.warn(message, { groupId, error })
    }
  }

  /**
   * Returns the topics that have newly added partitions which may lack a committed offset. The
   * group leader announces such partitions to the members in the assignments' user data. Other
   * topics are omitted so that the user data is usually empty: a coordinator cannot convert a
   * classic group to the KIP-848 protocol while its assignments have user data.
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
      return [...topics]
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
