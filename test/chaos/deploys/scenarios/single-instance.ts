// One instance whose disk does not last hands over through its backup. The first deploy overlaps.
// The second is cancelled when its instance is ready, so the one before must serve again.

import { folderUrl } from '../../../integration/backup/folder-url.ts'
import type { Platform } from '../platform.ts'

export function useSingleInstance(platform: Platform): void {
  platform.env = {
    KLAMM_BROKER_JOIN: undefined,
    KLAMM_BROKER_EXPECT: undefined,
    KLAMM_BROKER_BACKUP_URL: folderUrl(platform.directory, 'backup'),
    KLAMM_BROKER_BACKUP_RESTORE_IF_EMPTY: 'true',
  }
}

export async function singleInstance(platform: Platform): Promise<void> {
  useSingleInstance(platform)
  const old = await platform.found(1)
  const next = await platform.add(1)
  await platform.remove(old)
  await platform.remove(await platform.add(1))
  await platform.whenReady(next)
}
