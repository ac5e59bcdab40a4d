// The tasks of the test of WorkerThread.

import { nodeClock } from '@klamm/base/node'

export function echo(value: unknown): unknown {
  return value
}

/** Waits for the first flag, and sets the second after the reply has been sent. */
export function signalAfterReply(flags: Int32Array): void {
  Atomics.wait(flags, 0, 0)
  nodeClock.setTimer(20, () => {
    Atomics.store(flags, 1, 1)
    Atomics.notify(flags, 1)
  })
}
