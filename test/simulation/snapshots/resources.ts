// Counts the timers and listening sockets that one piece of work holds, in a process where other
// tests have theirs.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { Listener, Timer } from '@klamm/base/env'
import { nodeClock, SocketNetwork } from '@klamm/base/node'
import { method, together } from '../mutations/patching.ts'

export interface Resources {
  /** The delay of each pending timer, in ms. */
  readonly timers: Map<Timer, number>
  readonly listeners: Set<Listener>
}

/** Releases afterwards what `work` has left. */
export async function withResources(work: (held: Resources) => Promise<void>): Promise<void> {
  const held: Resources = { timers: new Map(), listeners: new Set() }
  const context = new AsyncLocalStorage<true>()
  const undo = together(
    method(nodeClock, 'setTimer', setTimer => (delayMs, run) => {
      if (context.getStore() === undefined) return setTimer(delayMs, run)
      const timer = setTimer(delayMs, () => {
        held.timers.delete(timer)
        run()
      })
      held.timers.set(timer, delayMs)
      return {
        cancel() {
          held.timers.delete(timer)
          timer.cancel()
        },
      }
    }),
    method(SocketNetwork.prototype, 'listen', listen => {
      return async function (address, onStream) {
        const listener = await listen.call(this, address, onStream)
        if (context.getStore() === undefined) return listener
        held.listeners.add(listener)
        const close = () => listener.close().finally(() => held.listeners.delete(listener))
        return { address: listener.address, close }
      }
    }),
  )
  try {
    await context.run(true, () => work(held))
  } finally {
    undo()
    context.disable()
    for (const timer of held.timers.keys()) timer.cancel()
    await Promise.all([...held.listeners].map(listener => listener.close()))
  }
}
