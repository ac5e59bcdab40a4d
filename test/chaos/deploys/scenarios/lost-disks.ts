// All instances are killed together, and start again with empty disks.

import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { parseManifest } from '../../../../packages/broker/src/backup/core/names.ts'
import { folderUrl } from '../../../integration/backup/folder-url.ts'
import { eventually } from '../../../integration/eventually.ts'
import type { Platform } from '../platform.ts'

export async function lostDisks(platform: Platform): Promise<void> {
  const backup = join(platform.directory, 'backup')
  platform.env = {
    KLAMM_BROKER_BACKUP_URL: folderUrl(backup),
    KLAMM_BROKER_BACKUP_RESTORE_IF_EMPTY: 'true',
  }
  const instances = await platform.found(3)
  await platform.lose(instances, () => nextPoint(join(backup, 'original/points')))
  await platform.start(instances)
}

function nextPoint(folder: string): Promise<unknown> {
  const sinceMs = Date.now()
  const find = async () =>
    (existsSync(folder) ? readdirSync(folder) : [])
      .map(parseManifest)
      .find(name => name?.isPoint && !name.isIncomplete && name.timeMs > sinceMs)
  return eventually(find, () => 'no restore point is made', 600_000)
}
