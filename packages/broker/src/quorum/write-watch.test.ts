// When a write is considered hung. `WriteWatch` counts its periodic checks, not elapsed time.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { WriteWatch } from './write-watch.ts'

/** A clock whose next timer fires when the test calls `fire`, regardless of its delay. */
class SteppedClock extends TestClock {
  readonly timers: (() => void)[] = []

  override setTimer(_delayMs: number, run: () => void) {
    this.timers.push(run)
    return {
      cancel: () => {
        const at = this.timers.indexOf(run)
        if (at >= 0) this.timers.splice(at, 1)
      },
    }
  }

  fire(): void {
    this.timers.shift()?.()
  }
}

function watching() {
  const clock = new SteppedClock()
  const seen: string[] = []
  const watch = new WriteWatch({
    clock,
    slowAfterMs: 2_000,
    onSlow: () => seen.push('slow'),
    hungAfterMs: 4_000,
    onHung: () => seen.push('hung'),
  })
  return { clock, seen, watch }
}

test('reports an unfinished write as slow, then as hung, and then stops checking', () => {
  const { clock, seen, watch } = watching()
  watch.began()
  clock.fire()
  expect(seen).toEqual([])
  clock.fire()
  clock.fire()
  expect(seen).toEqual(['slow'])
  clock.fire()
  expect(seen).toEqual(['slow', 'hung'])
  expect(clock.timers).toEqual([])
  watch.began()
  expect(clock.timers).toEqual([])
})

test('does not mistake a process that was paused for an hour for a hung disk', () => {
  const { clock, seen, watch } = watching()
  watch.began()
  clock.advance(3_600_000)
  clock.fire()
  expect(seen).toEqual([])
  watch.ended()
  clock.fire()
  expect([seen, clock.timers]).toEqual([[], []])
})

test('reports nothing as long as writes keep completing', () => {
  const { clock, seen, watch } = watching()
  watch.began()
  for (let i = 0; i < 20; i++) {
    watch.began()
    clock.fire()
    watch.ended()
  }
  expect(seen).toEqual([])
  expect(clock.timers).toHaveLength(1)
})

test('does not count earlier checks against a write that starts after an idle period', () => {
  const { clock, seen, watch } = watching()
  watch.began()
  clock.fire()
  watch.ended()
  watch.began()
  clock.fire()
  expect(seen).toEqual([])
  clock.fire()
  expect(seen).toEqual(['slow'])
})
