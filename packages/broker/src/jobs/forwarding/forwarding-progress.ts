// Lets a store's leader wait until it has what was written to the queue's other topics.

import { Notifier, TaskScope } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import { LogOffsets, latest } from '../../coordinator/share/log-offsets.ts'
import type { LeaderPart, StoreLeader } from '../serving/store-leader.ts'
import type { Store } from '../state/store.ts'
import { positionIn } from './core/forwarded.ts'
import type { ForwardedTopic } from './forwarded-records.ts'
import { type ForwardingServices, sourceOf, sourcesOf } from './forwarders.ts'

const retryMs = 20

export class ForwardingProgress implements LeaderPart {
  readonly #leader: StoreLeader
  readonly #services: ForwardingServices
  readonly #scope: TaskScope
  readonly #changed: Notifier
  /** The monotonic times of the first and the last of the failures in a row. */
  #outage: { readonly firstMs: number; readonly lastMs: number } | undefined

  constructor(leader: StoreLeader, services: ForwardingServices) {
    this.#leader = leader
    this.#services = services
    this.#changed = new Notifier(services.clock)
    // A leader that has gone throws KafkaError.
    this.#scope = new TaskScope((_task, error) => {
      if (!(error instanceof KafkaError)) services.onFailure(error)
    })
  }

  /** Resolves with whether the store has got all that the topics hold now. Never rejects. */
  async caughtUp(topics: readonly ForwardedTopic[], timeoutMs: number): Promise<boolean> {
    const { clock, image } = this.#services
    const leader = this.#leader
    const { signal } = this.#scope
    const endMs = clock.monotonicMs() + timeoutMs
    const sources = topics.flatMap(kind => sourcesOf(image(), leader.store.address, kind))
    try {
      const options = { isReadCommitted: true, signal }
      const ends = await new LogOffsets(this.#services).at(sources, () => latest, options)
      if (ends.includes(undefined)) return false
      const hasAll = (store: Store): boolean =>
        sources.every((source, i) => positionIn(store, sourceOf(source)) >= (ends[i] ?? 0))
      while (!leader.view(hasAll)) {
        const leftMs = Math.ceil(endMs - clock.monotonicMs())
        if (leftMs <= 0) return false
        await this.#changed.wait(leftMs, signal)
      }
      return true
    } catch (error) {
      if (!(signal.aborted || error instanceof KafkaError)) this.#services.onFailure(error)
      return false
    }
  }

  /**
   * Like `caughtUp`, but outlasts the failover of a topic's leader. It tries again until such calls
   * have failed for `outageMs`, so a longer outage delays only the first of them.
   */
  async caughtUpAfterOutage(
    topics: readonly ForwardedTopic[],
    timeoutMs: number,
    outageMs: number,
  ): Promise<boolean> {
    const { clock } = this.#services
    const { signal } = this.#scope
    const beganMs = clock.monotonicMs()
    // Without calls in between, this may be another outage.
    if (beganMs > (this.#outage?.lastMs ?? beganMs) + outageMs) this.#outage = undefined
    while (!(await this.caughtUp(topics, timeoutMs))) {
      const [firstMs, lastMs] = [this.#outage?.firstMs ?? beganMs, clock.monotonicMs()]
      this.#outage = { firstMs, lastMs }
      const isOver = lastMs >= Math.min(firstMs, beganMs) + outageMs
      if (isOver || signal.aborted || !this.#leader.isLeading) return false
      await clock.sleep(retryMs, signal).catch(() => undefined)
    }
    this.#outage = undefined
    return true
  }

  beforeCommit(): void {
    this.#changed.notify()
  }

  step(): undefined {}

  close(): void {
    this.#services.release(this.#scope)
  }
}
