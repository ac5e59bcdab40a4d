// Tests the metrics of the metadata log on the leader and on followers.

import { TestClock } from '@klamm/base/testing'
import type { Entry } from '@klamm/raft'
import { expect, test } from 'vitest'
import { RaftMeter } from './raft-meter.ts'

const entries = (...indexes: number[]) => indexes.map(index => ({ index }) as Entry)

test('a leader reports its commit latency, and a follower its fetch rate', () => {
  const clock = new TestClock()
  const meter = new RaftMeter(clock)
  meter.roleChanged(true)
  meter.proposed(1)
  meter.written(entries(1))
  clock.advance(10)
  meter.proposed(2)
  meter.written(entries(2))
  clock.advance(20)
  meter.applied(entries(1, 2))
  clock.advance(9_970)
  expect(meter.rates()).toEqual({
    commitLatencyMs: { average: 25, max: 30 },
    appendRate: 0.2,
    fetchRate: 0,
  })
  meter.proposed(3)
  // Another node becomes the leader, with a different entry at this index.
  meter.roleChanged(false)
  meter.written(entries(3, 4, 5))
  meter.applied(entries(3, 4, 5))
  expect(meter.rates()).toMatchObject({ commitLatencyMs: { max: 30 }, fetchRate: 0.3 })
  clock.advance(100_000)
  expect(meter.rates()).toEqual({
    commitLatencyMs: { average: 0, max: 0 },
    appendRate: 0,
    fetchRate: 0,
  })
})
