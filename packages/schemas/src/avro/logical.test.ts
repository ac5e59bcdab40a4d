// Changed logical types and defaults that do not fit: what a reader gets, and the warnings.

import avsc from 'avsc'
import { expect, test } from 'vitest'
import { sourceOf } from '../testing/sources.ts'
import { avro } from './format.ts'

const long = (logicalType: string) => ({ type: 'long', logicalType })
const int = (logicalType: string) => ({ type: 'int', logicalType })
const decimal = (precision: number, scale: number, more = {}) => ({
  type: 'bytes',
  logicalType: 'decimal',
  precision,
  scale,
  ...more,
})
const fixed = { type: 'fixed', name: 'F', size: 2 }
const [millis, micros] = [long('timestamp-millis'), long('timestamp-micros')]

function recordOf(type: unknown, more = {}) {
  return sourceOf('AVRO', { type: 'record', name: 'R', fields: [{ name: 'v', type, ...more }] })
}

function read(written: unknown, wanted: unknown, value: unknown): unknown {
  const codec = avro.codec(recordOf(written), { reader: recordOf(wanted) })
  return (codec.decode(codec.encode({ v: value })) as { v: unknown }).v
}

function warnings(written: unknown, wanted: unknown) {
  return avro.warnings?.(recordOf(wanted), [{ version: 1, source: recordOf(written) }])
}

const nested = (type: unknown) => ({
  type: 'array',
  items: {
    type: 'map',
    values: ['null', { type: 'record', name: 'In', fields: [{ name: 'at', type }] }],
  },
})

test.each<[unknown, unknown, unknown, unknown]>([
  [millis, micros, 1_767_225_600_000, 1_767_225_600_000_000],
  [millis, long('timestamp-nanos'), 1_767_225_600_000, 1_767_225_600_000_000_000n],
  [micros, millis, -1_500, -2],
  [long('local-timestamp-millis'), long('local-timestamp-micros'), 1, 1_000],
  [long('local-timestamp-millis'), millis, 1, 1],
  [int('time-millis'), long('time-micros'), 5, 5_000],
  [int('date'), millis, 1, 86_400_000],
  [millis, ['null', micros], 1, 1_000],
  [nested(millis), nested(micros), [{ a: { at: 1 }, b: null }], [{ a: { at: 1_000 }, b: null }]],
  [decimal(4, 2), decimal(6, 4), Buffer.of(0xfb), Buffer.of(0xfe, 0x0c)],
  [decimal(4, 2), decimal(4, 1), Buffer.of(120), Buffer.of(12)],
  [decimal(3, 0, fixed), decimal(4, 1, fixed), Buffer.of(0, 1), Buffer.of(0, 10)],
  [decimal(4, 2), 'string', Buffer.of(120), '1.20'],
  ['string', decimal(4, 2), '1.2', Buffer.of(120)],
])('%j is converted to %j, with a warning', (written, wanted, value, expected) => {
  expect(read(written, wanted, value)).toEqual(expected)
  expect(warnings(written, wanted)).toEqual([expect.stringMatching(/^Field (R\.v|In\.at) is /)])
})

test.each<[unknown, unknown, unknown, string]>([
  [
    decimal(4, 2),
    decimal(4, 1),
    Buffer.of(125),
    "decimal(4, 2), which the reader's decimal(4, 1) cannot",
  ],
  [decimal(2, 0), decimal(2, 1), Buffer.of(10), 'cannot hold'],
  [decimal(4, 0, fixed), decimal(9, 2, fixed), Buffer.of(16, 0), 'cannot hold'],
  [millis, long('timestamp-nanos'), 2 ** 50, 'cannot hold'],
  [long('time-micros'), micros, 1, 'written as time-micros'],
  [int('date'), int('time-millis'), 1, 'written as date'],
  ['string', decimal(4, 2), 'much', 'written as string'],
])('%j is refused as %j if it does not fit', (written, wanted, value, problem) => {
  expect(() => read(written, wanted, value)).toThrow(problem)
  expect(() => read(written, wanted, value)).toThrow('Cannot decode field v')
})

test.each<[unknown, unknown, unknown]>([
  ['long', millis, 5],
  [millis, 'long', 5],
  [decimal(4, 2), decimal(9, 2), Buffer.of(5)],
  [long('unknown'), micros, 5],
])('%j stays as it is for %j, without a warning', (written, wanted, value) => {
  expect(read(written, wanted, value)).toEqual(value)
  expect(warnings(written, wanted)).toEqual([])
})

test('a change that only old readers can follow is warned of too', () => {
  expect(warnings(long('time-micros'), ['null', int('time-millis')])).toHaveLength(1)
})

test.each<[unknown, unknown, string | undefined]>([
  ['string', null, 'write "type": ["null", "string"], "default": null'],
  [['null', 'int'], 'null', 'write "type": ["null", "int"], "default": null'],
  [['string', 'null'], null, 'Put null first: "type": ["null", "string"]'],
  [['null', 'string'], '', 'Put string first: "type": ["string", "null"]'],
  [millis, null, '["null", { …long… }]'],
  ['int', '0', 'a default such as 0'],
  ['double', 'NaN', 'a default such as 0'],
  ['boolean', 'false', 'a default such as false'],
  [{ type: 'enum', name: 'E', symbols: ['A'] }, 'a', 'a default such as "A"'],
  [{ type: 'array', items: 'int' }, {}, 'a default such as []'],
  [{ type: 'array', items: ['null', 'int'] }, [1], 'a default such as []'],
  [['null', 'string'], null, undefined],
  ['double', 0, undefined],
])('%j with the default %j is warned of exactly if avsc refuses it', (type, value, remedy) => {
  const source = recordOf([
    'null',
    { ...JSON.parse(recordOf(type, { default: value }).schema), name: 'In' },
  ])
  const load = () => avsc.Type.forSchema(JSON.parse(source.schema))
  if (remedy === undefined) expect(load).not.toThrow()
  else expect(load).toThrow()
  expect(avro.warnings?.(source, [])).toEqual(remedy ? [expect.stringContaining(remedy)] : [])
})
