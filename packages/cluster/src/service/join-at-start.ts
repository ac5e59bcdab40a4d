// Starts the broker of an instance that has defined a queue and not used it yet. A deploy would
// otherwise replace the instances that have the jobs by instances that store nothing. Scripts and
// builds get the same variables and definitions, so only a server counts as an instance
// (docs/internals/design/scaling.md#joining-at-the-start).

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Server } from 'node:net'
import { isMainThread } from 'node:worker_threads'
import { backgroundClock } from '@klamm/base/clock'
import { platformMarks } from '@klamm/node/config/platform-marks'
import type { Variables } from '@klamm/node/settings/broker-environment'
import { startDefaultBroker } from './default-client.ts'
import { isInTestRunner, keepUnusedBroker, processDefaults } from './process-defaults.ts'

/** The second is for a worker of `node:cluster` that already listens, which Node does not list. */
const serverEvents = ['tracing:net.server.listen:asyncEnd', 'net.server.socket']

/** When a process that is no server logs that it has not joined, in ms. */
const warnAfterMs = 10_000

let isWatching = false

/** Call this when a queue is defined without a client. It does not keep the process running. */
export function joinAtStart(): void {
  if (isWatching || !isMainThread || isInTestRunner() || 'Deno' in globalThis) return
  isWatching = true
  let isServer = process.getActiveResourcesInfo?.().includes('TCPServerWrap') === true
  // Not at once: the rest of the program may load the variables, or call `startBroker`.
  const onServer = (event: unknown): void => {
    backgroundClock.setTimer(0, () => {
      // A search for a free port has closed its server by now.
      if ((event as { server?: Server }).server?.listening === false) return
      for (const name of serverEvents) unsubscribe(name, onServer)
      isServer = true
      join()
    })
  }
  if (isServer) backgroundClock.setTimer(0, join)
  else for (const name of serverEvents) subscribe(name, onServer)
  backgroundClock.setTimer(warnAfterMs, () => {
    if (isServer) join()
    else if (lacksBroker()) void warnOfNotJoining()
  })
}

async function warnOfNotJoining(): Promise<void> {
  // The primary of `node:cluster` leaves serving, and so joining, to its workers.
  const { default: cluster } = await import('node:cluster')
  if (Object.keys(cluster.workers ?? {}).length > 0) return
  await warn(
    'this process has not joined its cluster, because it has neither used a queue nor listened ' +
      'on a port. If it is an instance of the service, a deploy can LOSE ALL JOBS: call ' +
      'defaultBroker() at its start',
  )
}

/** Whether the variables are those of a lasting instance that stores the jobs of a cluster. */
function describesInstance(env: Variables): boolean {
  const has = (name: string): boolean =>
    Boolean(env[`KLAMM_BROKER_${name}`] || env[`KLAMM_BROKER_${name}_FILE`])
  // A build may listen, to render pages.
  const isBuild = env.NEXT_PHASE === 'phase-production-build' || env.npm_lifecycle_event === 'build'
  if (isBuild || platformMarks(env).oneOff) return false
  return (has('JOIN') || has('VOTERS')) && (has('DATA_DIRECTORY') || has('DATA'))
}

function lacksBroker(): boolean {
  return !processDefaults().hasStarted && describesInstance(process.env)
}

function join(): void {
  if (!lacksBroker()) return
  // Not fatal, because a later `startBroker` may have the missing options.
  keepUnusedBroker(startDefaultBroker({ isUnused: true })).catch((error: Error) =>
    warn(`this instance could not join its cluster at its start: ${error.message}`),
  )
}

async function warn(message: string): Promise<void> {
  const { defaultLog } = await import('./default-log.ts')
  defaultLog().warn(message)
}
