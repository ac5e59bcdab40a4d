// The deploys by name. Each founds a service, and leaves it running for the check of its jobs.

import type { Platform } from './platform.ts'
import { badBuild } from './scenarios/bad-build.ts'
import { blueGreen } from './scenarios/blue-green.ts'
import { copiedBackup, copies } from './scenarios/copies.ts'
import { killingJob } from './scenarios/killing-job.ts'
import { lostDisks } from './scenarios/lost-disks.ts'
import { previews } from './scenarios/previews.ts'
import { rollback } from './scenarios/rollback.ts'
import { rolling } from './scenarios/rolling.ts'
import { singleInstance } from './scenarios/single-instance.ts'
import { slowHandOver } from './scenarios/slow-hand-over.ts'
import { stopAll } from './scenarios/stop-all.ts'
import { twoBuilds } from './scenarios/two-builds.ts'

export const scenarios: Readonly<Record<string, (platform: Platform) => Promise<void>>> = {
  rolling: platform => rolling(platform, 3),
  'blue-green-1': platform => blueGreen(platform, 1, 1),
  'blue-green-3': platform => blueGreen(platform, 3, 3),
  'blue-green-5': platform => blueGreen(platform, 5, 5),
  rollback,
  'job-rejects': platform => killingJob(platform, 'rejection'),
  'job-out-of-memory': platform => killingJob(platform, 'memory'),
  'event-rejects': platform => killingJob(platform, 'rejection', 'event'),
  'two-builds': twoBuilds,
  'stop-all': platform => stopAll(platform, 3),
  'lost-disks': lostDisks,
  'single-instance': singleInstance,
  'bad-build-1': platform => badBuild(platform, 1),
  'bad-build-3': platform => badBuild(platform, 3),
  previews,
  copies,
  'copied-backup': copiedBackup,
  'slow-hand-over': slowHandOver,
}
