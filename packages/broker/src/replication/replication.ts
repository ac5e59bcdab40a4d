// What keeps the replicas of this broker and of others alike, as one part of the broker: fetchers,
// proposals about who is in sync, reports of what was lost, and how fast replicas may catch up.

import type { Clock, Logger } from '@klamm/base/env'
import type { ControllerChannel } from '../network/controller-channel.ts'
import type { PeerChannels } from '../network/peer-channels.ts'
import type { PartitionManagerOptions } from '../partition/partition-manager.ts'
import type { SizeLimits } from '../size-limits.ts'
import { FetcherManager } from './fetcher-manager.ts'
import { IsrProposals } from './isr-proposals.ts'
import { LossReports } from './loss-reports.ts'
import { ReplicaThrottle } from './replica-throttle.ts'

export interface ReplicationOptions {
  readonly brokerId: number
  readonly brokerEpoch: () => number
  readonly clock: Clock
  readonly log: Logger
  readonly controller: ControllerChannel
  /** Whether this broker knows of every leadership that was taken from it before the call. */
  readonly isUpToDate: (signal: AbortSignal) => Promise<boolean>
  readonly peers: PeerChannels
  /** Whether the disk has room for what leaders have. */
  readonly hasRoom: () => boolean
  /** Whether the disk has so much to write already that leaders had better keep the rest. */
  readonly isBehind: () => boolean
  readonly staticConfigs: ReadonlyMap<string, string>
  readonly fetchLimits: SizeLimits['replicaFetch']
  /** Over which the rates of throttled replicas are measured. */
  readonly throttleWindowSeconds: number
  readonly onFailure: (error: unknown) => void
}

/** What partitions ask for when their role or the state of their replicas changes. */
type AskedByPartitions = Pick<
  PartitionManagerOptions,
  'propose' | 'reportLosses' | 'follow' | 'unfollow'
>

export class Replication implements AsyncDisposable {
  /** Of what other brokers fetch here, and of what this one fetches. */
  readonly throttles: { readonly leader: ReplicaThrottle; readonly follower: ReplicaThrottle }
  readonly forPartitions: AskedByPartitions
  readonly #parts = new AsyncDisposableStack()

  constructor(options: ReplicationOptions) {
    const { throttleWindowSeconds: windowSeconds } = options
    this.throttles = {
      leader: new ReplicaThrottle({ ...options, role: 'leader', windowSeconds }),
      follower: new ReplicaThrottle({ ...options, role: 'follower', windowSeconds }),
    }
    const proposals = this.#parts.use(new IsrProposals(options))
    const losses = this.#parts.use(new LossReports(options))
    const throttle = this.throttles.follower
    const fetchers = this.#parts.use(new FetcherManager({ ...options, throttle }))
    this.forPartitions = {
      propose: (partition, leader, proposal) => proposals.propose(partition, leader, proposal),
      reportLosses: replicas => losses.report(replicas),
      follow: (partition, leaderId, epoch) => fetchers.follow(partition, leaderId, epoch),
      unfollow: partition => fetchers.unfollow(partition),
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync()
  }
}
