import { expect, test } from 'vitest'
import { staticLayers } from '../config/effective.ts'
import { memoryLimits } from '../config/memory-limits.ts'
import { connectionLimits } from '../network/connection-limits.ts'
import { sizeLimits } from '../size-limits.ts'

const mebibyte = 1024 * 1024
const small = { totalBytes: 256 * mebibyte, heapBytes: 60 * mebibyte }

test('a config that is set replaces the limit that follows from the budget', () => {
  const derived = memoryLimits(small)
  expect(sizeLimits(new Map(), derived).requestBytes).toBe(64 * mebibyte)
  const config = new Map([
    ['queued.max.request.bytes', `${100 * mebibyte}`],
    ['socket.request.max.bytes', `${150 * mebibyte}`],
  ])
  const limits = memoryLimits(small, config)
  expect(limits.requests).toBe(100 * mebibyte)
  expect(limits.waitingBatchBytes).toBeGreaterThan(limits.requests)
  expect(sizeLimits(config, limits).requestBytes).toBe(150 * mebibyte)
})

test('max.connections replaces the number of connections that fit into the budget', () => {
  const limitOf = (config: [string, string][]) =>
    connectionLimits(staticLayers(new Map(config)), undefined, 500).maxConnections
  expect([limitOf([]), limitOf([['max.connections', '3000']])]).toEqual([500, 3_000])
})

test('neither the budget nor max.connections allows more than the open-file limit does', () => {
  const limitOf = (config: [string, string][]) =>
    connectionLimits(staticLayers(new Map(config)), undefined, 500, 200).maxConnections
  expect([limitOf([]), limitOf([['max.connections', '3000']])]).toEqual([200, 200])
})
