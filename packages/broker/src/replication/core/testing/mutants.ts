// Known bugs of Kafka re-implementations, each injected into one part of a simulated broker. Unless
// the simulation finds them all, passing it proves nothing about the real state machines.

import { EpochCache, type EpochEnd } from '../../../log/core/epoch-cache.ts'
import {
  type ProducedBatch,
  ProducerStates,
  type SequenceVerdict,
} from '../../../log/core/producer-state.ts'
import type { ReplicaFetch, ReplicaFetchResult } from '../../../partition/core/leader-types.ts'
import {
  type FetchedPartition,
  type FollowerFetch,
  PartitionFollower,
} from '../../../partition/core/partition-follower.ts'
import { PartitionLeader } from '../../../partition/core/partition-leader.ts'
import { honest, type Parts } from './parts.ts'

export interface Mutant {
  readonly name: string
  readonly parts: Parts
}

/** KIP-101: a restarted replica truncates its log to its checkpointed high watermark. */
const truncatesToHighWatermark: Partial<Parts> = {
  opened: (log, highWatermark) => log.truncate(highWatermark),
}

/**
 * KIP-101: the leader never checks the follower's last fetched epoch, so it misses a divergent log.
 */
class TrustingLeader extends PartitionLeader {
  override followerFetched(fetch: ReplicaFetch): ReplicaFetchResult {
    return super.followerFetched({ ...fetch, lastFetchedEpoch: -1 })
  }
}

/** KIP-279: an epoch that the leader does not know is assumed to extend to the leader's log end. */
class ForgetfulEpochs extends EpochCache {
  override endOffsetFor(epoch: number, logEndOffset: number): EpochEnd | undefined {
    const isKnown = this.entries.some(entry => entry.epoch === epoch)
    if (isKnown) return super.endOffsetFor(epoch, logEndOffset)
    return { leaderEpoch: epoch, endOffset: logEndOffset }
  }
}

/** KAFKA-14704: the leader's high watermark is adopted before the diverging tail is truncated. */
class EagerFollower extends PartitionFollower {
  #eager = 0

  override get highWatermark(): number {
    return Math.max(super.highWatermark, this.#eager)
  }

  override fetched(fetch: FollowerFetch, answer: FetchedPartition) {
    this.#eager = Math.max(this.#eager, Math.min(answer.highWatermark, this.logEndOffset))
    return super.fetched(fetch, answer)
  }
}

/** KIP-207: a new leader returns its own high watermark to clients while it is still stale. */
class HastyLeader extends PartitionLeader {
  override clientHighWatermark(): number {
    return this.highWatermark
  }
}

/**
 * KIP-966: the leader stops waiting for members that it proposes to remove from the ISR, before the
 * controller has committed the change.
 */
const shrinksTooEarly: Partial<Parts> = {
  proposing(leader, proposal) {
    const { isr, partitionEpoch } = leader.partition
    if (proposal.isr.length >= isr.length) return
    const { leaderEpoch } = leader
    const smaller = proposal.isr.map(({ brokerId }) => brokerId)
    leader.isrCommitted({ leaderEpoch, partitionEpoch, isr: smaller }, proposal)
  },
}

/**
 * KIP-497: the leader does not wait for proposed ISR members until the controller has responded.
 */
const growsTooLate: Partial<Parts> = {
  proposing(leader, proposal) {
    if (proposal.isr.length > leader.partition.isr.length) {
      leader.isrProposalFailed('INELIGIBLE_REPLICA', proposal)
    }
  },
}

/**
 * A follower may join the ISR once it reaches a new leader's stale high watermark, even if it lacks
 * committed records.
 */
class CarelessLeader extends PartitionLeader {
  override get leaderEpochStartOffset(): number {
    return 0
  }
}

/** KIP-966: the high watermark advances, and acks=all succeeds, while the ISR is too small. */
const ignoresMinIsr: Partial<Parts> = {
  newLeader: options => new PartitionLeader({ ...options, minInsyncReplicas: 1 }),
}

/** KAFKA-9144: a new leader loses the producer state that the previous leader had. */
const forgetsProducers: Partial<Parts> = {
  leading(log) {
    log.producers = new ProducerStates()
  },
}

/** KAFKA-15591: an unknown producer may start at any sequence, even in an empty log. */
class WelcomingProducers extends ProducerStates {
  override check(batch: ProducedBatch): SequenceVerdict {
    if (this.producer(batch.producerId) === undefined) return { kind: 'accept' }
    return super.check(batch, 'unverified')
  }
}

const bugs: Readonly<Record<string, Partial<Parts>>> = {
  'rep-truncate-to-hw-loses-acked': truncatesToHighWatermark,
  'rep-truncate-to-hw-diverges': { newLeader: options => new TrustingLeader(options) },
  'rep-fast-failover-unknown-epoch': { newEpochs: () => new ForgetfulEpochs() },
  'rep-hw-before-truncate': { newFollower: options => new EagerFollower(options) },
  'rep-hw-regress-new-leader': { newLeader: options => new HastyLeader(options) },
  'isr-shrink-applied-too-early': shrinksTooEarly,
  'isr-growth-counted-too-late': growsTooLate,
  'isr-rejoin-stale-broker-epoch': { controllerChecksBrokerEpochs: false },
  'isr-growth-below-epoch-start': { newLeader: options => new CarelessLeader(options) },
  'rep-commits-below-min-isr': ignoresMinIsr,
  'idem-state-lost-on-failover': forgetsProducers,
  'idem-second-inflight-first': { newProducers: () => new WelcomingProducers() },
  'rep-visible-not-durable': { isVisibleDurable: true },
  'rep-leads-again-in-same-epoch': { leadsAgain: true },
}

export const mutants: readonly Mutant[] = Object.entries(bugs).map(([name, bug]) => ({
  name,
  parts: { ...honest, ...bug },
}))
