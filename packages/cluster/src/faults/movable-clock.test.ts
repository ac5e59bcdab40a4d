import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { MovableClock } from './movable-clock.ts'

async function passing(real: TestClock, advance: Promise<void>): Promise<void> {
  let isOver = false
  const over = advance.finally(() => {
    isOver = true
  })
  while (!isOver) {
    real.advance(0)
    await new Promise(resolve => setImmediate(resolve))
  }
  await over
}

test('due timers fire once and in order, unless an earlier timer cancels them', async () => {
  const real = new TestClock()
  const clock = new MovableClock(real)
  const log: string[] = []
  const note = (what: string) => log.push(`${what} at ${clock.monotonicMs()}`)
  const tick = (): void => {
    note('tick')
    timeout.cancel()
    clock.setTimer(400, tick)
  }
  clock.setTimer(400, tick)
  clock.setTimer(1_000, () => note('once'))
  const timeout = clock.setTimer(700, () => note('time-out'))
  const wallMs = clock.wallMs()
  await passing(real, clock.advance('2s'))
  expect(log).toEqual(['tick at 2000', 'once at 2000'])
  expect(clock.wallMs() - wallMs).toBe(2_000)
  // After the jump, the clock keeps advancing with real time.
  real.advance(399)
  expect(log).toHaveLength(2)
  real.advance(1)
  expect(log.at(-1)).toBe('tick at 2400')
})

test('advance() rejects an invalid duration', async () => {
  const clock = new MovableClock(new TestClock())
  for (const duration of ['soon', '', -1, Number.NaN, Number.POSITIVE_INFINITY]) {
    await expect(clock.advance(duration)).rejects.toMatchObject({ name: 'ConfigError' })
  }
})
