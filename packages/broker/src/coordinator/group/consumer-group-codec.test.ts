import { Buffer } from 'node:buffer'
import { oneUuid } from '@klamm/base'
import { expect, test } from 'vitest'
import { writeBatch } from '../runtime/testing/batch-writer.ts'
import { decodeConsumerGroupRecord } from './consumer-group-codec.ts'
import type { ConsumerGroupRecord, MemberMetadata } from './core/consumer/records.ts'
import { groupCodec } from './group-codec.ts'

const member: MemberMetadata = {
  instanceId: undefined,
  rackId: undefined,
  clientId: 'c',
  clientHost: '/h',
  runId: undefined,
  topics: new Set(['t']),
  pattern: undefined,
  rebalanceTimeoutMs: 9,
  assignor: undefined,
  classic: undefined,
}
const classic = { sessionTimeoutMs: 7, protocols: [{ name: 'p', metadata: new Uint8Array([1]) }] }
const optional = { instanceId: 'i', rackId: 'r', runId: 'run', pattern: 'a.*', assignor: 'range' }
const held = (partition: number, epoch: number) =>
  new Map([[oneUuid, new Map([[partition, epoch]])]])
const ofMember = { groupId: 'g', memberId: 'm' }

const records: readonly ConsumerGroupRecord[] = [
  { kind: 'groupEpoch', groupId: 'g', value: { epoch: 3, topicsHash: 2 ** 52 - 1, wallMs: 5 } },
  { kind: 'targetEpoch', groupId: 'g', value: { epoch: 2, wallMs: 4 } },
  { kind: 'memberMetadata', ...ofMember, value: member },
  { kind: 'memberMetadata', ...ofMember, value: { ...member, ...optional, classic } },
  { kind: 'memberTarget', ...ofMember, value: new Map([[oneUuid, new Set([0, 2])]]) },
  {
    kind: 'memberAssignment',
    ...ofMember,
    value: {
      epoch: 3,
      previousEpoch: 2,
      state: 'unrevoked',
      assigned: held(0, 1),
      revoking: held(1, 2),
    },
  },
  {
    kind: 'resolvedPattern',
    groupId: 'g',
    pattern: 'a.*',
    value: { topics: new Set(['ab']), wallMs: 6 },
  },
]

test('every record and its tombstone survive a round trip', () => {
  const all = [...records, ...records.map(record => ({ ...record, value: undefined }))]
  const batch = writeBatch(all.map(groupCodec.encode), 0, undefined)
  expect([...groupCodec.decodeBatch(batch)]).toEqual(all)
})

test("keys start with the numbers of Kafka's record types", () => {
  expect(records.map(record => groupCodec.encode(record).key[1])).toEqual([3, 6, 5, 5, 7, 8, 16])
})

test('an assignment without epochs per partition, as Kafka 4.0 writes it, gets the member epoch', () => {
  const key = Buffer.from('0008' + '000167' + '00016d', 'hex')
  const topic = `${'00'.repeat(15)}01 02 00000004 00`
  const value = Buffer.from(`0000 00000003 00000002 00 02${topic} 01 00`.replaceAll(' ', ''), 'hex')
  expect(decodeConsumerGroupRecord(8, key, value)).toEqual({
    kind: 'memberAssignment',
    ...ofMember,
    value: {
      epoch: 3,
      previousEpoch: 2,
      state: 'stable',
      assigned: held(4, 3),
      revoking: new Map(),
    },
  })
})
