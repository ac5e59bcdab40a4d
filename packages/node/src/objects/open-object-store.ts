// Opens the store that a `backup` option names.

import { ConfigError, type ObjectStore } from '@klamm/base/env'
import type { BackupOptions } from '../config/backup-option.ts'
import {
  named,
  parseBackupUrl,
  parseEndpoint,
  parseRegion,
  type S3Location,
} from '../config/backup-url.ts'
import { CredentialCache, credentialsIn } from './credentials.ts'
import { FileStore } from './file-store.ts'
import { S3Client, type S3Limits, type S3Target } from './s3-client.ts'
import { S3Store } from './s3-store.ts'

type Variables = Readonly<Record<string, string | undefined>>

/**
 * Does no I/O, and the store needs no closing. Throws ConfigError. Import this file lazily, so that
 * a broker without a backup does not load it.
 */
export function openObjectStore(
  backup: string | BackupOptions,
  variables: Variables = process.env,
  limits?: Partial<S3Limits>,
): ObjectStore {
  const options = typeof backup === 'string' ? { url: backup } : backup
  const location = named('the URL of the backup', parseBackupUrl, options.url)
  if (location.kind === 'file') return new FileStore(location.path)
  const credentials = new CredentialCache(options.credentials ?? credentialsIn(variables))
  const client = new S3Client(targetOf(location, options, variables), credentials, limits)
  return new S3Store(client, location.prefix)
}

function targetOf(location: S3Location, options: BackupOptions, variables: Variables): S3Target {
  const setting = (name: 'endpoint' | 'region', parse: (text: string) => string, all: string[]) => {
    if (options[name] !== undefined) return named(`backup.${name}`, parse, options[name])
    const variable = all.find(each => variables[each]?.trim())
    return location[name] ?? (variable && named(variable, parse, `${variables[variable]}`))
  }
  const endpoint = setting('endpoint', parseEndpoint, ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'])
  const region = setting('region', parseRegion, ['AWS_REGION', 'AWS_DEFAULT_REGION'])
  const { bucket, prefix } = location
  const name = `s3://${bucket}/${prefix}`.slice(0, -1)
  if (endpoint !== undefined) {
    return { name, bucketUrl: `${endpoint}/${bucket}`, region: region ?? 'us-east-1' }
  }
  if (region === undefined) {
    throw new ConfigError(`${name} needs a region: set AWS_REGION, or add ?region=… to the URL`)
  }
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  // AWS's certificate covers only one more label.
  const isLabel = /^[a-z0-9-]+$/.test(bucket)
  return {
    name,
    region,
    bucketUrl: `https://${isLabel ? `${bucket}.${host}` : `${host}/${bucket}`}`,
  }
}
