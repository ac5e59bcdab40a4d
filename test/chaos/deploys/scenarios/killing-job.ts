// A job or event kills each instance that runs it. Disks do not last, and replacements come late.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Death } from '../killing-job.ts'
import type { Platform } from '../platform.ts'

export async function killingJob(
  platform: Platform,
  death: Death,
  killer: 'job' | 'event' = 'job',
): Promise<void> {
  platform.env = { KILLER: killer, NODE_OPTIONS: '--max-old-space-size=400' }
  await platform.found(3)
  await platform.runKillingJob(death, () => sleep(20_000))
}
