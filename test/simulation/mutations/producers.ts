// Bugs in the state that brokers store for idempotent producers.

import { ProducerStates } from '../../../packages/broker/src/log/core/producer-state.ts'
import { ReplicaLog } from '../../../packages/broker/src/log/replica-log.ts'
import { Controller } from '../../../packages/broker/src/metadata/controller/controller.ts'
import { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { type Mutation, method } from './mutation.ts'

export const producerMutations: readonly Mutation[] = [
  {
    name: 'idem-no-duplicate-check',
    what: 'the broker does not detect duplicate batches',
    apply: () =>
      method(ProducerStates.prototype, 'check', () => {
        return () => ({ kind: 'accept' })
      }),
  },
  {
    name: 'idem-duplicate-gets-new-offset',
    what: 'the response to a duplicate batch has a new offset instead of the original one',
    apply: () =>
      method(ProducerStates.prototype, 'check', original => {
        return function (batch, ...rest) {
          const verdict = original.call(this, batch, ...rest)
          if (verdict.kind !== 'duplicate') return verdict
          return { ...verdict, baseOffset: verdict.lastOffset + 1 }
        }
      }),
  },
  {
    name: 'idem-state-lost-on-failover',
    what: 'a new leader loses the producer state of the previous leader (KAFKA-9144)',
    apply: () =>
      method(Partition.prototype, 'lead', original => {
        return function (partition, brokers) {
          const isNew = this.leader?.leaderEpoch !== partition.leaderEpoch
          original.call(this, partition, brokers)
          if (!isNew) return
          this.log.producers.restore({ offset: this.log.logEndOffset, producers: [] }, 0)
        }
      }),
  },
  {
    name: 'idem-state-kept-after-truncation',
    what: 'producer state still includes truncated batches',
    apply: () =>
      method(ReplicaLog.prototype, 'truncate', original => {
        return function (toOffset) {
          const { producers } = this.producers.snapshot()
          const done = original.call(this, toOffset)
          this.producers.restore({ offset: this.logEndOffset, producers }, 0)
          return done
        }
      }),
  },
  {
    name: 'idem-second-inflight-first',
    what: 'an unknown producer may start at any sequence, even in a new partition (KAFKA-15591)',
    apply: () =>
      method(ProducerStates.prototype, 'check', original => {
        return function (batch, ...rest) {
          if (this.producer(batch.producerId) === undefined) return { kind: 'accept' }
          return original.call(this, batch, ...rest)
        }
      }),
  },
  {
    name: 'idem-idle-producer-rejected',
    what: 'a producer whose state has expired must start at sequence 0 again',
    apply: () =>
      method(ProducerStates.prototype, 'check', original => {
        return function (batch, verification) {
          return original.call(this, batch, verification, false)
        }
      }),
  },
  {
    name: 'idem-sequence-gap-accepted',
    what: 'the broker accepts a batch that leaves a gap in the sequence numbers',
    apply: () =>
      method(ProducerStates.prototype, 'check', original => {
        return function (batch, ...rest) {
          const verdict = original.call(this, batch, ...rest)
          const isGap = verdict.kind === 'error' && verdict.error === 'OUT_OF_ORDER_SEQUENCE_NUMBER'
          return isGap ? { kind: 'accept' } : verdict
        }
      }),
  },
  {
    name: 'idem-producer-ids-given-twice',
    what: 'the controller gives every broker the same block of producer ids',
    apply: () =>
      method(Controller.prototype, 'allocateProducerIds', original => {
        return function (brokerId, brokerEpoch) {
          const outcome = original.call(this, brokerId, brokerEpoch)
          return { ...outcome, reply: { ...outcome.reply, producerIdStart: 0 } }
        }
      }),
  },
]
