import { expect, test } from 'vitest'
import { ClientQuotas, type LimitsOf, maxTracked } from './client-quotas.ts'

const windowSeconds = 10

/** Keys are `user/client`. A `*` is the default entity, and an empty part is unspecified. */
function quotas(limits: Readonly<Record<string, number>>, key = 'producer_byte_rate'): LimitsOf {
  const text = (name: string | null | undefined) => (name === null ? '*' : (name ?? ''))
  return (user, clientId) => {
    const limit = limits[`${text(user)}/${text(clientId)}`]
    return new Map(limit === undefined ? [] : [[key, limit]])
  }
}

/** Returns the client's throttle time, in ms, after it produces `bytes` in one request. */
function produce(held: ClientQuotas, client: string, bytes: number, nowMs = 0) {
  const [user = '', clientId = ''] = client.split('/')
  return held.usageOf(user, clientId, nowMs)?.recordTransferredBytes('produce', bytes, nowMs)
}

test('tracks no usage when no quotas are configured', () => {
  const held = new ClientQuotas(windowSeconds)
  expect(held.usageOf('u', 'c', 0)).toBeUndefined()
  held.update(quotas({ 'u/c': 1 }))
  expect(held.usageOf('u', 'c', 0)).toBeDefined()
  held.update(undefined)
  expect(held.usageOf('u', 'c', 0)).toBeUndefined()
})

test('a quota for a user’s alias applies unless the user name has an equally specific one', () => {
  const throttleMs = (limits: Readonly<Record<string, number>>) => {
    const held = new ClientQuotas(windowSeconds)
    held.update(quotas(limits))
    held.usageOf('u', 'c', 0)
    return held
      .usageOf('u', 'c', 0, 'alias')
      ?.recordTransferredBytes('produce', windowSeconds + 2, 0)
  }
  expect(throttleMs({ 'alias/': 1, '*/': 100 })).toBe(2_000)
  expect(throttleMs({ 'alias/c': 1, 'u/': 100 })).toBe(2_000)
  expect(throttleMs({ 'alias/': 1, 'u/': 100 })).toBe(0)
})

test('applies the most specific quota, with user quotas before client id quotas', () => {
  const byPrecedence = ['u/c', 'u/*', 'u/', '*/c', '*/*', '*/', '/c', '/*']
  for (let first = 0; first < byPrecedence.length; first++) {
    const limits = byPrecedence.slice(first).map((entity, index) => [entity, index + 1] as const)
    const held = new ClientQuotas(windowSeconds)
    held.update(quotas(Object.fromEntries(limits)))
    // The quota with the highest precedence allows 1 byte per second.
    expect(produce(held, 'u/c', windowSeconds), byPrecedence[first]).toBe(0)
    expect(produce(held, 'u/c', 2), byPrecedence[first]).toBe(2_000)
  }
})

test.each([
  ['*/*', ['u/d', 'v/c']],
  ['*/', ['v/c', 'v/d']],
  ['/*', ['u/d', 'v/d']],
])(
  'the default quota %s applies to each entity separately, not to all together',
  (entity, others) => {
    const held = new ClientQuotas(windowSeconds)
    held.update(quotas({ [entity]: 100 }))
    expect(produce(held, 'u/c', 1_100)).toBe(1_000)
    for (const other of others) expect(produce(held, other, 1)).toBe(0)
  },
)

test('a user’s clients share the user quota, and a client id’s users share its quota', () => {
  const held = new ClientQuotas(windowSeconds)
  held.update(quotas({ 'u/': 100, '/c': 100 }))
  expect(produce(held, 'u/c', 1_100)).toBe(1_000)
  expect(produce(held, 'u/d', 0)).toBe(1_000)
  expect(produce(held, 'v/c', 1_200)).toBe(2_000)
  expect(produce(held, 'w/c', 0)).toBe(2_000)
})

test('a changed quota applies from the next request, and excess usage carries over', () => {
  const held = new ClientQuotas(windowSeconds)
  held.update(quotas({ '/c': 100 }))
  expect(produce(held, 'u/c', 1_500)).toBe(5_000)
  held.update(quotas({ '/c': 1_000 }))
  expect(produce(held, 'u/c', 0)).toBe(500)
  held.update(quotas({ '/d': 1 }))
  expect(produce(held, 'u/c', 1_000_000)).toBe(0)
})

test('caps each throttle time at one quota window, but carries over the excess usage', () => {
  const held = new ClientQuotas(windowSeconds)
  held.update(quotas({ '/c': 100 }))
  expect(produce(held, 'u/c', 1_000_000)).toBe(10_000)
  expect(produce(held, 'u/c', 0, 10_000)).toBe(10_000)
})

test('many consumers that share a rate limit together exceed it only slightly', () => {
  const held = new ClientQuotas(windowSeconds)
  held.setTotalRates({ produced: undefined, fetched: 1_000 }, 0)
  const batchBytes = 100
  const seconds = 100
  // The time of each consumer's next fetch. Every consumer has an unlimited backlog to read.
  const nextMs = Array.from({ length: 20 }, () => 0)
  let bytes = 0
  for (let nowMs = 0; nowMs < seconds * 1_000; nowMs = Math.min(...nextMs)) {
    const asking = nextMs.indexOf(Math.min(...nextMs))
    const account = held.usageOf('u', `consumer-${asking}`, nowMs)
    const answerBytes = Math.max(batchBytes, account?.maxFetchBytes(nowMs) ?? 0)
    bytes += answerBytes
    nextMs[asking] =
      nowMs + Math.max(1, account?.recordTransferredBytes('fetch', answerBytes, nowMs) ?? 0)
  }
  expect(bytes).toBeGreaterThan(1_000 * seconds)
  expect(bytes).toBeLessThan(1_000 * (seconds + windowSeconds) * 1.5)
})

test('counts each request toward the matching quota: bytes in, bytes out or request time', () => {
  const held = new ClientQuotas(windowSeconds)
  held.update(quotas({ '/c': 100 }, 'consumer_byte_rate'))
  const consumer = held.usageOf('u', 'c', 0)
  expect(consumer?.maxFetchBytes(0)).toBe(1_000)
  expect(consumer?.recordTransferredBytes('produce', 1_000_000, 0)).toBe(0)
  expect(consumer?.recordTransferredBytes('fetch', 1_100, 0)).toBe(1_000)
  expect(consumer?.recordTransferredBytes('other', 0, 0)).toBe(0)
  held.update(quotas({ '/c': 5 }, 'request_percentage'))
  const worker = held.usageOf('u', 'c', 0)
  expect(worker?.maxFetchBytes(0)).toBe(Infinity)
  // 5% of the 10 s window is 500 ms. The 100 ms beyond that cause a throttle time of 2 s.
  worker?.recordRequestTime(600, 0)
  expect(worker?.recordTransferredBytes('other', 0, 0)).toBe(2_000)
  expect(worker?.recordTransferredBytes('fetch', 1_000_000, 500)).toBe(1_500)
})

test('a flood of client ids uses bounded memory, and resets no other client’s throttle', () => {
  const held = new ClientQuotas(windowSeconds)
  held.update(quotas({ '/c': 100, '/*': 100 }))
  produce(held, 'u/c', 1_500)
  for (let i = 0; i < maxTracked; i++) produce(held, `u/made-up-${i}`, 0)
  expect(held.size).toBeLessThanOrEqual(maxTracked)
  expect(produce(held, 'u/c', 0)).toBe(5_000)
  for (let i = 0; i < 3 * maxTracked; i++) produce(held, `u/busy-${i}`, 1)
  expect(held.size).toBeLessThanOrEqual(2 * maxTracked)
})
