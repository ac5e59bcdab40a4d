// One new instance at a time starts with an empty disk, and then an old one stops. As in
// Kubernetes, the next one starts while the old one is still stopping.

import type { Platform } from '../platform.ts'

export async function rolling(platform: Platform, count: number): Promise<void> {
  let stopping = Promise.resolve()
  for (const old of await platform.found(count)) {
    await Promise.all([stopping, platform.add(1)])
    stopping = platform.remove([old])
  }
  await stopping
}
