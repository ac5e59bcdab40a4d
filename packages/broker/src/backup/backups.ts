// A broker's part in the backup.

import type { BackupStatus } from './core/settings.ts'

export interface Backups {
  status(): BackupStatus
  /** Makes a restore point with all that is committed now. Only on the active controller. */
  now(signal: AbortSignal): Promise<BackupStatus>
}
