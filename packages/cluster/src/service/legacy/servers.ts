// Infers that a process is an instance of a service. Scripts and builds get the same variables and
// definitions, so only a server counts (docs/internals/design/scaling.md#joining-at-the-start).

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Server } from 'node:net'
import { backgroundClock } from '@klamm/base/clock'
import type { Event } from '../core/events.ts'

/** The second is for a worker of `node:cluster` that already listens, which Node does not list. */
const serverEvents = ['tracing:net.server.listen:asyncEnd', 'net.server.socket']

/** When the event is repeated, for a server that has loaded its variables late, in ms. */
const repeatAfterMs = 10_000

export function watchServers(send: (event: Event & { kind: 'start' }) => void): void {
  let isServer = process.getActiveResourcesInfo?.().includes('TCPServerWrap') === true
  const report = (): void => {
    if (isServer && !isBuild()) send({ kind: 'start', isUnused: true })
  }
  // Not at once: the rest of the program may load the variables, or call `startBroker`.
  const onServer = (event: unknown): void => {
    backgroundClock.setTimer(0, () => {
      // A search for a free port has closed its server by now.
      if ((event as { server?: Server }).server?.listening === false) return
      for (const name of serverEvents) unsubscribe(name, onServer)
      isServer = true
      report()
    })
  }
  if (isServer) backgroundClock.setTimer(0, report)
  else for (const name of serverEvents) subscribe(name, onServer)
  backgroundClock.setTimer(repeatAfterMs, report)
}

/** A build may listen, to render pages. */
export function isBuild(): boolean {
  const { NEXT_PHASE, npm_lifecycle_event } = process.env
  return NEXT_PHASE === 'phase-production-build' || npm_lifecycle_event === 'build'
}
