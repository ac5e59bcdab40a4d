import { expect, test } from 'vitest'
import { ConnectionRates } from './connection-rates.ts'

/** Returns how many of 100 simultaneous connections are admitted. */
function admitted(rates: ConnectionRates, host: string, nowMs: number, maxRate = Infinity): number {
  return Array.from({ length: 100 }, () => rates.admit(host, maxRate, nowMs)).filter(Boolean).length
}

test('limits the connection rate per address, and does not count rejected connections', () => {
  const rates = new ConnectionRates(10)
  expect(admitted(rates, 'a', 0)).toBe(100)
  rates.update(host => (host === 'a' ? 2 : undefined))
  expect(admitted(rates, 'a', 0)).toBe(20)
  expect(admitted(rates, 'a', 400)).toBe(0)
  expect(admitted(rates, 'a', 1_000)).toBe(2)
  expect(admitted(rates, 'b', 1_000)).toBe(100)
  rates.update(undefined)
  expect(admitted(rates, 'a', 1_000)).toBe(100)
})

test('enforces a total connection rate for all addresses, which can be changed', () => {
  const rates = new ConnectionRates(10)
  expect(admitted(rates, 'a', 0, 3)).toBe(30)
  expect(admitted(rates, 'b', 1_000, 3)).toBe(3)
  expect(admitted(rates, 'b', 2_000, 5)).toBe(3)
  expect(admitted(rates, 'b', 3_000, 5)).toBe(5)
  expect(admitted(rates, 'b', 3_000, 2 ** 31 - 1)).toBe(100)
})
