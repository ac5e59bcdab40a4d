import { fromHex, toHex } from '@klamm/base'
import { BatchBuilder, type BatchOptions, encodeGroupMetadataValue } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { ShardLogRecord } from '../runtime/shard-log.ts'
import { stableGroup } from '../testing/form-group.ts'
import { TestShard } from '../testing/test-shard.ts'
import type { GroupRecord, OffsetCommitRecord } from './core/records.ts'
import { groupCodec } from './group-codec.ts'

function batchOf(records: readonly Partial<ShardLogRecord>[], options: BatchOptions = {}) {
  const builder = new BatchBuilder()
  for (const { key = null, value = null } of records) builder.append({ key, value, timestamp: 1 })
  return builder.build(options)
}

/** Encodes the records into a batch and decodes them again. */
function stored(records: readonly GroupRecord[]): readonly GroupRecord[] {
  return [...groupCodec.decodeBatch(batchOf(records.map(record => groupCodec.encode(record))))]
}

const topicId = 'AAECAwQFBgcICQoLDA0ODw'

const commit: OffsetCommitRecord = {
  kind: 'offsetCommit',
  groupId: 'g',
  topic: 't',
  partition: 3,
  value: {
    offset: 42,
    leaderEpoch: 5,
    metadata: 'm',
    commitWallMs: 1_000,
    expireWallMs: undefined,
    topicId: undefined,
  },
}

const member = {
  memberId: 'a',
  groupInstanceId: 'i',
  clientId: 'c',
  clientHost: '/h',
  rebalanceTimeoutMs: 3,
  sessionTimeoutMs: 2,
  protocols: [{ name: 'range', metadata: new Uint8Array([1]) }],
  assignment: new Uint8Array([2, 3]),
}

const both = ['sticky', 'range'].map(name => ({ name, metadata: new Uint8Array([name.length]) }))

const group: GroupRecord = {
  kind: 'groupMetadata',
  groupId: 'g',
  protocolType: 'consumer',
  generationId: 7,
  protocolName: 'range',
  leaderId: 'a',
  stateWallMs: 1_000,
  members: [member, { ...member, memberId: 'b', groupInstanceId: undefined }],
}

test('every record is read back from the log unchanged', () => {
  const records: readonly GroupRecord[] = [
    commit,
    { ...commit, value: { ...commit.value, topicId, leaderEpoch: -1 } },
    { ...commit, value: { ...commit.value, leaderEpoch: -1, expireWallMs: 2_000 } },
    { ...commit, value: { ...commit.value, topicId, expireWallMs: 2_000 } },
    { kind: 'offsetTombstone', groupId: 'g', topic: 't', partition: 3 },
    group,
    { ...group, members: [{ ...member, runId: 'run-1' }] },
    { ...group, members: [member, { ...member, memberId: 'b', protocols: both }] },
    { ...group, protocolName: undefined, leaderId: undefined, members: [] },
    { ...group, protocolType: undefined, stateWallMs: undefined, members: [] },
    { kind: 'groupTombstone', groupId: 'g' },
  ]
  expect(stored(records)).toEqual(records)
})

test('the records that an active group appends are read back unchanged', () => {
  const shard = new TestShard()
  stableGroup(shard, ['a', 'b'])
  shard.join({ groupInstanceId: 'i' }, 'c')
  shard.commitOffset(7, { memberId: 'a', generationId: 1 }, 'note')
  shard.leave([{ memberId: 'a' }, { memberId: 'b' }, { memberId: 'c' }])
  const records = shard.log.batches.flatMap(batch => batch.records)
  expect(records.map(({ kind }) => kind)).toContain('offsetCommit')
  expect(stored(records)).toEqual(records)
})

test('an offset record is encoded exactly as in Kafka', () => {
  const { key, value } = groupCodec.encode(commit)
  // Version 1; "g"; "t"; partition 3.
  expect(toHex(key)).toBe('0001' + '000167' + '000174' + '00000003')
  // Version 3; offset 42; leader epoch 5; "m"; committed at 1000.
  const bytes = '0003' + '000000000000002a' + '00000005' + '00016d' + '00000000000003e8'
  expect(toHex(value ?? new Uint8Array(0))).toBe(bytes)
})

test('an offset record stores the topic id or the expiry time if the offset has one', () => {
  const withTopic = groupCodec.encode({ ...commit, value: { ...commit.value, topicId } })
  // Version 4 is flexible: a compact string, and one tagged field (tag 0, 16 bytes).
  expect(toHex(withTopic.value ?? new Uint8Array(0))).toBe(
    '0004' +
      '000000000000002a' +
      '00000005' +
      '026d' +
      '00000000000003e8' +
      '01' +
      '00' +
      '10' +
      '000102030405060708090a0b0c0d0e0f',
  )
  const kept = groupCodec.encode({ ...commit, value: { ...commit.value, expireWallMs: 2_000 } })
  // Version 1 has an expiry time but no leader epoch.
  expect(toHex(kept.value ?? new Uint8Array(0))).toBe(
    '0001' + '000000000000002a' + '00016d' + '00000000000003e8' + '00000000000007d0',
  )
})

test('a group metadata record is encoded exactly as in Kafka', () => {
  const { key, value } = groupCodec.encode({ ...group, members: [member] } as GroupRecord)
  expect(toHex(key)).toBe('0002' + '000167')
  expect(toHex(value ?? new Uint8Array(0))).toBe(
    // Version 3; "consumer"; generation 7; "range"; leader "a"; timestamp 1000; one member.
    '0003' +
      '0008636f6e73756d6572' +
      '00000007' +
      '000572616e6765' +
      '000161' +
      '00000000000003e8' +
      '00000001' +
      // Member "a"; instance "i"; client "c"; host "/h"; rebalance timeout 3 ms; session timeout 2
      // ms; subscription; assignment.
      '000161' +
      '000169' +
      '000163' +
      '00022f68' +
      '00000003' +
      '00000002' +
      '0000000101' +
      '000000020203',
  )
})

test('a tombstone has a key and a null value', () => {
  const { key, value } = groupCodec.encode({ kind: 'groupTombstone', groupId: 'g' })
  expect([toHex(key), value]).toEqual(['0002000167', null])
})

test('the rebalance timeout defaults to the session timeout in a version 0 record', () => {
  const value = encodeGroupMetadataValue(
    {
      protocolType: 'consumer',
      generation: 1,
      protocol: 'range',
      leader: 'a',
      currentStateTimestamp: -1,
      members: [
        {
          memberId: 'a',
          groupInstanceId: null,
          clientId: '',
          clientHost: '',
          rebalanceTimeout: -1,
          sessionTimeout: 9,
          subscription: new Uint8Array(0),
          assignment: new Uint8Array(0),
          protocols: [],
        },
      ],
    },
    0,
  )
  const [record] = groupCodec.decodeBatch(batchOf([{ key: fromHex('0002000167'), value }]))
  expect(record).toMatchObject({
    stateWallMs: undefined,
    members: [{ rebalanceTimeoutMs: 9, sessionTimeoutMs: 9 }],
  })
})

test('unknown record types and markers are skipped, but offsets of transactions are read', () => {
  const known = groupCodec.encode(commit)
  const unknown = { key: fromHex('0063000167'), value: new Uint8Array([1]) }
  const mixed = batchOf([unknown, known, {}])
  expect([...groupCodec.decodeBatch(mixed)]).toEqual([commit])
  const transactional = batchOf([known], { isTransactional: true, producerId: 1, producerEpoch: 0 })
  expect([...groupCodec.decodeBatch(transactional)]).toEqual([commit])
  const control = batchOf([known], { isControl: true, producerId: 1, producerEpoch: 0 })
  expect([...groupCodec.decodeBatch(control)]).toEqual([])
})

test('a decoded group record does not retain the buffer of its batch', () => {
  const [record] = stored([group])
  const bytes = record?.kind === 'groupMetadata' ? record.members[0]?.assignment : undefined
  expect(bytes?.buffer.byteLength).toBe(2)
})
