// The replaceable parts of a simulated broker. A mutant replaces one of them with a version that
// has a known bug, and the simulation must then find an invariant violation.

import { EpochCache } from '../../../log/core/epoch-cache.ts'
import { ProducerStates } from '../../../log/core/producer-state.ts'
import type { IsrProposal } from '../../../partition/core/isr-state.ts'
import type { LeaderOptions } from '../../../partition/core/leader-types.ts'
import {
  type FollowerOptions,
  PartitionFollower,
} from '../../../partition/core/partition-follower.ts'
import { PartitionLeader } from '../../../partition/core/partition-leader.ts'
import type { ToyLog } from './toy-log.ts'

export interface Parts {
  newLeader(options: LeaderOptions): PartitionLeader
  newFollower(options: FollowerOptions): PartitionFollower
  newEpochs(): EpochCache
  newProducers(): ProducerStates
  /**
   * Called when a broker opens its log. `highWatermark` is its last checkpoint, which may be stale.
   */
  opened(log: ToyLog, highWatermark: number): void
  /** Called just before a leader's ISR proposal is sent. */
  proposing(leader: PartitionLeader, proposal: IsrProposal): void
  /** Called when a broker becomes the leader with this log. */
  leading(log: ToyLog): void
  /** Whether appended records are treated as durable before they are flushed. */
  readonly isVisibleDurable: boolean
  /** Whether a restarted broker may resume leading in the same leader epoch. */
  readonly leadsAgain: boolean
  readonly controllerChecksBrokerEpochs: boolean
}

/** The correct parts, which use the state machines as the real drivers do. */
export const honest: Parts = {
  newLeader: options => new PartitionLeader(options),
  newFollower: options => new PartitionFollower(options),
  newEpochs: () => new EpochCache(),
  newProducers: () => new ProducerStates(),
  opened: () => {},
  proposing: () => {},
  leading: () => {},
  isVisibleDurable: false,
  leadsAgain: false,
  controllerChecksBrokerEpochs: true,
}
