// Bugs in ISR membership: in the leader, which proposes changes, and in the controller, which
// decides.

import { Controller } from '../../../packages/broker/src/metadata/controller/controller.ts'
import { BrokerHeartbeats } from '../../../packages/broker/src/metadata/controller/heartbeats.ts'
import { ElectionConfigs } from '../../../packages/broker/src/metadata/controller/state.ts'
import { IsrState } from '../../../packages/broker/src/partition/core/isr-state.ts'
import { PartitionLeader } from '../../../packages/broker/src/partition/core/partition-leader.ts'
import { ControllerDriver } from '../../../packages/broker/src/quorum/controller-driver.ts'
import { IsrProposals } from '../../../packages/broker/src/replication/isr-proposals.ts'
import { getter, type Mutation, method } from './mutation.ts'

export const inSyncMutations: readonly Mutation[] = [
  {
    name: 'isr-shrink-applied-too-early',
    what: 'the leader shrinks the ISR before the controller accepts the change (KIP-966)',
    apply: () =>
      method(IsrProposals.prototype, 'propose', original => {
        return function (partition, leader, proposal) {
          original.call(this, partition, leader, proposal)
          const { isr, partitionEpoch } = leader.partition
          if (proposal.isr.length >= isr.length) return
          const { leaderEpoch } = leader
          const smaller = proposal.isr.map(({ brokerId }) => brokerId)
          leader.isrCommitted({ leaderEpoch, partitionEpoch, isr: smaller }, proposal)
        }
      }),
  },
  {
    name: 'isr-growth-counted-too-late',
    what: 'the high watermark ignores proposed ISR members until they are accepted (KIP-497)',
    apply: () =>
      getter(IsrState.prototype, 'maximal', () => {
        return function () {
          return this.committed.isr
        }
      }),
  },
  {
    name: 'isr-growth-below-epoch-start',
    what: 'a follower joins the ISR at a new leader’s stale high watermark, below the epoch start',
    apply: () =>
      getter(PartitionLeader.prototype, 'leaderEpochStartOffset', () => {
        return () => 0
      }),
  },
  {
    name: 'isr-rejoin-stale-broker-epoch',
    what: 'the controller does not check the broker epochs of proposed ISR members (KAFKA-14617)',
    apply: () =>
      method(Controller.prototype, 'alterPartition', original => {
        return function (request) {
          const { cluster } = this.image
          const topics = request.topics.map(topic => ({
            ...topic,
            partitions: topic.partitions.map(partition => ({
              ...partition,
              newIsr: partition.newIsr.map(({ brokerId, brokerEpoch }) => ({
                brokerId,
                brokerEpoch: cluster.broker(brokerId)?.epoch ?? brokerEpoch,
              })),
            })),
          }))
          return original.call(this, { ...request, topics })
        }
      }),
  },
  {
    name: 'isr-alterpartition-retry-not-idempotent',
    what: 'a late or duplicate AlterPartition is applied despite a stale epoch (KAFKA-15353)',
    apply: () =>
      method(Controller.prototype, 'alterPartition', original => {
        return function (request) {
          const topics = request.topics.map(({ topicId, partitions }) => ({
            topicId,
            partitions: partitions.map(proposed => {
              const known = this.image.topics.partition(topicId, proposed.partitionIndex)
              return { ...proposed, partitionEpoch: known?.partitionEpoch ?? -1 }
            }),
          }))
          return original.call(this, { ...request, topics })
        }
      }),
  },
  {
    name: 'isr-elects-outside-of-it',
    what: 'the controller elects a leader from outside the ISR',
    apply: () =>
      method(ElectionConfigs.prototype, 'of', original => {
        return function (topicName) {
          return { ...original.call(this, topicName), uncleanLeaderElection: true }
        }
      }),
  },
  {
    name: 'isr-restart-keeps-membership',
    what: 'a restarted broker stays in its ISRs and keeps leading in the same epoch',
    apply: () =>
      method(Controller.prototype, 'registerBroker', original => {
        return function (request, nextOffset, nowMs) {
          const outcome = original.call(this, request, nextOffset, nowMs)
          const records = outcome.records.filter(({ kind }) => kind !== 'partitionChange')
          return { ...outcome, records }
        }
      }),
  },
  {
    name: 'isr-unfenced-before-it-knows',
    what: 'a broker is unfenced before it learns that it has lost leadership',
    apply: () =>
      method(BrokerHeartbeats.prototype, 'lossOffset', () => {
        return () => -1
      }),
  },
  {
    name: 'isr-unclean-restart-stays-eligible',
    what: 'a broker stays in the ELR after an unclean shutdown (KIP-966)',
    apply: () =>
      method(Controller.prototype, 'registerBroker', original => {
        return function (request, nextOffset, nowMs) {
          const existing = this.image.cluster.broker(request.brokerId)
          const previousBrokerEpoch = existing?.epoch ?? request.previousBrokerEpoch
          return original.call(this, { ...request, previousBrokerEpoch }, nextOffset, nowMs)
        }
      }),
  },
  {
    name: 'meta-answered-before-commit',
    what: 'the controller responds before its metadata records are committed',
    apply: () =>
      method(ControllerDriver.prototype, 'run', original => {
        return function (decide) {
          let early: { readonly reply: unknown } | undefined
          const late = original.call(this, (controller, context) => {
            const outcome = decide(controller, context)
            early = { reply: outcome.reply }
            return outcome
          })
          if (early === undefined) return late
          late.catch(() => undefined)
          return Promise.resolve(early.reply)
        }
      }) as never,
  },
]
