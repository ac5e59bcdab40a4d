// Lets a store's leader wait until it has what was written to the queue's other topics, and runs
// the upgrade of a queue that was a share group (invariant JOB-9):
// 1. `state`: the store gets the cancellations, and the share partition stops and hands over its
//    state. No record becomes a job.
// 2. `jobs`: the unfinished records of the log and of the priority topics become jobs.
// Both are stored in the meta row, and a new leader repeats the current one. Clients wait for the
// end.

import { Notifier, TaskScope } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import { LogOffsets, latest } from '../../coordinator/share/log-offsets.ts'
import { skipJobNumbers } from '../rules/adding.ts'
import { ownLog } from '../rules/arrivals.ts'
import { restartIntake } from '../serving/intake.ts'
import type { LeaderPart, StoreLeader } from '../serving/store-leader.ts'
import { saveMeta } from '../state/meta.ts'
import type { Store } from '../state/store.ts'
import { adoptShareState, forgetShareState } from './core/arrivals.ts'
import { expectOldClients } from './core/events.ts'
import { positionIn } from './core/forwarded.ts'
import { type ForwardingServices, sourceOf, sourcesOf } from './forwarders.ts'
import type { OldTopic } from './old-records.ts'

const retryMs = 20
/** The offsets are looked up again after this time, in case a topic was deleted or truncated. */
const upgradeWaitMs = 30_000

export class ForwardingProgress implements LeaderPart {
  readonly #leader: StoreLeader
  readonly #services: ForwardingServices
  readonly #scope: TaskScope
  readonly #changed: Notifier
  #isUpgrading = false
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
  async caughtUp(topics: readonly OldTopic[], timeoutMs: number): Promise<boolean> {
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
    topics: readonly OldTopic[],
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

  step(): undefined {
    if (this.#isUpgrading || this.#leader.store.meta.upgrade === undefined) return
    this.#isUpgrading = true
    this.#scope.spawn('upgrade a queue', signal => this.#upgrade(signal))
  }

  close(): void {
    this.#services.release(this.#scope)
  }

  async #upgrade(signal: AbortSignal): Promise<void> {
    const { partition, store } = this.#leader
    const { meta } = store
    const until = async (isDone: () => boolean | Promise<boolean>): Promise<void> => {
      while (!(await isDone())) await this.#services.clock.sleep(retryMs, signal)
    }
    const change = (work: () => boolean): Promise<void> =>
      until(() => this.#leader.writeError() === undefined && this.#leader.change(work))
    if (meta.upgrade === 'state') {
      const state = await this.#services.handOver(partition, signal)
      await until(() => this.caughtUp(['job-control'], upgradeWaitMs))
      await change(() => {
        adoptShareState(store, ownLog, state)
        restartIntake(store, Math.min(state.startOffset, meta.completeFrom))
        // A member may still acknowledge an offset, which must not be the number of another job.
        skipJobNumbers(store, partition.log.logEndOffset)
        meta.upgrade = 'jobs'
        expectOldClients(store)
        saveMeta(store)
        return true
      })
    }
    await until(() => this.caughtUp(['high', 'low', 'later'], upgradeWaitMs))
    await change(() => {
      if (meta.intakeOffset < partition.log.logEndOffset) return false
      forgetShareState(store)
      meta.upgrade = undefined
      saveMeta(store)
      return true
    })
    this.#leader.callAt(0)
  }
}
