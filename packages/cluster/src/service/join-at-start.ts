// Starts the broker of an instance that has defined a queue and not used it yet. A deploy would
// otherwise replace the instances that have the jobs by instances that store nothing.

import { isMainThread } from 'node:worker_threads'
import { backgroundClock } from '@klamm/base/clock'
import { platformMarks } from '@klamm/node/config/platform-marks'
import type { Variables } from '@klamm/node/settings/broker-environment'
import { startDefaultBroker } from './default-client.ts'
import { detection } from './legacy/detection.ts'
import {
  declareForProcess,
  isInTestRunner,
  keepUnusedBroker,
  processDefaults,
} from './process-defaults.ts'
import { type Declared, serviceSettings } from './service-settings.ts'

/** When a process logs that it has not joined, in ms. */
const warnAfterMs = 10_000

let isWatching = false

/** Call this when a queue is defined without a client. It does not keep the process running. */
export function joinAtStart(defaults?: Declared['defaults']): void {
  declareForProcess({ ofDefinition: defaults })
  if (isWatching || !isMainThread || isInTestRunner() || 'Deno' in globalThis) return
  isWatching = true
  detection.watchServers(start => {
    // Not fatal, because a later `startBroker` may have the missing options.
    join(start).catch((error: Error) =>
      warn(`this instance could not join its cluster at its start: ${error.message}`),
    )
  })
  backgroundClock.setTimer(warnAfterMs, () => {
    if (lacksBroker() && !detection.isBuild()) void warnOfNotJoining()
  })
}

async function warnOfNotJoining(): Promise<void> {
  // The primary of `node:cluster` leaves serving, and so joining, to its workers.
  const { default: cluster } = await import('node:cluster')
  if (Object.keys(cluster.workers ?? {}).length > 0) return
  await warn(
    'this process has not joined its cluster, because it has neither used a queue nor started ' +
      'its broker. If it is an instance of the service, a deploy can LOSE ALL JOBS: call ' +
      'defaultBroker() at its start',
  )
}

/** Whether the variables are those of a lasting instance that stores the jobs of a cluster. */
function describesInstance(env: Variables): boolean {
  const has = (name: string): boolean =>
    Boolean(env[`KLAMM_BROKER_${name}`] || env[`KLAMM_BROKER_${name}_FILE`])
  if (platformMarks(env).oneOff) return false
  return (has('JOIN') || has('VOTERS')) && (has('DATA_DIRECTORY') || has('DATA'))
}

function lacksBroker(): boolean {
  return !processDefaults().hasStarted && describesInstance(process.env)
}

async function join(start: { readonly isUnused: boolean }): Promise<void> {
  const { declared = {} } = processDefaults()
  if (lacksBroker() && serviceSettings(declared, process.env).infersLifecycle)
    await keepUnusedBroker(startDefaultBroker(start))
}

async function warn(message: string): Promise<void> {
  const { defaultLog } = await import('./default-log.ts')
  defaultLog().warn(message)
}
