// Which hosts are rejected before they reach the resolver. Nothing is resolved here.

import { expect, test } from 'vitest'
import { hostProblem } from './host.ts'

test.each([
  'localhost',
  '127.0.0.1',
  '0.0.0.0',
  '255.249.199.10',
  '::1',
  '::ffff:10.0.0.1',
  'kafka.1',
  '1.kafka',
  '10.0.0.1.example.org',
  '3f2a9c1b77de',
  '0xford',
  'broker_1',
  'example.org.',
  'münchen.example',
])('accepts %s as a host', host => {
  expect(hostProblem(host, 9092)).toBeUndefined()
})

test('suggests the likely address if a port is given in place of the host', () => {
  expect(hostProblem('9093')).toContain('write 127.0.0.1:9093')
  expect(hostProblem('19092', 9092)).toContain('write 127.0.0.1:19092')
  expect(hostProblem('', 9093)).toContain('write 127.0.0.1:9093')
})

test.each([
  '0',
  '09092',
  '2130706433',
  '0x7f',
  '0X7F000001',
  '127.1',
  '127.0.1',
  '0177.0.0.1',
  '10.0.0.010',
  '0x7f.0.0.1',
  '256.0.0.1',
  '1.2.3.4.5',
  '9092.',
  '９０９２',
  '127。1',
  '90\u00ad92',
  '\u200b9092',
])('rejects %j, which is numeric but not a valid dotted quad', host => {
  expect(hostProblem(host, 9093)).toMatch(/four decimal numbers .* 127\.0\.0\.1:9093$/)
})

test.each(['9092 x', '9092\0x', '9092\t'])(
  'rejects %j for its space or control character',
  host => {
    expect(hostProblem(host)).toContain('spaces or control characters')
  },
)
