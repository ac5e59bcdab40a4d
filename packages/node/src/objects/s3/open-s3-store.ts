// Opens a store in S3. A setting comes from the option, then from the URL, then from a variable.

import { ConfigError } from '@klamm/base/env'
import type { BackupOptions } from '../../config/backup-option.ts'
import { named, parseEndpoint, parseRegion, type S3Location } from '../../config/backup-url.ts'
import { credentialsFor } from './credential-sources.ts'
import type { Sts } from './role-credentials.ts'
import { Route } from './route.ts'
import { S3Client, type S3Limits, type S3Target } from './s3-client.ts'
import { S3Store } from './s3-store.ts'
import type { Variables } from './variables.ts'

/** Does no I/O. Throws ConfigError. */
export function openS3Store(
  location: S3Location,
  options: BackupOptions,
  variables: Variables,
  limits: Partial<S3Limits> | undefined,
): S3Store {
  const target = (): S3Target => targetOf(location, options, variables)
  const sts = (): Sts => {
    const region = regionIn(variables) ?? target().region
    const url = new URL(endpointIn(variables, 'STS') ?? `https://${awsHost('sts', region)}`)
    return { url, route: Route.to(url, options.proxy, variables) }
  }
  const credentials = credentialsFor(options, variables, sts)
  return new S3Store(new S3Client(target(), credentials, limits), location.prefix)
}

export function targetOf(
  location: S3Location,
  options: BackupOptions,
  variables: Variables,
): S3Target {
  const option = (name: 'endpoint' | 'region', parse: (text: string) => string) =>
    options[name] === undefined ? location[name] : named(`backup.${name}`, parse, options[name])
  const endpoint = option('endpoint', parseEndpoint) ?? endpointIn(variables, 'S3')
  const region = option('region', parseRegion) ?? regionIn(variables) ?? (endpoint && 'us-east-1')
  const { bucket, prefix } = location
  const name = `s3://${bucket}/${prefix}`.slice(0, -1)
  if (region === undefined) {
    throw new ConfigError(`${name} needs a region: set AWS_REGION, or add ?region=… to the URL`)
  }
  // AWS's certificate covers only one more label.
  const usualStyle = endpoint === undefined && /^[a-z0-9-]+$/.test(bucket) ? 'virtual' : 'path'
  const style = options.addressingStyle ?? location.addressingStyle ?? usualStyle
  const service = endpoint ?? `https://${awsHost('s3', region)}`
  const bucketUrl = style === 'path' ? `${service}/${bucket}` : virtualHosted(service, bucket)
  const route = Route.to(new URL(bucketUrl), options.proxy, variables)
  return { name, bucketUrl, region, route, putHeaders: encryptionHeaders(location, options) }
}

function virtualHosted(service: string, bucket: string): string {
  const { hostname } = new URL(service)
  if (/^[\d.]+$|^\[/.test(hostname) || !/^[a-z0-9.-]+$/.test(bucket)) {
    throw new ConfigError(
      'backup.addressingStyle virtual needs an endpoint with a host name, and a bucket whose name ' +
        'has only lower-case letters, digits, dots and hyphens',
    )
  }
  return service.replace('://', `://${bucket}.`)
}

function encryptionHeaders(location: S3Location, options: BackupOptions): Record<string, string> {
  const keyId = options.kmsKeyId ?? location.kmsKeyId
  const kind = options.serverSideEncryption ?? location.serverSideEncryption ?? (keyId && 'aws:kms')
  if (keyId !== undefined && kind === 'AES256') {
    throw new ConfigError('backup.kmsKeyId needs serverSideEncryption aws:kms or aws:kms:dsse')
  }
  return {
    ...(kind && { 'X-Amz-Server-Side-Encryption': kind }),
    ...(keyId && { 'X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id': keyId }),
  }
}

function awsHost(service: string, region: string): string {
  return `${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
}

function endpointIn(variables: Variables, service: 'S3' | 'STS'): string | undefined {
  return firstOf(variables, [`AWS_ENDPOINT_URL_${service}`, 'AWS_ENDPOINT_URL'], parseEndpoint)
}

function regionIn(variables: Variables): string | undefined {
  return firstOf(variables, ['AWS_REGION', 'AWS_DEFAULT_REGION'], parseRegion)
}

function firstOf(
  variables: Variables,
  names: readonly string[],
  parse: (text: string) => string,
): string | undefined {
  const name = names.find(each => variables.get(each) !== undefined)
  return name && named(name, parse, `${variables.get(name)}`)
}
