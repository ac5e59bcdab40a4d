// Finds the partitions and topics that have appeared since the group's first start, by comparing
// the existing partitions with those for which the group has committed offsets.

import { zeroUuid } from '@klamm/base'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import type { TopicInfo } from '../../metadata/topic-info.ts'
import { retrying } from '../../network/retry.ts'
import type { ResolvedConsumerOptions } from '../consumer-options.ts'
import type { NewPartitions } from './new-partitions.ts'
import { committedOffsets } from './offset-requests.ts'

type Options = Pick<ResolvedConsumerOptions<unknown, unknown>, 'groupId' | 'resetPolicy'>

export class PartitionHistory {
  readonly #core: ClientCore
  readonly #options: Options
  readonly #newPartitions: NewPartitions

  constructor(core: ClientCore, options: Options, newPartitions: NewPartitions) {
    this.#core = core
    this.#options = options
    this.#newPartitions = newPartitions
  }

  /**
   * Records the new partitions in `NewPartitions`. It waits as long as the coordinator is away.
   * `asksForEnd` exempts a topic of which the group has no offset at all.
   */
  async compare(
    all: readonly TopicInfo[],
    asksForEnd: (topic: string) => boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { groupId, resetPolicy } = this.#options
    const topics = all.filter(({ topicId }) => topicId !== zeroUuid)
    const wanted = topics.flatMap(({ name: topic, topicId, partitions }) => {
      return partitions.map(({ partition }) => ({ topic, topicId, partition }))
    })
    const isNeeded = wanted.length > 0 && topics.some(({ name }) => resetPolicy(name) === 'latest')
    if (groupId === undefined || !isNeeded) return
    const { env, options, problem } = this.#core
    const reading = problem.of('reading committed offsets')
    const onRetry = (error: unknown): void => reading.failed(error)
    try {
      const retry = { retry: options.retry, signal, onRetry }
      const { offsets, hasStarted } = await retrying(env, retry, () => {
        return committedOffsets(this.#core, groupId, wanted, signal)
      })
      reading.succeeded()
      const read = topics.map(({ name, topicId, partitions }) => ({
        topicId,
        asksForEnd: asksForEnd(name),
        committed: partitions.map(({ partition }) => offsets.get(`${name}-${partition}`)),
      }))
      this.#newPartitions.infer(read, hasStarted)
    } catch (error) {
      // The lookup of the start offsets meets the same error, and reports it.
      if (!KafkaError.is(error)) throw error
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
}
