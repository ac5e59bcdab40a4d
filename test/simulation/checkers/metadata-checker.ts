// The metadata invariants, checked whenever a broker has applied more of the metadata log.
//
// META-1 all brokers and incarnations have the same image at the same log offset
// RAFT-8 a broker applies an entry only after it has been flushed to some disk
// REP-5 leader epochs never decrease, and every change increases the partition epoch
// REP-7 the leader's high watermark waits for every replica in the controller's ISR and ELR
// REP-8, REP-9, REP-10 members of the ISR and ELR hold all committed records, and have proved it

import type { Broker } from '@klamm/broker'
// Not exported by the broker package.
import { imageHash } from '../../../packages/broker/src/metadata/image/image-hash.ts'
import { demand } from '../violation.ts'
import type { PartitionChecker } from './partition-checker.ts'

type Image = Broker['quorum']['image']
type Partition = NonNullable<ReturnType<Image['topics']['partition']>>

interface PartitionEpochs {
  readonly leader: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  readonly isr: readonly number[]
  /** The broker epochs of the members of the ELR. */
  readonly eligible: readonly number[]
}

export interface MetadataCheckerOptions {
  readonly partition: (topicId: string, index: number) => PartitionChecker | undefined
  /** Returns the broker, or undefined if it is not running. */
  readonly broker: (brokerId: number) => Broker | undefined
  /** Whether the broker may have restarted with a valid clean shutdown marker. */
  readonly mayBeClean: (brokerId: number) => boolean
  /** The highest offset of the metadata log that any broker has flushed. */
  readonly durableOffset: () => number
}

export class MetadataChecker {
  readonly #options: MetadataCheckerOptions
  readonly #hashAt = new Map<number, string>()
  readonly #seen = new WeakMap<Broker, Image>()
  readonly #epochs = new Map<string, PartitionEpochs>()
  #newest: Image | undefined

  constructor(options: MetadataCheckerOptions) {
    this.#options = options
  }

  get newestOffset(): number {
    return this.#newest?.position.offset ?? 0
  }

  look(broker: Broker): void {
    const { image } = broker.quorum
    const before = this.#seen.get(broker)
    if (image === before) return
    this.#seen.set(broker, image)
    const { offset } = image.position
    demand('META-1', before === undefined || offset >= before.position.offset, () => {
      return `broker ${broker.brokerId} went back from ${before?.position.offset} to ${offset}`
    })
    const known = this.#hashAt.get(offset)
    const hash = imageHash(image)
    demand('META-1', known === undefined || known === hash, () => {
      return `broker ${broker.brokerId} differs from other brokers in its image at offset ${offset}`
    })
    this.#hashAt.set(offset, hash)
    if (offset <= this.newestOffset) return
    demand('RAFT-8', offset <= this.#options.durableOffset(), () => {
      return `broker ${broker.brokerId} has applied offset ${offset}, which no broker has flushed`
    })
    this.#newest = image
    this.#lookAtPartitions(image)
    for (const { id, epoch } of image.cluster.brokers.values()) {
      // A broker's epoch is the offset of its registration in the metadata log.
      if (epoch === offset) this.#registered(id, image)
    }
  }

  /**
   * A replica that joins the ISR must have fetched from the leader in its current incarnation. This
   * checks the leader from before the change, because the last replica to join during a
   * reassignment may cause a leader change.
   */
  #joined(topicId: string, index: number, before: PartitionEpochs, image: Image): void {
    const partition = image.topics.partition(topicId, index)
    const leader = this.#options.broker(before.leader)?.partitions.get(topicId, index)?.leader
    if (leader?.leaderEpoch !== before.leaderEpoch) return
    for (const id of partition?.isr ?? []) {
      // A leader that is elected from the ELR forms the ISR on its own, without having fetched.
      if (before.isr.includes(id) || id === partition?.leader) continue
      // The leader must know the previous partition epoch. Otherwise it would drop its ISR proposal
      // on learning of the change in between, and would not wait for the new member.
      const knownEpoch = leader.partition.partitionEpoch
      demand('REP-7', knownEpoch >= before.partitionEpoch, () => {
        return (
          `broker ${id} joins the ISR after partition epoch ${before.partitionEpoch}, ` +
          `but the leader is at ${knownEpoch}`
        )
      })
      const seen = leader.followers.get(id)?.brokerEpoch ?? -1
      const now = image.cluster.broker(id)?.epoch ?? -1
      demand('REP-10', seen >= now, () => {
        return `broker ${id} joins the ISR with broker epoch ${now}, but the leader saw ${seen}`
      })
    }
  }

  /** A leader that can acknowledge writes must wait for every replica that could succeed it. */
  #mustBeCounted(
    topicId: string,
    index: number,
    { leader: leaderId, leaderEpoch, isr, elr }: Partition,
  ): void {
    const leader = this.#options.broker(leaderId)?.partitions.get(topicId, index)?.leader
    if (leader === undefined || leader.leaderEpoch !== leaderEpoch) return
    if (!leader.minIsrSatisfied) return
    for (const id of [...isr, ...elr]) {
      demand('REP-7', leader.maximalIsr.includes(id), () => {
        return (
          `broker ${id} is electable for ${topicId}-${index}, ` +
          `but the maximal ISR is ${leader.maximalIsr}`
        )
      })
    }
  }

  /** A broker that registers again is in no ISR, and in an ELR only after a clean shutdown. */
  #registered(brokerId: number, image: Image): void {
    const mayBeEligible = this.#options.mayBeClean(brokerId)
    for (const { name, partitions } of image.topics.values()) {
      for (const [index, { isr, elr }] of partitions.entries()) {
        const isOut = !isr.includes(brokerId) && (mayBeEligible || !elr.includes(brokerId))
        demand('REP-9', isOut, () => {
          return `broker ${brokerId} restarted in ISR ${isr} or ELR ${elr} of ${name}-${index}`
        })
      }
    }
  }

  #lookAtPartitions(image: Image): void {
    for (const topic of image.topics.values()) {
      topic.partitions.forEach((partition, index) => {
        const key = `${topic.id}-${index}`
        const { leader, leaderEpoch, partitionEpoch, isr, elr, lastKnownElr } = partition
        const before = this.#epochs.get(key)
        if (before?.partitionEpoch === partitionEpoch) return
        const eligible = elr.flatMap(id => image.cluster.broker(id)?.epoch ?? [])
        this.#epochs.set(key, { leader, leaderEpoch, partitionEpoch, isr, eligible })
        if (before !== undefined) {
          demand('REP-5', leaderEpoch >= before.leaderEpoch, () => `${key}: the leader epoch fell`)
          demand(
            'REP-5',
            partitionEpoch > before.partitionEpoch,
            () => `${key}: the partition epoch fell`,
          )
          this.#joined(topic.id, index, before, image)
        }
        this.#mustBeCounted(topic.id, index, partition)
        const checker = this.#options.partition(topic.id, index)
        for (const id of isr) {
          // The controller may admit or elect an incarnation that has just lost its disk: it cannot
          // know that before the next incarnation registers.
          const isGone =
            this.#options.broker(id)?.partitions.brokerEpoch !== image.cluster.broker(id)?.epoch
          const wasEligible = before?.eligible.includes(image.cluster.broker(id)?.epoch ?? -1)
          const wasCounted = before?.isr.includes(id) || (id === leader && wasEligible)
          if (isGone || wasCounted === true) checker?.mustHoldOnDisk('REP-8', id)
          else checker?.mustHoldAnew('REP-8', id)
        }
        for (const id of [...elr, ...lastKnownElr]) checker?.mustHoldOnDisk('REP-8', id)
      })
    }
  }
}
