// Without standby replicas and with a slow copy, the old instances cannot hand over in time. They
// must say so with their exit code, and their disks must bring everything back.

import type { Platform } from '../platform.ts'

export async function slowHandOver(platform: Platform): Promise<void> {
  platform.env = {
    KLAMM_BROKER_CONFIG_KLAMM_AUTOPILOT_DEPLOY_WINDOW_MS: '0',
    KLAMM_BROKER_CONFIG_KLAMM_AUTOPILOT_COPY_BYTES_PER_SECOND: '65536',
  }
  const blue = await platform.found(3)
  await platform.add(3)
  await platform.stop(blue, 1)
  platform.env = {}
  await platform.start(blue)
}
