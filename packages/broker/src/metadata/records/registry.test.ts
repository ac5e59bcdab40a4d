// The serialized forms are written out literally, so that a change in field order fails the test:
// it would make existing logs unreadable.

import { expect, test } from 'vitest'
import type { MetadataRecord } from './records.ts'
import { batchFromPlain, batchToPlain, fromPlain, type Plain, toPlain } from './registry.ts'

const reading = {
  resourceType: 'topic',
  patternType: 'prefixed',
  resourceName: 'orders-',
  principal: 'User:alice',
  host: '10.0.0.0/8',
  operation: 'read',
  permission: 'allow',
} as const

const forms: readonly (readonly [MetadataRecord, Plain])[] = [
  [
    {
      kind: 'registerBroker',
      brokerId: 3,
      brokerEpoch: 17,
      incarnationId: 'AQAAAAAAAAAAAAAAAAAAAQ',
      endpoints: [{ listener: 'CLIENT', host: 'h', port: 9092, securityProtocol: 0 }],
      features: [{ name: 'group.version', minLevel: 0, maxLevel: 1 }],
      zone: undefined,
      fenced: true,
      inControlledShutdown: false,
      logDirs: ['d'],
    },
    [
      27,
      0,
      3,
      17,
      'AQAAAAAAAAAAAAAAAAAAAQ',
      [['CLIENT', 'h', 9092, 0]],
      [['group.version', 0, 1]],
      null,
      true,
      false,
      ['d'],
    ],
  ],
  [{ kind: 'unregisterBroker', brokerId: 3, brokerEpoch: 17 }, [1, 0, 3, 17]],
  [
    {
      kind: 'brokerChange',
      brokerId: 3,
      brokerEpoch: 17,
      fenced: false,
      inControlledShutdown: undefined,
    },
    [17, 0, 3, 17, false, null],
  ],
  [{ kind: 'topic', topicId: 'id', name: 't' }, [2, 0, 'id', 't']],
  [{ kind: 'removeTopic', topicId: 'id' }, [9, 0, 'id']],
  [
    {
      kind: 'partition',
      topicId: 'id',
      partitionIndex: 1,
      replicas: [1, 2, 3],
      isr: [1],
      elr: [2],
      lastKnownElr: [],
      addingReplicas: [3],
      removingReplicas: [],
      leader: 1,
      leaderRecoveryState: 'recovering',
      leaderEpoch: 5,
      partitionEpoch: 6,
    },
    [3, 0, 'id', 1, [1, 2, 3], [1], [2], [], [3], [], 1, 1, 5, 6],
  ],
  [
    {
      kind: 'partitionChange',
      topicId: 'id',
      partitionIndex: 1,
      isr: [],
      leader: -1,
      replicas: undefined,
      addingReplicas: undefined,
      removingReplicas: undefined,
      leaderRecoveryState: 'recovered',
      elr: [1, 2],
      lastKnownElr: [1],
    },
    [5, 0, 'id', 1, [], -1, null, null, null, 0, [1, 2], [1]],
  ],
  [
    { kind: 'config', resourceType: 'broker', resourceName: '', name: 'n', value: undefined },
    [4, 0, 1, '', 'n', null],
  ],
  [
    {
      kind: 'clientQuota',
      entity: [
        { type: 'user', name: undefined },
        { type: 'client-id', name: 'c' },
      ],
      key: 'request_percentage',
      value: 0.5,
    },
    [
      14,
      0,
      [
        [0, null],
        [1, 'c'],
      ],
      'request_percentage',
      0.5,
    ],
  ],
  [{ kind: 'acl', ...reading }, [18, 0, 0, 1, 'orders-', 'User:alice', '10.0.0.0/8', 1, 1]],
  [
    { kind: 'removeAcl', ...reading, patternType: 'literal', operation: 'all', permission: 'deny' },
    [19, 0, 0, 0, 'orders-', 'User:alice', '10.0.0.0/8', 0, 0],
  ],
  [
    {
      kind: 'scramCredential',
      user: 'alice',
      mechanism: 'SCRAM-SHA-512',
      credential: { iterations: 4096, salt: 's', storedKey: 'k', serverKey: 'v' },
    },
    [11, 0, 'alice', 1, [4096, 's', 'k', 'v']],
  ],
  [{ kind: 'decoyKey', key: 'k' }, [10_000, 0, 'k']],
  [{ kind: 'producerIds', brokerId: 1, brokerEpoch: 2, nextProducerId: 3000 }, [15, 0, 1, 2, 3000]],
  [{ kind: 'featureLevel', name: 'group.version', level: 1 }, [12, 0, 'group.version', 1]],
  [{ kind: 'noOp' }, [20, 0]],
]

for (const [record, plain] of forms) {
  test(`the serialized form of a ${record.kind} record does not change`, () => {
    expect(toPlain(record)).toEqual(plain)
    expect(fromPlain(plain)).toEqual(record)
    expect(fromPlain(JSON.parse(JSON.stringify(plain)))).toEqual(record)
  })
}

test('the records of an entry keep their order', () => {
  const records = forms.map(([record]) => record)
  expect(batchFromPlain(batchToPlain(records))).toEqual(records)
})

test('decoding a record of an unknown type or version throws', () => {
  expect(() => fromPlain([99, 0])).toThrow('unknown metadata record type: 99')
  expect(() => fromPlain(['2', 0, 'id', 't'])).toThrow('unknown metadata record type')
  expect(() => fromPlain([2, 1, 'id', 't'])).toThrow('topic version 1')
  expect(() => fromPlain({})).toThrow('must be a list')
  expect(() => batchFromPlain([[2, 0, 'id', 't'], null])).toThrow('must be a list')
  expect(() => batchFromPlain('')).toThrow('must be a list of records')
})

test('decoding a record throws if any field is invalid', () => {
  for (const [, plain] of forms) {
    const values = plain as Plain[]
    for (let index = 0; index < values.length; index++) {
      const wrong = values.slice()
      wrong[index] = { nobody: 'expects this' } as unknown as Plain
      expect(() => fromPlain(wrong)).toThrow()
    }
    expect(() => fromPlain([...values, 1])).toThrow('wrong number of fields')
    if (values.length > 2) expect(() => fromPlain(values.slice(0, -1))).toThrow('number of fields')
  }
})

test('encoding a record with an invalid value throws', () => {
  expect(() => toPlain({ kind: 'topic', topicId: 'id', name: undefined as never })).toThrow(
    'topic.name',
  )
  const level = Number.MAX_SAFE_INTEGER + 1
  expect(() => toPlain({ kind: 'featureLevel', name: 'f', level })).toThrow('featureLevel.level')
})
