// Which ticks of a schedule that runs every ten minutes are enqueued when its leader is late.

import { seededTest } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { type DueTick, decideTick, maxMissedTicks, resumedTick } from './cron-ticks.ts'

const intervalMs = 600_000
const tickAfter = (ms: number): number => (Math.floor(ms / intervalMs) + 1) * intervalMs

/**
 * Returns the ticks, starting at tick 0, that are enqueued at `wallMs`, and the next pending tick.
 */
function catchUp(policy: DueTick['policy'], wallMs: number) {
  const enqueued: number[] = []
  let tick: DueTick | undefined = { tickMs: 0, policy, missedCount: 0 }
  while (tick !== undefined && tick.tickMs <= wallMs) {
    const decision = decideTick(tick, wallMs, tickAfter)
    if (decision.isEnqueued) enqueued.push(tick.tickMs / intervalMs)
    tick = decision.next
  }
  return { enqueued, pending: tick && tick.tickMs / intervalMs, missedCount: tick?.missedCount }
}

test.each([
  ['skip', 60_000, [0], 1],
  ['skip', 60_001, [], 1],
  ['once', 60_001, [0], 1],
  ['skip', 2.5 * intervalMs, [], 3],
  ['once', 2.5 * intervalMs, [0], 3],
  ['all', 2.5 * intervalMs, [0, 1, 2], 3],
] as const)(
  'with policy %s, a leader that is %i ms late enqueues ticks %j',
  (policy, wallMs, enqueued, pending) => {
    expect(catchUp(policy, wallMs)).toEqual({ enqueued, pending, missedCount: 0 })
  },
)

test('the policy "all" enqueues at most maxMissedTicks ticks', () => {
  const { enqueued, pending } = catchUp('all', 5_000 * intervalMs)
  expect([enqueued.length, pending]).toEqual([maxMissedTicks, 5_001])
})

test('the last tick of a schedule is enqueued', () => {
  const decision = decideTick({ tickMs: 0, policy: 'once', missedCount: 0 }, 5, () => undefined)
  expect(decision).toEqual({ isEnqueued: true, next: undefined })
})

seededTest(
  'no tick is enqueued twice while the clock jumps back and forth by hours',
  30,
  random => {
    const policy = random.pick(['skip', 'once', 'all'] as const)
    const enqueued: number[] = []
    let tick: DueTick = { tickMs: 100 * intervalMs, policy, missedCount: 0 }
    let [writtenMs, offsetMs] = [tick.tickMs, 0]
    for (let realMs = tick.tickMs; realMs < 400 * intervalMs; realMs += intervalMs / 10) {
      if (random.chance(0.02)) offsetMs = random.pick([0, random.below(17 * intervalMs)])
      const wallMs = realMs + offsetMs
      const resumed = resumedTick(tick, writtenMs, wallMs, tickAfter)
      if (resumed !== undefined) [tick, writtenMs] = [{ ...resumed, policy }, wallMs]
      while (tick.tickMs <= wallMs) {
        const { isEnqueued, next } = decideTick(tick, wallMs, tickAfter)
        if (isEnqueued) enqueued.push(tick.tickMs)
        tick = next!
        writtenMs = wallMs
      }
    }
    expect(enqueued.length).toBeGreaterThan(150)
    expect(new Set(enqueued).size).toBe(enqueued.length)
  },
)
