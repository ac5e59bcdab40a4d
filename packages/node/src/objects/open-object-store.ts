// Opens the store that a `backup` option names.

import type { ObjectStore } from '@klamm/base/env'
import type { BackupOptions } from '../config/backup-option.ts'
import { named, parseBackupUrl } from '../config/backup-url.ts'
import { FileStore } from './file-store.ts'
import { openS3Store } from './s3/open-s3-store.ts'
import type { S3Limits } from './s3/s3-client.ts'
import { variablesIn } from './s3/variables.ts'

/**
 * Does no I/O, and the store needs no closing. Throws ConfigError. Import this file lazily, so that
 * a broker without a backup does not load it.
 */
export function openObjectStore(
  backup: string | BackupOptions,
  env: Readonly<Record<string, string | undefined>> = process.env,
  limits?: Partial<S3Limits>,
): ObjectStore {
  const options = typeof backup === 'string' ? { url: backup } : backup
  const location = named('the URL of the backup', parseBackupUrl, options.url)
  if (location.kind === 'file') return new FileStore(location.path)
  return openS3Store(location, options, variablesIn(env), limits)
}
