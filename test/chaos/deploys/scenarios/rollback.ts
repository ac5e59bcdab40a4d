// A deploy has replaced one of three instances, and started another, when it is rolled back.

import type { Platform } from '../platform.ts'

export async function rollback(platform: Platform): Promise<void> {
  const old = await platform.found(3)
  const fresh = await platform.add(2)
  await platform.remove(old.slice(0, 1))
  await platform.add(1)
  await platform.remove(fresh)
}
