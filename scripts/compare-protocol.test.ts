// Tests that the comparison with Kafka's message definitions detects differences. The full
// comparison runs only if KAFKA_MESSAGES and KAFKA_TABLES are set to the paths of those files.

import { expect, test } from 'vitest'
import { Heartbeat } from '../packages/protocol/src/apis/heartbeat.ts'
import {
  compareMessage,
  compareProtocol,
  type KafkaField,
  type KafkaMessage,
  type KafkaMessages,
  type KafkaTables,
  readJson,
} from './compare-protocol.ts'

const fields: readonly KafkaField[] = [
  { name: 'GroupId', type: 'string', versions: '0+' },
  { name: 'GenerationId', type: 'int32', versions: '0+' },
  { name: 'MemberId', type: 'string', versions: '0+' },
  {
    name: 'GroupInstanceId',
    type: 'string',
    versions: '3+',
    nullableVersions: '3+',
    default: 'null',
  },
]

function compare(change: Partial<KafkaMessage>): string[] {
  const kafka = {
    type: 'request',
    name: 'HeartbeatRequest',
    validVersions: '0-4',
    flexibleVersions: '4+',
    fields,
    ...change,
  }
  return compareMessage({ ...Heartbeat, fields: Heartbeat.request }, kafka, 'Heartbeat')
}

function withField(index: number, change: Partial<KafkaField>): readonly KafkaField[] {
  return fields.map((field, i) => (i === index ? { ...field, ...change } : field))
}

test('reports no differences for a schema that matches Kafka’s definition', () => {
  expect(compare({})).toEqual([])
})

test('reports every kind of mismatch between a schema and Kafka’s definition', () => {
  const wrong: Partial<KafkaMessage>[] = [
    { validVersions: '0-5' },
    { flexibleVersions: '3+' },
    { fields: fields.toReversed() },
    { fields: fields.slice(1) },
    { fields: withField(1, { type: 'int64' }) },
    { fields: withField(1, { type: '[]int32' }) },
    { fields: withField(1, { default: '-1' }) },
    { fields: withField(1, { name: 'Generation' }) },
    { fields: withField(2, { nullableVersions: '4+' }) },
    { fields: withField(3, { versions: '2+' }) },
    { fields: withField(3, { taggedVersions: '4+', tag: 0 }) },
  ]
  for (const change of wrong) expect(compare(change), JSON.stringify(change)).not.toEqual([])
})

const { KAFKA_MESSAGES: messagesPath, KAFKA_TABLES: tablesPath } = process.env

if (messagesPath !== undefined) {
  test('every schema and error code matches Kafka’s', () => {
    const tables: KafkaTables | undefined =
      tablesPath === undefined ? undefined : readJson(tablesPath)
    expect(compareProtocol(readJson<KafkaMessages>(messagesPath), tables)).toEqual([])
  })
}
