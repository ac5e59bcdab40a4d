// Helpers that run pending asynchronous work without advancing the test clock.

import type { TestClock } from '@klamm/base/testing'

/** Waits one event loop iteration, so that all pending promise callbacks have run. */
export function settled(): Promise<void> {
  return new Promise(resolve => setImmediate(resolve))
}

/** Runs several event loop iterations, so that data can travel back and forth between streams. */
export async function turns(clock: TestClock, count = 12): Promise<void> {
  for (let i = 0; i < count; i++) {
    clock.advance(0)
    await settled()
  }
}
