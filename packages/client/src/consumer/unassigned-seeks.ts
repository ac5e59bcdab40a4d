// Handles seeks for partitions that the group has not assigned to this member. At a later
// rebalance, such a seek would repeat or skip the work of the member that had the partition.

import { backoffMs } from '@klamm/base'
import { KafkaError } from '../errors.ts'
import type { Engine } from './engine.ts'
import type { TopicPartition } from './group/assignors/partitions.ts'
import type { PendingSeek } from './partition-overrides.ts'

export class UnassignedSeeks<K, V> {
  readonly #engine: Engine<K, V>
  readonly #seeks: Map<string, PendingSeek>
  #isWaiting = false

  constructor(engine: Engine<K, V>, seeks: Map<string, PendingSeek>) {
    this.#engine = engine
    this.#seeks = seeks
  }

  add(seek: TopicPartition & PendingSeek): void {
    const { group, owned } = this.#engine
    const key = `${seek.topic}-${seek.partition}`
    this.#seeks.set(key, seek)
    // If the member has its share of the topic, decide now. `check` waits for hooks and for the
    // coordinator, and a rebalance could bring the partition meanwhile.
    const hasShare = (): boolean => [...owned.values()].some(({ topic }) => topic === seek.topic)
    if (group !== undefined && hasShare()) this.#report([key])
    else this.check()
  }

  /** Once the member has its assignment, discards the seeks that remain. */
  check(): void {
    const engine = this.#engine
    if (this.#isWaiting || this.#seeks.size === 0 || engine.group === undefined) return
    this.#isWaiting = true
    engine.core.scope.spawn('unassigned seeks', async signal => {
      try {
        await this.#untilAssigned(signal)
      } catch (error) {
        // The consumer has stopped, and its next run checks again.
        if (KafkaError.is(error) || signal.aborted) return
        throw error
      }
      this.#isWaiting = false
      this.#report([...this.#seeks.keys()].filter(key => !engine.owned.has(key)))
    })
  }

  /** The first round of a cooperative rebalance gives a new member none of the moved partitions. */
  async #untilAssigned(signal: AbortSignal): Promise<void> {
    const engine = this.#engine
    const { core, group, listener, options, owned } = engine
    const { clock, random } = core.env
    await engine.joined(signal)
    // A custom assignor may leave partitions without an owner for good.
    const endMs = clock.monotonicMs() + options.rebalanceTimeoutMs
    const isOpen = (): boolean => [...this.#seeks.keys()].some(key => !owned.has(key))
    for (let attempt = 1; isOpen() && clock.monotonicMs() < endMs; attempt++) {
      const { rebalances } = listener
      if (await group?.isBetweenRounds?.(signal)) {
        await clock.sleep(backoffMs(core.options.retry, attempt, random), signal)
      } else if (group?.isStable && rebalances === listener.rebalances) return
      await engine.joined(signal)
    }
  }

  #report(partitions: readonly string[]): void {
    const { core, options } = this.#engine
    if (partitions.length === 0) return
    for (const key of partitions) this.#seeks.delete(key)
    const outcome = 'is discarded: seek in onPartitionsAssigned instead'
    const fields = { groupId: options.groupId, partitions }
    core.env.log.warn(`a seek for a partition that this member does not own ${outcome}`, fields)
  }
}
