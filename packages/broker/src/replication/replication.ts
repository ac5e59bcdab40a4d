// The broker's replication component: replica fetchers, pushes to followers, ISR proposals, reports
// of lost replicas, and replication throttles.

import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { PeerChannels } from '../network/peer-channels.ts'
import type { PartitionManagerOptions } from '../partition/partition-manager.ts'
import { CopyThrottle, type CopyThrottleOptions } from './copy-throttle.ts'
import type { FetcherOptions } from './fetcher.ts'
import { FetcherManager } from './fetcher-manager.ts'
import { IsrProposals } from './isr-proposals.ts'
import { LossReports, type LossReportsOptions } from './loss-reports.ts'
import { type PusherOptions, Pushers } from './pushers.ts'
import { ReplicaThrottle } from './replica-throttle.ts'

export interface ReplicationOptions
  extends LossReportsOptions,
    CopyThrottleOptions,
    Omit<FetcherOptions, 'channel' | 'throttle' | 'copyThrottle' | 'onAwaited'> {
  readonly peers: PeerChannels
  readonly partition: PusherOptions['partition']
  /** The window over which the rates of throttled replicas are measured. */
  readonly throttleWindowSeconds: number
}

/** The callbacks that partitions use when their role or replica state changes. */
type PartitionCallbacks = Pick<
  PartitionManagerOptions,
  'propose' | 'reportLosses' | 'follow' | 'unfollow'
>

export class Replication implements AsyncDisposable {
  /**
   * `leader` throttles the fetches that other brokers send to this broker; `follower` throttles the
   * fetches that this broker sends.
   */
  readonly throttles: { readonly leader: ReplicaThrottle; readonly follower: ReplicaThrottle }
  /** All throttles, which follow the configs. */
  readonly publishers: readonly MetadataPublisher[]
  readonly fetchers: Pick<FetcherManager, 'forget'>
  readonly pushers: Pick<Pushers, 'receive'>
  readonly forPartitions: PartitionCallbacks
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
    const copyThrottle = new CopyThrottle(options)
    const onAwaited = (bytes: number): void => options.pacer.noteRequest(bytes)
    const fetchers = this.#parts.use(
      new FetcherManager({ ...options, throttle, copyThrottle, onAwaited }),
    )
    this.publishers = [this.throttles.leader, throttle, copyThrottle]
    this.fetchers = fetchers
    this.pushers = this.#parts.use(new Pushers({ ...options, ...options.fetchLimits }))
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
