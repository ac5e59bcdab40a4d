// All that Klamm infers about a program without `defaults`. It only produces events for the state
// machine, and is frozen: a program that needs anything else declares it.

import type { Event } from '../core/events.ts'
import { isBuild, watchServers } from './servers.ts'
import { type SignalSource, watchSignals } from './signals.ts'

interface Detection {
  /** Tells signals apart by their times, and by the number of their listeners. */
  watchSignals(source: SignalSource, send: (event: Event) => void): Disposable
  /** Takes a process for an instance if it listens on a port and is no build. May send again. */
  watchServers(send: (event: Event & { kind: 'start' }) => void): void
  /** Whether a process that has not joined needs no warning. */
  isBuild(): boolean
}

export const detection: Detection = { watchSignals, watchServers, isBuild }
