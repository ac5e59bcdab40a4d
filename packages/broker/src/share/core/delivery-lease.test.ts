// When a leader's delivery lease begins and ends.

import { expect, test } from 'vitest'
import { DeliveryLease, leaseWaitMs } from './delivery-lease.ts'

function write(lease: DeliveryLease, startMs: number, tookMs: number): number {
  const leaseMs = lease.writeStarted(startMs, true)
  lease.writeSucceeded(startMs + tookMs)
  return leaseMs
}

test('a lease is valid once its write has succeeded, and counts from the start of the write', () => {
  const lease = new DeliveryLease()
  const leaseMs = lease.writeStarted(1_000, true)
  expect(lease.isValid(1_010)).toBe(false)
  lease.writeSucceeded(1_020)
  expect([lease.isValid(999 + leaseMs), lease.isValid(1_000 + leaseMs)]).toEqual([true, false])
  expect(leaseWaitMs(leaseMs)).toBeGreaterThan(leaseMs)
})

test('slow writes double the lease duration until it outlasts them, and a fast write resets it', () => {
  const lease = new DeliveryLease()
  const durations = [0, 1, 2, 3].map(i => write(lease, i * 1_500, 1_500))
  expect(durations).toEqual([250, 500, 1_000, 2_000])
  expect(lease.isValid(6_000)).toBe(true)
  expect([write(lease, 6_000, 5), write(lease, 6_005, 5)]).toEqual([4_000, 250])
})

test('the lease duration has an upper limit', () => {
  const lease = new DeliveryLease()
  const durations = Array.from({ length: 20 }, (_, i) => write(lease, i * 60_000, 60_000))
  expect(Math.max(...durations)).toBe(16_000)
})

test('a write with a shorter duration shortens the lease as soon as the write starts', () => {
  const lease = new DeliveryLease()
  write(lease, 0, 1_000)
  expect(write(lease, 1_000, 5)).toBe(500)
  expect(lease.writeStarted(1_005, true)).toBe(250)
  expect([lease.isValid(1_254), lease.isValid(1_255)]).toEqual([true, false])
  expect(lease.writeStarted(1_100, false)).toBe(0)
  expect(lease.isValid(1_100)).toBe(false)
})
