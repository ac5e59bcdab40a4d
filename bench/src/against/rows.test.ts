// A row is skipped for a system that cannot give the guarantees that the row requires.

import { expect, test } from 'vitest'
import { refusal, rows } from './rows.ts'
import { kafka } from './systems/kafka.ts'
import { nats } from './systems/nats.ts'
import { redis } from './systems/redis.ts'
import type { System } from './systems/system.ts'

function measuredOn(system: System): string[] {
  return rows.filter(row => refusal(system, row) === undefined).map(({ name }) => name)
}

test('all rows are measured on systems that speak the Kafka protocol', () => {
  expect(measuredOn(kafka)).toEqual(rows.map(({ name }) => name))
})

test('Redis is measured only in rows that do not wait for replicas', () => {
  expect(measuredOn(redis)).toEqual([
    'floor',
    'produce-1k-acks1',
    'start',
    'idle',
    'produce-1k-brokers1',
  ])
})

test('NATS is not measured with acks=1, because it always waits for a majority', () => {
  expect(measuredOn(nats)).toContain('produce-1k')
  expect(measuredOn(nats)).not.toContain('produce-1k-acks1')
  expect(measuredOn(nats)).not.toContain('latency')
})
