// Takes over the unfinished jobs of a queue that was a share group (invariant JOB-9):
// 1. `state`: the store gets the cancellations, and the share partition stops and hands over its
//    state. No record becomes a job.
// 2. `jobs`: the unfinished records of the log and of the priority topics become jobs.
// The step is stored in the meta row, and a new leader repeats it. Clients wait for the end.

import { type Clock, TaskScope } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type { ShareState } from '../../coordinator/share/core/share-state.ts'
import type { Partition } from '../../partition/partition.ts'
import { expectReaders } from '../events/core/events.ts'
import { skipJobNumbers } from '../rules/adding.ts'
import { ownLog } from '../rules/arrivals.ts'
import { restartIntake } from '../serving/intake.ts'
import type { SenderServices } from '../serving/outbox-sender.ts'
import type { LeaderPart, StoreLeader } from '../serving/store-leader.ts'
import { saveMeta } from '../state/meta.ts'
import { adoptShareState, forgetShareState } from './core/share-state.ts'

export interface TakeOverServices extends Pick<SenderServices, 'onFailure' | 'release'> {
  readonly clock: Clock
  /** Stops the share partition of the queue's group, and resolves with its last state. */
  readonly handOver: (partition: Partition, signal: AbortSignal) => Promise<ShareState>
}

interface Forwarding {
  caughtUp(
    topics: readonly ('high' | 'low' | 'later' | 'job-control')[],
    timeoutMs: number,
  ): Promise<boolean>
}

const retryMs = 20
/** The offsets are looked up again after this time, in case a topic was deleted or truncated. */
const forwardingWaitMs = 30_000

export class TakeOver implements LeaderPart {
  readonly #leader: StoreLeader
  readonly #forwarding: Forwarding
  readonly #services: TakeOverServices
  readonly #scope: TaskScope
  #hasStarted = false

  constructor(leader: StoreLeader, forwarding: Forwarding, services: TakeOverServices) {
    this.#leader = leader
    this.#forwarding = forwarding
    this.#services = services
    // A leader that has gone throws KafkaError.
    this.#scope = new TaskScope((_task, error) => {
      if (!(error instanceof KafkaError)) services.onFailure(error)
    })
  }

  step(): undefined {
    if (this.#hasStarted) return
    this.#hasStarted = true
    this.#scope.spawn('migrate a queue', signal => this.#run(signal))
  }

  close(): void {
    this.#services.release(this.#scope)
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { partition, store } = this.#leader
    const { meta } = store
    const until = async (isDone: () => boolean | Promise<boolean>): Promise<void> => {
      while (!(await isDone())) await this.#services.clock.sleep(retryMs, signal)
    }
    const change = (work: () => boolean): Promise<void> =>
      until(() => this.#leader.writeError() === undefined && this.#leader.change(work))
    if (meta.upgrade === 'state') {
      const state = await this.#services.handOver(partition, signal)
      await until(() => this.#forwarding.caughtUp(['job-control'], forwardingWaitMs))
      await change(() => {
        adoptShareState(store, ownLog, state)
        restartIntake(store, Math.min(state.startOffset, meta.completeFrom))
        // A member may still acknowledge an offset, which must not be the number of another job.
        skipJobNumbers(store, partition.log.logEndOffset)
        meta.upgrade = 'jobs'
        expectReaders(store)
        saveMeta(store)
        return true
      })
    }
    await until(() => this.#forwarding.caughtUp(['high', 'low', 'later'], forwardingWaitMs))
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
