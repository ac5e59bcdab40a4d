// Tests a simulated node's clocks, crashes and freezes.

import { expect, test } from 'vitest'
import { wallStartMs } from './clock.ts'
import { SimWorld } from './world.ts'

test('both clocks follow virtual time, the wall clock with an offset of its own', async () => {
  const world = new SimWorld({ seed: 1 })
  const node = world.node('a')
  const { clock } = node.start()
  await world.scheduler.runFor(1_500)
  expect([clock.monotonicMs(), clock.wallMs()]).toEqual([1_500, wallStartMs + 1_500])
  node.setWallOffset(-3_600_000)
  expect([clock.monotonicMs(), clock.wallMs()]).toEqual([1_500, wallStartMs - 3_598_500])
})

test('the timers of a killed process never fire, but those of the restarted process do', async () => {
  const world = new SimWorld({ seed: 1 })
  const node = world.node('a')
  const seen: string[] = []
  const sleepLoop = async (name: string): Promise<void> => {
    const { clock } = node.start()
    for (;;) {
      await clock.sleep(10)
      seen.push(name)
    }
  }
  void sleepLoop('first')
  await world.scheduler.runFor(25)
  node.crash()
  expect(node.isUp).toBe(false)
  void sleepLoop('second')
  await world.scheduler.runFor(15)
  expect(seen).toEqual(['first', 'first', 'second'])
  expect(node.incarnation).toBe(2)
})

test('when a freeze ends, all overdue timers fire immediately and in order', async () => {
  const world = new SimWorld({ seed: 1 })
  const node = world.node('a')
  const { clock } = node.start()
  const seen: string[] = []
  const note = (name: string): void => void seen.push(`${name} at ${clock.monotonicMs()}`)
  clock.setTimer(30, () => note('c'))
  clock.setTimer(10, () => note('a'))
  const cancelled = clock.setTimer(20, () => note('never'))
  clock.setTimer(10, () => {
    note('b')
    cancelled.cancel()
  })
  // This timer is due exactly when the freeze ends, and must fire after the overdue ones.
  clock.setTimer(105, () => note('d'))
  clock.setTimer(120, () => note('e'))
  await world.scheduler.runFor(5)
  node.freeze(100)
  await world.scheduler.runFor(200)
  expect(seen).toEqual(['a at 105', 'b at 105', 'c at 105', 'd at 105', 'e at 120'])
})

test('waking a frozen node early fires its overdue timers in order, each only once', async () => {
  const world = new SimWorld({ seed: 1 })
  const node = world.node('a')
  const { clock } = node.start()
  const seen: string[] = []
  for (const delayMs of [10, 20, 70]) {
    clock.setTimer(delayMs, () => seen.push(`${delayMs} at ${clock.monotonicMs()}`))
  }
  node.freeze(100)
  await world.scheduler.runFor(50)
  node.wake()
  await world.scheduler.runFor(100)
  expect(seen).toEqual(['10 at 50', '20 at 50', '70 at 70'])
})

test('a node that is killed while frozen never fires its timers', async () => {
  const world = new SimWorld({ seed: 1 })
  const node = world.node('a')
  const { clock } = node.start()
  const seen: string[] = []
  clock.setTimer(10, () => seen.push('fired'))
  node.freeze(100)
  await world.scheduler.runFor(50)
  node.crash()
  await world.scheduler.runFor(100)
  expect(seen).toEqual([])
})

test('a machine runs only one process at a time', () => {
  const world = new SimWorld({ seed: 1 })
  const node = world.node('a')
  node.start()
  expect(() => node.start()).toThrow('already up')
  node.stop()
  node.start()
})

test('the trace includes a node’s log messages at or above the log level', () => {
  const world = new SimWorld({ seed: 1, trace: { keepLines: 10 } })
  const { log } = world.node('a').start()
  log.debug('not interesting')
  log.child({ topic: 'orders' }).warn('offset out of range', {
    offset: 5n,
    error: new TypeError('odd'),
    key: Uint8Array.of(1, 255),
  })
  expect(world.trace.lines().at(-1)).toBe(
    '0.000 a warn offset out of range {"topic":"orders","offset":"5","error":"TypeError: odd","key":"01ff"}',
  )
  expect(world.trace.eventCount).toBe(2)
})

test('random numbers of one node do not depend on the other nodes', () => {
  const alone = new SimWorld({ seed: 1 })
  const crowd = new SimWorld({ seed: 1 })
  crowd.node('b').start().random.u32()
  expect(crowd.node('a').start().random.u32()).toBe(alone.node('a').start().random.u32())
  expect(alone.random('faults').u32()).not.toBe(alone.random('workload').u32())
})

test('the clock advances before a timer fires, even if its delay is lost to rounding', async () => {
  const world = new SimWorld({ seed: 1 })
  const { clock } = world.node('machine').start()
  await world.scheduler.runFor(10_000.123)
  const before = clock.monotonicMs()
  let after = before
  clock.setTimer(1e-13, () => {
    after = clock.monotonicMs()
  })
  await world.scheduler.runFor(1)
  expect(after).toBeGreaterThan(before)
})
