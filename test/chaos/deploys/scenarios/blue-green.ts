// All new instances start with empty disks. Once they are ready, all old ones stop together.

import type { Platform } from '../platform.ts'

export async function blueGreen(platform: Platform, from: number, to: number): Promise<void> {
  const blue = await platform.found(from)
  await platform.add(to)
  await platform.remove(blue)
}
