// Stops the broker in a thread when its application exits without closing it: by `process.exit`, an
// uncaught error or an unhandled rejection. All three emit `exit`, after which the application's
// event loop never runs again. The broker's does, for as long as a listener blocks
// (docs/internals/design/scaling.md#stopping-a-broker).

import { nodeClock } from '@klamm/base/node'

/** Shared memory with one of `exitStates`. Only the broker's thread writes it. */
export type ExitState = Int32Array

export const exitStates = {
  /** The thread does not listen yet, or its broker has stopped or failed. */
  idle: 0,
  running: 1,
  /** It has stopped with data that the other brokers or its backup lack. */
  leftBehind: 2,
} as const

/** In ms. The application answers no request meanwhile, so it should be replaced soon. */
export const exitLimitsMs = { handOver: 3_000, total: 5_000 }

export interface ExitingThread {
  readonly state: ExitState
  readonly requestStop: () => void
  /** Called if the broker has left data behind, or has not stopped in time. */
  readonly onUnfinished: () => void
}

const threads = new Set<ExitingThread>()

export function newExitState(): ExitState {
  return new Int32Array(new SharedArrayBuffer(4))
}

export function setExitState(state: ExitState, name: keyof typeof exitStates): void {
  Atomics.store(state, 0, exitStates[name])
  Atomics.notify(state, 0)
}

/** Returns the function that undoes it. */
export function stopAtExit(thread: ExitingThread): () => void {
  // It must precede the listener of `SafeWorker`, which suspends the disk writes of all threads.
  if (threads.size === 0) process.prependListener('exit', stopThreads)
  threads.add(thread)
  return () => {
    threads.delete(thread)
    if (threads.size === 0) skipStopAtExit()
  }
}

/** For an exit that must not wait. */
export function skipStopAtExit(): void {
  threads.clear()
  process.off('exit', stopThreads)
}

/** Blocks until the brokers have stopped, within the limit. */
function stopThreads(): void {
  const running = [...threads].filter(({ state }) => Atomics.load(state, 0) === exitStates.running)
  // Libraries also emit `exit` themselves, and the limit applies once.
  skipStopAtExit()
  for (const { requestStop } of running) requestStop()
  const endMs = nodeClock.monotonicMs() + exitLimitsMs.total
  for (const { state, onUnfinished } of running) {
    Atomics.wait(state, 0, exitStates.running, Math.max(0, endMs - nodeClock.monotonicMs()))
    if (Atomics.load(state, 0) !== exitStates.idle) onUnfinished()
  }
}
