// Logs that an instance has defined a queue and has not started its broker. A deploy would replace
// the instances that have the jobs by instances that store nothing.

import { isMainThread } from 'node:worker_threads'
import { backgroundClock } from '@klamm/base/clock'
import { platformMarks } from '@klamm/node/config/platform-marks'
import type { Variables } from '@klamm/node/settings/broker-environment'
import { isInTestRunner, processDefaults } from './process-defaults.ts'

/** In ms. It is repeated, because one line would be lost among those of the start. */
const warnMs = { first: 10_000, repeat: 60_000 }

let isWatching = false

/** Call this when a queue is defined without a client. It does not keep the process running. */
export function warnUnlessJoined(): void {
  if (isWatching || !isMainThread || isInTestRunner() || 'Deno' in globalThis) return
  isWatching = true
  backgroundClock.setTimer(warnMs.first, check)
}

async function check(): Promise<void> {
  if (processDefaults().hasStarted || !describesInstance(process.env)) return
  // The primary of `node:cluster` leaves serving, and so joining, to its workers.
  const { default: cluster } = await import('node:cluster')
  if (Object.keys(cluster.workers ?? {}).length > 0) return
  const { defaultLog } = await import('./default-log.ts')
  // As an error, so that no log level but `silent` hides it.
  defaultLog().error(
    'this process has not joined its cluster, because it has neither used a queue nor started ' +
      'its broker. If it is an instance of the service, a deploy can LOSE ALL JOBS: call ' +
      'defaultBroker() at its start',
  )
  backgroundClock.setTimer(warnMs.repeat, check)
}

/** Whether the variables are those of a lasting instance that stores the jobs of a cluster. */
function describesInstance(env: Variables): boolean {
  const has = (name: string): boolean =>
    Boolean(env[`KLAMM_BROKER_${name}`] || env[`KLAMM_BROKER_${name}_FILE`])
  const isBuild = env.NEXT_PHASE === 'phase-production-build' || env.npm_lifecycle_event === 'build'
  if (isBuild || platformMarks(env).oneOff) return false
  return (has('JOIN') || has('VOTERS')) && (has('DATA_DIRECTORY') || has('DATA'))
}
