// Bugs in consumer groups (KIP-848), migration and transactional offsets. Each is injected by
// wrapping the correct implementation, and names the invariant that it violates.

import { entriesOf, setOf } from '../../group/core/consumer/partitions.ts'
import { emptyOutcome } from '../../group/core/effects.ts'
import type { GroupRecord } from '../../group/core/records.ts'
import { deciding, type Mutant, machineOf } from './mutants.ts'

/** Groups that append `change(record)` instead of each record. */
function writing(change: (record: GroupRecord) => readonly GroupRecord[]): Mutant['options'] {
  return deciding((_groups, decide) => (operation, at) => {
    const outcome = decide(operation, at)
    return { ...outcome, records: outcome.records.flatMap(change) }
  })
}

function ignoring(kind: string): Mutant['options'] {
  return deciding((_groups, decide) => (operation, at) => {
    return operation.kind === kind ? emptyOutcome : decide(operation, at)
  })
}

export const consumerMutants: readonly Mutant[] = [
  {
    name: 'a target assignment gives a partition to two members',
    rule: 'GRP-1',
    options: writing(record => {
      if (record.kind !== 'memberTarget' || record.value === undefined) return [record]
      const list = [...entriesOf(record.value), ['t', 0] as const]
      return [
        { ...record, value: setOf(list.map(([topicId, p]) => ({ topicId, partitions: [p] }))) },
      ]
    }),
  },
  {
    name: 'a heartbeat without a partition list counts as owning none',
    rule: 'GRP-2',
    options: deciding((_groups, decide) => (operation, at) => {
      if (operation.kind !== 'consumerHeartbeat') return decide(operation, at)
      const { request } = operation
      return decide({ ...operation, request: { ...request, owned: request.owned ?? [] } }, at)
    }),
  },
  {
    name: 'partitions that are being revoked count as free',
    rule: 'GRP-2',
    options: writing(record => {
      if (record.kind !== 'memberAssignment' || record.value?.state !== 'unrevoked') return [record]
      return [{ ...record, value: { ...record.value, state: 'unreleased', revoking: new Map() } }]
    }),
  },
  {
    name: 'converting a classic group to a consumer group loses the partitions that members own',
    rule: 'GRP-2',
    options: deciding((groups, decide) => (operation, at) => {
      const outcome = decide(operation, at)
      if (operation.kind !== 'consumerHeartbeat') return outcome
      if (!groups.groups.has(operation.request.groupId)) return outcome
      const records = outcome.records.map(record => {
        if (record.kind !== 'memberAssignment' || record.value === undefined) return record
        return { ...record, value: { ...record.value, assigned: new Map() } }
      })
      return { ...outcome, records }
    }),
  },
  {
    name: 'a member may commit with any epoch',
    rule: 'GRP-4',
    options: deciding((groups, decide) => (operation, at) => {
      if (operation.kind !== 'commitOffsets') return decide(operation, at)
      const { request } = operation
      const group = groups.table.consumer.get(request.groupId)
      const generationId = group?.assignmentOf(request.memberId).epoch ?? request.generationId
      return decide({ ...operation, request: { ...request, generationId } }, at)
    }),
  },
  {
    name: 'a commit fails because a heartbeat has overtaken it',
    rule: 'GRP-4',
    options: writing(record => {
      if (record.kind !== 'memberAssignment' || record.value === undefined) return [record]
      const { epoch, assigned } = record.value
      const renewed = [...assigned].map(([topicId, epochs]) => {
        return [topicId, new Map([...epochs.keys()].map(index => [index, epoch]))] as const
      })
      return [{ ...record, value: { ...record.value, assigned: new Map(renewed) } }]
    }),
  },
  {
    name: 'a member that never revokes its partitions is not fenced',
    rule: 'GRP-6',
    options: ignoring('rebalanceExpired'),
  },
  { name: 'patterns are never resolved', rule: 'GRP-6', options: ignoring('patternResolved') },
  {
    name: 'a new coordinator starts no timers for consumer groups',
    rule: 'GRP-6',
    options: {
      wrap: groups => ({
        ...machineOf(groups),
        loaded(at) {
          const outcome = groups.loaded(at)
          return { ...outcome, timers: outcome.timers.filter(({ key }) => !/ consumer /.test(key)) }
        },
      }),
    },
  },
  {
    name: 'a leave is acknowledged before it is replicated',
    rule: 'GRP-10',
    options: deciding((_groups, decide) => (operation, at) => {
      const outcome = decide(operation, at)
      const isLeave = operation.kind === 'consumerHeartbeat' && operation.request.memberEpoch === -1
      return isLeave ? { ...emptyOutcome, answers: outcome.answers } : outcome
    }),
  },
  {
    name: 'the offsets of an aborted transaction take effect',
    rule: 'GRP-3',
    options: {
      wrap: groups => ({
        ...machineOf(groups),
        replayMarker: marker => groups.replayMarker({ ...marker, isCommit: true }),
      }),
    },
  },
  {
    name: 'the later marker wins, instead of the later record',
    rule: 'GRP-7',
    options: {
      wrap: groups => {
        const open = new Map<number, GroupRecord[]>()
        return {
          ...machineOf(groups),
          replay(record, producer) {
            groups.replay(record, producer)
            if (producer === undefined) return
            open.set(producer.producerId, [...(open.get(producer.producerId) ?? []), record])
          },
          replayMarker(marker) {
            for (const record of open.get(marker.producerId) ?? []) groups.replay(record, marker)
            open.delete(marker.producerId)
            groups.replayMarker(marker)
          },
        }
      },
    },
  },
  {
    name: 'a stable fetch ignores open transactions',
    rule: 'TXN-8',
    options: deciding((_groups, decide) => (operation, at) => {
      if (operation.kind !== 'fetchOffsets') return decide(operation, at)
      return decide({ ...operation, request: { ...operation.request, requireStable: false } }, at)
    }),
  },
]
