// A system that does less than a row asks for is not measured by it.

import { expect, test } from 'vitest'
import { refusal, rows } from './rows.ts'
import { kafka } from './systems/kafka.ts'
import { nats } from './systems/nats.ts'
import { redis } from './systems/redis.ts'
import type { System } from './systems/system.ts'

function measuredOn(system: System): string[] {
  return rows.filter(row => refusal(system, row) === undefined).map(({ name }) => name)
}

test('all rows are measured on what speaks the protocol', () => {
  expect(measuredOn(kafka)).toEqual(rows.map(({ name }) => name))
})

test('Redis is measured where nobody waits for its replicas', () => {
  expect(measuredOn(redis)).toEqual(['start', 'idle', 'produce-1k-acks1', 'produce-1k-brokers1'])
})

test('NATS is not measured where one replica is enough, since a majority always has it', () => {
  expect(measuredOn(nats)).toContain('produce-1k')
  expect(measuredOn(nats)).not.toContain('produce-1k-acks1')
  expect(measuredOn(nats)).not.toContain('latency')
})
