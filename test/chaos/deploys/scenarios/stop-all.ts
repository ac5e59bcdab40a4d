// All instances stop together, and start again on their disks.

import type { Platform } from '../platform.ts'

export async function stopAll(platform: Platform, count: number): Promise<void> {
  const instances = await platform.found(count)
  await platform.stop(instances)
  await platform.start(instances)
}
